#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <memory>
#include <type_traits>
#include <utility>

#include "base/wire/field_types.hpp"

// Finds out whether a class has a field besides those that its macros list.
//
// C++20 cannot list fields, so has_unlisted_field() asks in turn:
//   1. Do the listed fields fill the object? Then there is no other.
//   2. How many initialisers does an aggregate take?
//   3. How many names does a structured binding take? That needs all fields in one class.
//   4. Is the object larger than any layout of the listed fields?
// A wrong accusation would stop a correct program from compiling, so in doubt the answer is no.
// Fields of an empty type hold no data, and need not be listed.

namespace troupe::base::detail {

// NOLINTBEGIN(*-avoid-c-arrays): the structs of C libraries have them
/// The initialisers that a field with data takes: one for each element of a C array.
template <class T>
inline constexpr std::size_t data_count = std::is_empty_v<T> ? 0 : 1;
template <class T, std::size_t size>
inline constexpr std::size_t data_count<T[size]> = size * data_count<T>;
// NOLINTEND(*-avoid-c-arrays)

template <class... Fields>
constexpr std::size_t data_count_of(TypeList<Fields...> /*fields*/) {
  return (std::size_t{0} + ... + data_count<Fields>);
}

// The layout.

template <class T, std::size_t bytes>
struct Followed {
  [[no_unique_address]] T value;
  std::array<char, bytes> next;
};

/// Whether all behind the first `bytes` is padding, as far as the compiler lets others use that.
template <class T, std::size_t bytes>
constexpr bool is_padding_from() {
  // NOLINTNEXTLINE(bugprone-sizeof-expression): `bytes` may be 0
  if constexpr (std::is_abstract_v<T> || bytes > sizeof(T)) {
    return false;
  } else {
    return sizeof(Followed<T, sizeof(T) - bytes>) == sizeof(T);
  }
}

template <class T>
struct MadeVirtual : T {  // NOLINT(*-special-member-functions): only its size is used
  virtual ~MadeVirtual() = default;
};

/// More than any object has.
inline constexpr std::size_t unknown_count = 1U << 20U;

template <class T>
constexpr std::size_t table_pointers();

#ifndef __clang__
/// Only GCC can list the base classes.
template <class T>
struct DirectBases {
  using Types = TypeList<__direct_bases(T)...>;
};

/// Only this form of cast passes a private base. It fails for a virtual one.
template <class Base, class Pointer>
concept CastsDownTo = requires(Base* base) { Pointer(base); };

template <class T, class... Bases>
constexpr std::size_t table_pointers_of(TypeList<Bases...> /*direct*/) {
  constexpr bool none_is_virtual = (CastsDownTo<Bases, T*> && ...);
  return none_is_virtual ? std::max<std::size_t>(1, (0 + ... + table_pointers<Bases>()))
                         : unknown_count;
}

template <class... Bases>
constexpr bool have_no_fields(TypeList<Bases...> /*bases*/) {
  return ((std::is_empty_v<Bases> ||
           (std::is_polymorphic_v<Bases> && sizeof(Bases) == sizeof(void*))) &&
          ...);
}
#endif

/// How many pointers to virtual tables an object has, or at least `unknown_count`.
template <class T>
constexpr std::size_t table_pointers() {
  if constexpr (std::is_standard_layout_v<T> || std::is_trivially_copyable_v<T>) {
    return 0;
#ifndef __clang__
  } else if constexpr (std::is_polymorphic_v<T>) {
    return table_pointers_of<T>(typename DirectBases<T>::Types{});
#endif
  } else if constexpr (std::is_polymorphic_v<T> || std::is_final_v<T> || std::is_union_v<T>) {
    return unknown_count;
  } else {
    // A class with a virtual base has the pointer already, so a virtual function adds nothing.
    return sizeof(MadeVirtual<T>) == sizeof(T) ? unknown_count : 0;
  }
}

// Aggregates. These types convert to the parts of a T, and are only for unevaluated expressions.
// The conversions have bodies, because Clang instantiates the constructors that would call them.

template <class T>
struct AnyBase {
  template <class Part>
    requires std::is_base_of_v<Part, T>
  operator Part() const {  // NOLINT(*-explicit-*)
    __builtin_unreachable();
  }
};
/// A base class takes no such initialiser, so the compiler goes on with the fields of that base.
template <class T>
struct AnyField {
  template <class Part>
    requires(!std::is_base_of_v<Part, T>)
  operator Part() const {  // NOLINT(*-explicit-*)
    __builtin_unreachable();
  }
};
template <class T>
struct AnyEmpty {
  template <class Part>
    requires std::is_empty_v<Part>
  operator Part() const {  // NOLINT(*-explicit-*)
    __builtin_unreachable();
  }
  /// Keeps the compiler from looking into a field with data.
  template <class Part>
    requires(!std::is_empty_v<Part> && !std::is_base_of_v<Part, T>)
  operator Part() const = delete;
};

/// Tells an empty field from one that only takes an empty value, as std::any or a variant may.
template <class T>
struct AnyData {
  template <class Part>
    requires(!std::is_empty_v<Part> && !std::is_base_of_v<Part, T>)
  operator Part() const {  // NOLINT(*-explicit-*)
    __builtin_unreachable();
  }
  template <class Part>
    requires std::is_empty_v<Part>
  operator Part() const = delete;
};

template <class T>
inline constexpr bool has_base = requires { T{AnyBase<T>{}}; };

template <class T, std::size_t... i>
constexpr bool takes_more_than(std::index_sequence<i...> /*count*/) {
  return requires { T{(static_cast<void>(i), AnyField<T>{})..., AnyField<T>{}}; };
}

/// How many fields with data follow the `Given` initialisers. Counts at most to `enough`. At a base
/// class with constructors, it adds `unknown_count` and ends.
template <class T, std::size_t enough, class... Given>
constexpr std::size_t fields_behind() {
  if constexpr (
      enough > 0 && requires { T{Given{}..., AnyEmpty<T>{}}; } &&
      !requires { T{Given{}..., AnyData<T>{}}; }) {
    return fields_behind<T, enough, Given..., AnyEmpty<T>>();
  } else if constexpr (enough > 0 && requires { T{Given{}..., AnyField<T>{}}; }) {
    return 1 + fields_behind<T, enough - 1, Given..., AnyField<T>>();
  } else {
    return requires { T{Given{}..., AnyBase<T>{}}; } ? unknown_count : 0;
  }
}

/// The same for the fields behind all base classes.
template <class T, std::size_t enough, class... Bases>
constexpr std::size_t own_fields() {
  if constexpr (requires { T{Bases{}..., AnyBase<T>{}}; }) {
    return own_fields<T, enough, Bases..., AnyBase<T>>();
  } else {
    return fields_behind<T, enough, Bases...>();
  }
}

// Structured bindings.

// clang-format off
#ifdef __clang__
/// Returns a function that can be called only with an object of `count` fields. The binding is not
/// in a `decltype`, because Clang 22 crashes when it reads that from a precompiled header.
#define TROUPE_DETAIL_TRY_BINDING(count, ...)                                                 \
  template <class T>                                                                          \
  static auto trial(T&, Names<count>) {                                                       \
    return []<class U>(U& object) requires (sizeof(__extension__({                            \
      [[maybe_unused]] auto& [__VA_ARGS__] = object;                                          \
      0;                                                                                      \
    })) == sizeof(int)) {};                                                                   \
  }
#else
#define TROUPE_DETAIL_TRY_BINDING(count, ...)
#endif

/// Returns the types of the fields. GCC cannot try a binding, so its error has to show the cure.
#define TROUPE_DETAIL_BIND(count, ...)          \
  TROUPE_DETAIL_TRY_BINDING(count, __VA_ARGS__) \
  template <class T>                            \
  static auto bind(T& object, Names<count>) {   \
    auto& [__VA_ARGS__] = object; /* MessageLeavesFieldOut: name all fields in TROUPE_MESSAGE or TROUPE_FIELDS. To leave one out, write a codec with EncodedAs. */ \
    return types_of(__VA_ARGS__);               \
  }
// clang-format on

/// A friend of each class with TROUPE_MESSAGE, so that it can bind private fields.
struct FieldBinder {
  static constexpr std::size_t names_max = 24;
  template <std::size_t count>
  struct Names {};
  template <class... Fields>
  static TypeList<Fields...> types_of(const Fields&... /*fields*/) {
    return {};
  }

