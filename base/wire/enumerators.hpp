#pragma once

#include <array>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/wire/message.hpp"

// Learns the names of an enum from the compiler. That prints the arguments of a template in
// __PRETTY_FUNCTION__: an enumerator as "Step::paid", and any other value as "(Step)7".

namespace troupe::base {

struct Enumerator {
  std::string name;
  std::int64_t number = 0;
  bool operator==(const Enumerator&) const = default;
  TROUPE_MESSAGE(Enumerator, name, number)
};
using Enumerators = std::vector<Enumerator>;

/// Null if none has this name.
[[nodiscard]] const Enumerator* find_enumerator(const Enumerators& all, std::string_view name);
/// Keeps the order of the numbers. No effect if one has this name already.
void add_enumerator(Enumerators& all, std::string_view name, std::int64_t number);
/// "open = 0, paid = 1"
[[nodiscard]] std::string numbers_text(const Enumerators& all);

namespace detail {

/// An entry of TROUPE_ENUMERATORS.
template <class E>
struct ListedEnumerator {
  std::string_view name;
  E value;
};

/// Adds the enumerators in a result of print(), whose arguments count up from `first`.
void add_printed(Enumerators& all, std::string_view printed, std::int64_t first, std::size_t count);

template <auto... values>
[[gnu::visibility("hidden")]] constexpr const char* print() {
  return __PRETTY_FUNCTION__;
}

template <auto value>
constexpr bool is_named() {
  const char* last = __PRETTY_FUNCTION__ + sizeof(__PRETTY_FUNCTION__) - 2;
  last -= *last == ']' ? 1 : 3;  // or ">()", with -fno-pretty-templates
  while ((*last >= '0' && *last <= '9') || *last == '-') {
    --last;
  }
  return *last != ')';
}

/// Asks the compiler for each number from -128 to 1,023. Beyond these, it looks for runs of
/// enumerators that begin at a round number, at a power of two, or at one of TROUPE_ENUMERATORS.
///
/// Hidden, so that each plugin keeps its own, even if another one has an enum of the same name.
template <class E>
class [[gnu::visibility("hidden")]] EnumScan {
 public:
  static const Enumerators& all() {
    // Never destroyed, because a static node may still run while the program ends.
    static const auto* const found = new Enumerators(scan());
    return *found;
  }

 private:
  using Number = std::underlying_type_t<E>;
  template <E>
  struct Constant;

  // Clang learns the enumerators of an enum in a class template only when a name is looked up.
  static constexpr bool is_instantiated = !requires { E::troupe_no_such_enumerator; };
  static_assert(is_instantiated);

  /// An enum without a fixed type has only the bits that its enumerators need. New versions of
  /// Clang take no other value for a constant.
  template <std::int64_t number>
  static constexpr bool holds = static_cast<std::int64_t>(static_cast<Number>(number)) == number &&
                                (number >= 0 || std::is_signed_v<Number>) &&
                                requires { typename Constant<static_cast<E>(number)>; };
  template <std::int64_t number>
  static constexpr std::int64_t highest() {
    if constexpr (number == 0 || holds<number>) {
      return number;
    } else {
      return highest<number / 2>();
    }
  }
  static constexpr std::int64_t max =
      highest<sizeof(Number) < 8 ? static_cast<std::int64_t>(std::numeric_limits<Number>::max())
                                 : INT64_MAX>();
  static constexpr std::int64_t min = holds<-1> ? -max - 1 : 0;

  template <std::int64_t number>
  static constexpr bool has_name() {
    if constexpr (number < min || number > max) {
      return false;
    } else {
      return is_named<__builtin_bit_cast(E, static_cast<Number>(number))>();
    }
  }
  template <std::int64_t first, std::int64_t... i>
  static void add_each(Enumerators& found, std::integer_sequence<std::int64_t, i...>) {
    add_printed(found, print<__builtin_bit_cast(E, static_cast<Number>(first + i))...>(), first,
                sizeof...(i));
  }
  /// Goes on behind these numbers as long as the last one has a name.
  template <std::int64_t first, std::int64_t count = 64>
  static void add_run(Enumerators& found) {
    constexpr std::int64_t last = first > max - (count - 1) ? max : first + (count - 1);
    add_each<first>(found, std::make_integer_sequence<std::int64_t, last - first + 1>{});
    if constexpr (last < max && has_name<last>()) {
      add_run<last + 1>(found);
    }
  }
  /// People begin to count at 2000 or at 2001.
  template <std::int64_t first>
  static void add_run_if_any(Enumerators& found) {
    if constexpr (has_name<first>() || has_name<first + 1>()) {
      add_run<first>(found);
    }
  }
  template <std::int64_t... digit>
  static void add_round_runs(Enumerators& found, std::integer_sequence<std::int64_t, digit...>) {
    (add_run_if_any<(digit + 1) * 1'000>(found), ...);
    (add_run_if_any<(digit + 1) * 10'000>(found), ...);
    (add_run_if_any<(digit + 1) * 0x1000>(found), ...);
  }
  template <std::int64_t... bit>
  static void add_flags([[maybe_unused]] Enumerators& found,
                        std::integer_sequence<std::int64_t, bit...>) {
    (add_run_if_any<std::int64_t{1'024} << bit>(found), ...);
  }
  template <std::size_t... i>
  static void add_listed(Enumerators& found, std::index_sequence<i...>) {
    constexpr auto listed = troupe_enumerators(static_cast<E*>(nullptr));
    (add_run<static_cast<std::int64_t>(listed[i].value)>(found), ...);
    for (const auto& one : listed) {
      add_enumerator(found, one.name, static_cast<std::int64_t>(one.value));
    }
  }

  static Enumerators scan() {
    Enumerators found;
    constexpr std::int64_t first = min < -128 ? -128 : min;
    add_run<first, 1'024 - first>(found);
    if constexpr (max >= 1'024) {
      constexpr std::int64_t bits = 64 - __builtin_clzll(max);
      add_flags(found, std::make_integer_sequence<std::int64_t, bits - 10>{});
      add_round_runs(found, std::make_integer_sequence<std::int64_t, 9>{});
      add_run_if_any<100'000>(found);
      add_run_if_any<1'000'000>(found);
      if constexpr (min < 0) {
        add_run_if_any<-1'000>(found);
      }
    }
    if constexpr (requires { troupe_enumerators(static_cast<E*>(nullptr)); }) {
      add_listed(found,
                 std::make_index_sequence<troupe_enumerators(static_cast<E*>(nullptr)).size()>{});
    }
    return found;
  }
};

}  // namespace detail

/// In the order of their numbers. Of several names for one number, the compiler tells the first.
template <class E>
[[nodiscard, gnu::visibility("hidden")]] const Enumerators& enumerators_of() {
  return detail::EnumScan<E>::all();
}

}  // namespace troupe::base

/// Gives names that the compiler does not tell: the former name of a renamed enumerator, or the
/// first of a run at an odd number above 1,023. Write it behind the enum. In a class, put `friend`
/// before.
///
///   TROUPE_ENUMERATORS(Step, {"paid", Step::settled})
#define TROUPE_ENUMERATORS(Enum, ...)                                                    \
  constexpr auto troupe_enumerators(Enum*) {                                             \
    return std::to_array<::troupe::base::detail::ListedEnumerator<Enum>>({__VA_ARGS__}); \
  }
