#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <type_traits>
#include <utility>

#include "base/bytes.hpp"
#include "base/wire/field_types.hpp"
#include "base/wire/losses.hpp"

// Finds the fields that a class and its base classes list in TROUPE_MESSAGE or TROUPE_STATE.
//
// C++20 cannot list base classes, and the macro of a derived class hides the members of the base's
// macro. But a conversion function is hidden only by one to the same type. So each macro has a key
// of five digits, and declares a conversion to a Mark for each prefix of that key. The compiler
// finds all keys of a class digit by digit, and the address of the last conversion names the class
// that declares it. Friend functions would be simpler, but a local struct cannot have them.
//
// `Macro` is a friend of each such class, with these static members:
//   key<C>()             the key of the macro that C declares or inherits
//   names<C>()           the names in that macro
//   visit(object, f)     calls f with the fields in that macro
//   wire_name(name)      the name in the bytes
//   takes<Field>()       whether a field of this type can be written and read

namespace troupe::base::detail {

inline constexpr unsigned key_digits = 5;
inline constexpr unsigned key_digit_bits = 5;

/// The keys of two macros are equal once in 16 million cases. That of one with fields is odd.
constexpr std::uint32_t macro_key(const char* text, std::uint32_t line, bool has_fields) {
  std::uint32_t hash = line;
  for (; *text != '\0'; ++text) {
    hash = hash * 16777619U + static_cast<std::uint8_t>(*text);
  }
  return (2 * hash + (has_fields ? 1 : 0)) % (1U << (key_digits * key_digit_bits));
}

/// Complete, because a class's own conversion template may apply type traits to it.
template <class Macro, unsigned digits, std::uint32_t prefix>
struct Mark {};
template <class Macro, unsigned digits, class Key>
using MarkOf = Mark<Macro, digits, (Key::value >> ((key_digits - digits) * key_digit_bits))>;

struct AnyObject {
  template <class T>
  AnyObject(T&);
};
/// A call fails if the argument converts to M, also by an ambiguous or private function.
template <class M>
void expect_no_mark(M&, int) = delete;
template <class M>
void expect_no_mark(AnyObject, long);
template <class T, class M>
concept LacksMark = requires(T& object) { detail::expect_no_mark<M>(object, 0); };

/// Stands for a base class with listed fields that is there twice, is private to a class without
/// the macro, or lists a bit field.
struct UnreachableBase {};

struct MadeOfAnything {
  template <class T>
  explicit MadeOfAnything(T);
};
template <class T>
concept HasConversionTemplate = requires(T& object) { object.operator MadeOfAnything(); } ||
                                requires(T& object) { object.operator char32_t(); };

template <class Member, class Class>
Class* class_of(Member Class::*);

/// A call fails if no reference can bind to a field.
struct TieCheck {
  template <class... Fields>
  void operator()(Fields&&...) const {}
};

template <class... A, class... B>
TypeList<A..., B...> operator+(TypeList<A...>, TypeList<B...>);

/// Searches the marks of a class. A friend of each class with the macro.
template <class Macro>
class BaseSearch {
 public:
  /// A TypeList of the classes whose macros T has, but for the one with the key `own`.
  template <class T, std::uint32_t own>
  static auto find() {
    if constexpr (LacksMark<T, Mark<Macro, 0, 0>>) {
      return decltype(next_digit<T, own, 1, 0>(Digits{})){};
    } else {
      return TypeList<>{};  // it converts to anything, so the search would try every key
    }
  }

 private:
  using Digits = std::make_integer_sequence<std::uint32_t, 1U << key_digit_bits>;

  template <class T, class M, bool, class Pointer = decltype(class_of(&T::operator M&)),
            class = decltype(Pointer(std::declval<T*>())),
            class = decltype(std::declval<Pointer>()->troupe_tie_check(M{})(TieCheck{}))>
  static TypeList<std::remove_pointer_t<Pointer>> declarer(int);
  /// With GCC, a conversion template hides the bases. Such a class lists their fields again.
  template <class T, class M, bool has_fields>
  static std::conditional_t<has_fields && !HasConversionTemplate<T>, TypeList<UnreachableBase>,
                            TypeList<>>
  declarer(long);