  TROUPE_DETAIL_BIND(1, a)
  TROUPE_DETAIL_BIND(2, a, b)
  TROUPE_DETAIL_BIND(3, a, b, c)
  TROUPE_DETAIL_BIND(4, a, b, c, d)
  TROUPE_DETAIL_BIND(5, a, b, c, d, e)
  TROUPE_DETAIL_BIND(6, a, b, c, d, e, f)
  TROUPE_DETAIL_BIND(7, a, b, c, d, e, f, g)
  TROUPE_DETAIL_BIND(8, a, b, c, d, e, f, g, h)
  TROUPE_DETAIL_BIND(9, a, b, c, d, e, f, g, h, i)
  TROUPE_DETAIL_BIND(10, a, b, c, d, e, f, g, h, i, j)
  TROUPE_DETAIL_BIND(11, a, b, c, d, e, f, g, h, i, j, k)
  TROUPE_DETAIL_BIND(12, a, b, c, d, e, f, g, h, i, j, k, l)
  TROUPE_DETAIL_BIND(13, a, b, c, d, e, f, g, h, i, j, k, l, m)
  TROUPE_DETAIL_BIND(14, a, b, c, d, e, f, g, h, i, j, k, l, m, n)
  TROUPE_DETAIL_BIND(15, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o)
  TROUPE_DETAIL_BIND(16, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p)
  TROUPE_DETAIL_BIND(17, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q)
  TROUPE_DETAIL_BIND(18, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r)
  TROUPE_DETAIL_BIND(19, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s)
  TROUPE_DETAIL_BIND(20, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t)
  TROUPE_DETAIL_BIND(21, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u)
  TROUPE_DETAIL_BIND(22, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v)
  TROUPE_DETAIL_BIND(23, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v, w)
  TROUPE_DETAIL_BIND(24, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v, w, x)
};
#undef TROUPE_DETAIL_BIND
#undef TROUPE_DETAIL_TRY_BINDING

/// How many of the `count` fields of a T have data.
template <class T, std::size_t count>
inline constexpr std::size_t bound_data =
    data_count_of(decltype(FieldBinder::bind(std::declval<T&>(), FieldBinder::Names<count>{})){});

#ifdef __clang__
/// How many fields a binding finds. 0 if it cannot bind them.
template <class T, class Listing, std::size_t count = 1>
constexpr std::size_t fields_to_bind() {
  if constexpr (count > FieldBinder::names_max) {
    return 0;
  } else {
    using Trial = decltype(FieldBinder::trial(std::declval<T&>(), FieldBinder::Names<count>{}));
    if constexpr (requires(Trial trial, T& object) { trial(object); }) {
      return count;
    } else {
      return fields_to_bind<T, Listing, count + 1>();
    }
  }
}
#else
/// How many listed fields are no static ones. It is no constant if one is a reference or a call.
template <class T, class Macro>
constexpr std::size_t listed_in_object() {
  T* const two = std::allocator<T>{}.allocate(2);  // only their addresses are used
  const std::size_t count = Macro::visit(std::as_const(two[0]), [&](const auto&... first) {
    return Macro::visit(std::as_const(two[1]), [&](const auto&... second) {
      return (std::size_t{0} + ... + (std::addressof(first) != std::addressof(second)));
    });
  });
  std::allocator<T>{}.deallocate(two, 2);
  return count;
}

/// How many fields T must have if its list is complete. 0 if a binding could fail even then.
template <class T, class Listing>
constexpr std::size_t fields_to_bind() {
  using Macro = typename Listing::Macro;
  if constexpr (have_no_fields(typename DirectBases<T>::Types{}) && Listing::names_members()) {
    if constexpr (requires { typename FieldBinder::Names<listed_in_object<T, Macro>()>; }) {
      return listed_in_object<T, Macro>();
    }
  }
  return 0;
}
#endif

enum class Unlisted : unsigned char { none, some, unknown };

/// `Listing` is as for has_unlisted_field().
template <class T, class Listing>
constexpr Unlisted unlisted_by_binding() {
  // The binding of a class that is used like a tuple says nothing about its fields.
  if constexpr (!std::is_union_v<T> && !requires { std::tuple_size<T>::value; }) {
    constexpr std::size_t count = fields_to_bind<T, Listing>();
    if constexpr (count > 0 && count <= FieldBinder::names_max) {
      return bound_data<T, count> > data_count_of(typename Listing::All{}) ? Unlisted::some
                                                                           : Unlisted::none;
    }
  }
  return Unlisted::unknown;
}

template <class T, class Listing, class... Fields>
constexpr Unlisted unlisted_by_initialisers(TypeList<Fields...> all) {
  // Each initialiser costs the compiler a step of recursion, and very many cost it seconds.
  constexpr std::size_t walked_max = 200;
  constexpr std::size_t counted_max = 1'024;
  constexpr std::size_t listed = data_count_of(decltype(all){});
  // A field with the type of a base class would count once for each field inside it.
  if constexpr (!std::is_aggregate_v<T> || std::is_union_v<T> || listed > counted_max ||
                (std::is_base_of_v<Fields, T> || ...)) {
    return Unlisted::unknown;
  } else if constexpr (!has_base<T> && requires { T{}; } &&
                       !takes_more_than<T>(std::make_index_sequence<listed>{})) {
    return Unlisted::none;  // nearly all structs that have padding
  } else if constexpr (listed > walked_max) {
    constexpr std::size_t given = listed + (std::size_t{0} + ... + std::is_empty_v<Fields>);
    return takes_more_than<T>(std::make_index_sequence<given>{}) ? Unlisted::some
                                                                 : Unlisted::unknown;
  } else {
    constexpr std::size_t found = fields_behind<T, listed + 1>();
    constexpr std::size_t own = data_count_of(typename Listing::Own{});
    if (found % unknown_count > listed || own_fields<T, own + 1>() > own) {
      return Unlisted::some;
    }
    return found == listed ? Unlisted::none : Unlisted::unknown;
  }
}

/// A struct moves by a step if it has an empty base that the class around it has too.
template <class Field>
constexpr bool may_be_moved() {
  if constexpr (Message<Field>) {
    return !std::is_aggregate_v<Field> || has_base<Field>;
  } else {
    return false;
  }
}

/// Gives each field a whole number of the largest steps that padding can take.
template <class T, class... Fields>
constexpr bool exceeds_any_layout(TypeList<Fields...> /*listed*/) {
  constexpr std::size_t step = alignof(T);
  constexpr std::size_t shared_from_this = requires(T& value) { value.weak_from_this(); } ? 2 : 0;
  return sizeof(T) / step > ((table_pointers<T>() + shared_from_this) + ... +
                             ((sizeof(Fields) + step - 1) / step + may_be_moved<Fields>()));
}

template <class T, class... Fields>
constexpr bool is_filled_by(TypeList<Fields...> /*listed*/) {
  constexpr std::size_t bytes = ((std::is_polymorphic_v<T> ? sizeof(void*) : 0) + ... +
                                 (std::is_empty_v<Fields> ? 0 : sizeof(Fields)));
  if constexpr (std::is_empty_v<T> || bytes == sizeof(T)) {
    return true;
  } else {
    return !std::is_aggregate_v<T> && is_padding_from<T, bytes>();
  }
}

/// Whether T surely has a field with data that is not listed. `Listing` has:
///   All, Own           the types of all listed fields, and of those in the macro of T itself
///   Macro::visit(t, f) calls f with the fields in that macro
///   names_members()    whether each name in that macro is a whole member, such as `a`, not `a.b`
///   check_bases()      fails to compile if the macro of a base class leaves a field out
template <class T, class Listing>
constexpr bool has_unlisted_field() {
  using All = typename Listing::All;
  if constexpr (is_filled_by<T>(All{})) {
    return false;
  } else if constexpr (constexpr Unlisted given = unlisted_by_initialisers<T, Listing>(All{});
                       given != Unlisted::unknown) {
    return given == Unlisted::some;
  } else if constexpr (constexpr Unlisted bound = unlisted_by_binding<T, Listing>();
                       bound != Unlisted::unknown) {
    return bound == Unlisted::some;
  } else {
    Listing::check_bases();
    return exceeds_any_layout<T>(All{});
  }
}

}  // namespace troupe::base::detail