  template <class T, std::uint32_t own, unsigned digits, std::uint32_t first,
            std::uint32_t... digit>
  static auto next_digit(std::integer_sequence<std::uint32_t, digit...>) {
    constexpr std::uint32_t found =
        ((LacksMark<T, Mark<Macro, digits, first + digit>> ? 0U : 1U << digit) | ...);
    return decltype(follow<T, own, digits, first, found>()){};
  }

  /// `found` has a bit for each digit that continues a key.
  template <class T, std::uint32_t own, unsigned digits, std::uint32_t first, std::uint32_t found>
  static auto follow() {
    if constexpr (found == 0) {
      return TypeList<>{};
    } else {
      constexpr std::uint32_t prefix = first + static_cast<std::uint32_t>(__builtin_ctz(found));
      using Others = decltype(follow<T, own, digits, first, (found & (found - 1))>());
      if constexpr (digits < key_digits) {
        return decltype(next_digit<T, own, digits + 1, (prefix << key_digit_bits)>(Digits{}) +
                        Others{}){};
      } else if constexpr (prefix == own) {
        return Others{};
      } else {
        return decltype(declarer<T, Mark<Macro, digits, prefix>, prefix % 2 == 1>(0) + Others{}){};
      }
    }
  }
};

/// "id" for "this->id" and "Base::id".
constexpr std::string_view member_name(std::string_view listed) {
  std::size_t at = listed.size();
  while (at > 0 && listed[at - 1] != ':' && listed[at - 1] != '>') {
    --at;
  }
  return listed.substr(at);
}

/// Whether each name is that of a member, and none is a part of one or a call, as "a.b" is.
constexpr bool are_whole_members(std::span<const std::string_view> names) {
  return std::all_of(names.begin(), names.end(), [](std::string_view name) {
    return std::none_of(name.begin(), name.end(),
                        [](char c) { return c == '.' || c == '(' || c == '[' || c == '*'; });
  });
}

/// Whether two names are those of one member in two bases, as "Left::id" and "Right::id" are.
constexpr bool names_twins(std::span<const std::string_view> names) {
  for (std::size_t i = 0; i < names.size(); ++i) {
    for (std::size_t j = 0; j < i && member_name(names[i]) != names[i]; ++j) {
      if (member_name(names[i]) == member_name(names[j])) {
        return true;
      }
    }
  }
  return false;
}

/// A set of at most `size` names. Comparing all pairs would exceed the compiler's limit of steps in
/// a large struct.
template <std::size_t size>
class NameSet {
 public:
  /// Returns false if it has the name already.
  constexpr bool insert(std::string_view name) {
    std::size_t at = fnv1a_64(name) % slots;
    for (; is_used_[at]; at = (at + 1) % slots) {
      if (names_[at] == name) {
        return false;
      }
    }
    names_[at] = name;
    return is_used_[at] = true;
  }

 private:
  static constexpr std::size_t slots = 2 * size + 1;
  std::array<std::string_view, slots> names_{};
  std::array<bool, slots> is_used_{};
};

/// Whether two of the names are equal in the bytes.
template <class Macro, std::size_t size>
constexpr bool repeats_a_name(const std::array<std::string_view, size>& names) {
  NameSet<size> seen;
  for (const std::string_view name : names) {
    if (!seen.insert(Macro::wire_name(name))) {
      return true;
    }
  }
  return false;
}

template <std::size_t place, class Field>
struct TiedField {
  Field& field;
};
/// References by their places. std::tuple takes seconds to compile for a large struct.
template <class... Tied>
struct TiedFields : Tied... {};
template <std::size_t... place, class... Field>
auto tie_fields(std::index_sequence<place...>, Field&... fields) {
  return TiedFields<TiedField<place, Field>...>{{fields}...};
}
template <std::size_t place, class Field>
Field& tied_at(const TiedField<place, Field>& tied) {
  return tied.field;
}

/// Lists the types of fields. The result of a listed call counts as constant.
struct ListQualifiedTypes {
  template <class... Types>
  TypeList<std::remove_reference_t<const Types>...> operator()(Types&&...) const {
    return {};
  }
};

/// The fields of T: first those of its own macro, so that they keep their positions, and then those
/// that only its base classes list.
template <class Macro, class T,
          class Bases = decltype(BaseSearch<Macro>::template find<T, Macro::template key<T>()>())>
class ListedFields;

template <class Macro, class T>
class ListedFields<Macro, T, TypeList<>> {
 public:
  using Bases = TypeList<>;
  static constexpr auto names = Macro::template names<T>();
  static constexpr bool check_bases() { return true; }
  static void check_hidden(const T&) {}

  template <class Object, class Visit>
  static decltype(auto) visit(Object& object, Visit&& visit_all) {
    return Macro::visit(object, visit_all);
  }
};

template <class Macro, class T, class... Base>
class ListedFields<Macro, T, TypeList<Base...>> {
  /// Calls `take` with the fields in the macros of all parts, behind `earlier`.
  template <class Object, class Take, class... Earlier>
  static decltype(auto) gather(TypeList<>, Object&, const Take& take, Earlier&&... earlier) {
    return take(std::forward<Earlier>(earlier)...);
  }
  template <class Part, class... Rest, class Object, class Take, class... Earlier>
  static decltype(auto) gather(TypeList<Part, Rest...>, Object& object, const Take& take,
                               Earlier&&... earlier) {
    const auto go_on = [&](auto&&... fields) -> decltype(auto) {
      return gather(TypeList<Rest...>{}, object, take, std::forward<Earlier>(earlier)...,
                    std::forward<decltype(fields)>(fields)...);
    };
    if constexpr (std::is_same_v<Part, UnreachableBase>) {
      return go_on();
    } else {
      using Reference = std::conditional_t<std::is_const_v<Object>, const Part&, Part&>;
      return Macro::visit(Reference(object),
                          go_on);  // only this form of cast reaches a private base
    }
  }

  template <class Part>
  static constexpr auto names_in = [] {
    if constexpr (std::is_same_v<Part, UnreachableBase>) {
      return std::array<std::string_view, 0>{};
    } else {
      return Macro::template names<Part>();
    }
  }();
  using Parts = TypeList<T, Base...>;
  using Tied = decltype(gather(Parts{}, std::declval<T&>(), ListQualifiedTypes{}));
  static constexpr std::size_t tied_count = (names_in<T>.size() + ... + names_in<Base>.size());

  struct Entry {
    std::string_view name{};
    std::size_t place = 0;  ///< in Tied
    bool is_taken = false;
  };
  struct List {
    std::span<const std::string_view> listed;
    std::size_t first = 0;      ///< in Tied
    std::size_t ancestors = 0;  ///< of its class
  };
  struct Plan {
    std::array<Entry, tied_count> entries{};  ///< the chosen ones first
    std::size_t chosen = 0;
    bool are_all_taken = true;
  };
  template <class Part>
  static constexpr std::size_t ancestors_of = (std::size_t{std::is_base_of_v<Base, Part>} + ...);

  template <class... Field>
  static constexpr Plan make_plan(TypeList<Field...>) {
    const std::array<bool, tied_count> taken{Macro::template takes<Field>()...};
    std::size_t next = names_in<T>.size();
    std::array lists{List{names_in<T>},
                     List{names_in<Base>, std::exchange(next, next + names_in<Base>.size()),
                          ancestors_of<Base>}...};
    // The order of the keys changes with the lines of the source, so it must not reach the bytes.
    std::sort(lists.begin() + 1, lists.end(), [](const List& a, const List& b) {
      return a.ancestors != b.ancestors ? a.ancestors > b.ancestors
                                        : std::ranges::lexicographical_compare(a.listed, b.listed);
    });
    Plan made;
    NameSet<tied_count> seen;
    std::size_t left = tied_count;
    for (const List& list : lists) {
      for (std::size_t i = 0; i < list.listed.size(); ++i) {
        const Entry entry{list.listed[i], list.first + i, taken[list.first + i]};
        const bool is_new = seen.insert(Macro::wire_name(member_name(entry.name)));
        // Leaving it out here lets check_bases() give the only error.
        const bool is_chosen = &list == &lists.front() || (is_new && entry.is_taken);
        made.are_all_taken = made.are_all_taken && (is_chosen || !is_new);
        made.entries[is_chosen ? made.chosen++ : --left] = entry;
      }
    }
    return made;
  }
  static constexpr Plan plan = make_plan(Tied{});

  template <class Fields, std::size_t... i>
  static void compare_addresses(const Fields& fields, std::index_sequence<i...>) {
    const std::array<const volatile void*, tied_count> at{
        std::addressof(detail::tied_at<plan.entries[i].place>(fields))...};
    for (std::size_t left = plan.chosen; left < tied_count; ++left) {
      if (plan.entries[left].is_taken &&
          std::count(at.begin(), at.begin() + plan.chosen, at[left]) == 0) [[unlikely]] {
        refuse_hidden_field(typeid(T), plan.entries[left].name);
      }
    }
  }

  template <class Fields, class Visit, std::size_t... i>
  static decltype(auto) visit_chosen([[maybe_unused]] const Fields& fields, Visit& visit_all,
                                     std::index_sequence<i...>) {
    return visit_all(detail::tied_at<plan.entries[i].place>(fields)...);
  }

 public:
  using Bases = TypeList<Base...>;
  static constexpr auto names = [] {
    std::array<std::string_view, plan.chosen> chosen{};
    for (std::size_t i = 0; i != plan.chosen; ++i) {
      chosen[i] = plan.entries[i].name;
    }
    return chosen;
  }();

  /// Fails to compile if a field that a base class lists would be lost.
  static constexpr bool check_bases() {
    // A class may list the fields of a base that it has twice by itself.
    if constexpr ((std::is_same_v<Base, UnreachableBase> || ...) && !names_twins(names_in<T>)) {
      (void)mistake::BaseCannotBeReached<T>{};
    } else if constexpr (!plan.are_all_taken) {
      (void)mistake::InheritedFieldCannotTravel<T>{};
    }
    return true;
  }

  /// Throws if a field hides a base's. Only the addresses tell that from one that is listed again.
  static void check_hidden([[maybe_unused]] const T& object) {
    if constexpr (plan.chosen < tied_count) {
      gather(Parts{}, object, [](auto&&... all) {
        constexpr std::make_index_sequence<tied_count> places;
        compare_addresses(detail::tie_fields(places, all...), places);
      });
    }
  }

  /// Calls `visit_all` once, with the fields in the order of `names`.
  template <class Object, class Visit>
  static decltype(auto) visit(Object& object, Visit&& visit_all) {
    return gather(Parts{}, object, [&](auto&&... all) -> decltype(auto) {
      return visit_chosen(detail::tie_fields(std::make_index_sequence<tied_count>{}, all...),
                          visit_all, std::make_index_sequence<plan.chosen>{});
    });
  }
};

}  // namespace troupe::base::detail

#define TROUPE_DETAIL_MARK(Macro, Key, digits)                           \
  operator ::troupe::base::detail::MarkOf<Macro, digits, Key>&() const { \
    __builtin_unreachable();                                             \
  }

/// Lets ListedFields find this class from the classes that derive from it.
#define TROUPE_DETAIL_MARKS(Macro, Key, text, ...)                                                 \
  friend Macro;                                                                                    \
  friend ::troupe::base::detail::BaseSearch<Macro>;                                                \
  using Key =                                                                                      \
      ::std::integral_constant<::std::uint32_t, ::troupe::base::detail::macro_key(                 \
                                                    text, __LINE__, sizeof("" #__VA_ARGS__) > 1)>; \
  auto troupe_tie_check(::troupe::base::detail::MarkOf<Macro, 5, Key>) {                           \
    return [&](auto troupe_visit) -> decltype(troupe_visit(__VA_ARGS__)) {};                       \
  }                                                                                                \
  TROUPE_DETAIL_MARK(Macro, Key, 1)                                                                \
  TROUPE_DETAIL_MARK(Macro, Key, 2)                                                                \
  TROUPE_DETAIL_MARK(Macro, Key, 3)                                                                \
  TROUPE_DETAIL_MARK(Macro, Key, 4)                                                                \
  TROUPE_DETAIL_MARK(Macro, Key, 5)
