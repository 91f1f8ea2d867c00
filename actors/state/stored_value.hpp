#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <string>
#include <tuple>
#include <type_traits>
#include <vector>

#include "actors/actor_ref.hpp"
#include "base/wire/message.hpp"

// How a value is written into an actor's state, so that it can be read back.

namespace troupe::actors {
template <class K, class V>
class StoredMap;
}  // namespace troupe::actors

namespace troupe::actors::detail {

inline constexpr base::WireLimits stored_limits{
    .depth_max = 4'096, .elements_max = std::numeric_limits<std::uint32_t>::max()};
/// For all plain fields of an actor together, and for one value of a StoredMap.
inline constexpr std::size_t stored_bytes_max = std::size_t{1} << 20U;
/// Serialising stops here, so that a huge value is refused before the node has grown. A value that
/// fits can take nine times its size at first; see stored_bytes().
inline constexpr base::WireWriter::Limit written_limit{
    16 * stored_bytes_max,
    "its state would take more than 16 MiB. The fields may take 1 MiB together, and so may each "
    "value of a troupe::StoredMap"};

template <class T>
struct IsTime : std::false_type {};
template <class Rep, class Period>
struct IsTime<std::chrono::duration<Rep, Period>> : std::true_type {};
template <class D>
struct IsTime<std::chrono::time_point<std::chrono::system_clock, D>> : std::true_type {};

/// The types directly inside T, as a TypeList.
template <class T>
auto inner_types() {
  namespace wire = base::detail;
  if constexpr (wire::HasForm<T>) {
    return wire::TypeList<typename base::CodecOf<T>::TroupeForm>{};
  } else if constexpr (wire::HasParts<T>) {
    return typename base::CodecOf<T>::TroupeParts{};
  } else if constexpr (base::HasCodec<T>) {
    return wire::TypeList<>{};
  } else if constexpr (base::Message<T> || wire::IsVariant<T>::value) {
    return decltype(wire::fields_of(std::type_identity<T>{})){};
  } else if constexpr (requires { typename T::mapped_type; }) {
    return wire::TypeList<typename T::mapped_type>{};
  } else if constexpr (requires { typename T::value_type; }) {
    return wire::TypeList<typename T::value_type>{};
  } else {
    return wire::TypeList<>{};
  }
}

/// The base of those of Troupe's own codecs that can read back all that they write.
struct SureCodec {};

/// Whether every value of the type can be read back. That is not known for a type that contains
/// itself, or has a user's codec. `Outer` are the types that it is inside of.
template <class T, class... Outer>
constexpr bool is_always_readable() {
  if constexpr (base::HasCodec<T> && !base::detail::HasParts<T>) {
    return IsTime<T>::value || std::is_base_of_v<AnyRef, T> ||
           std::is_base_of_v<SureCodec, base::CodecOf<T>>;
  } else if constexpr ((std::is_same_v<T, Outer> || ...)) {
    return false;
  } else {
    return []<class... Inner>(base::detail::TypeList<Inner...>) {
      return (is_always_readable<Inner, T, Outer...>() && ...);
    }(decltype(inner_types<T>()){});
  }
}

template <class T>
inline constexpr bool is_reference_to_actor = std::is_same_v<T, AnyRef>;
template <class A>
inline constexpr bool is_reference_to_actor<ActorRef<A>> = true;

/// Whether only the bytes of a value tell how deep it is, and which of its floats lie in rows. That
/// holds if it contains itself, or if a codec writes a part of it. See base/wire/whole_floats.hpp.
template <class T, class... Outer>
constexpr bool is_opaque() {
  namespace wire = base::detail;
  constexpr std::size_t levels_max = 64;
  constexpr bool is_tuple =
      wire::HasParts<T> && !base::HasWireCodec<T> && requires { std::tuple_size<T>::value; };
  if constexpr (base::HasCodec<T> && !is_tuple) {
    // Troupe's codecs of times and references are flat, and note no float.
    return !is_reference_to_actor<T> &&
           !std::is_base_of_v<wire::FarTimeCodec<true>, base::CodecOf<T>> &&
           !std::is_base_of_v<wire::FarTimeCodec<false>, base::CodecOf<T>>;
  } else if constexpr (std::is_scalar_v<T> || std::is_same_v<T, std::string>) {
    return false;
  } else if constexpr ((std::is_same_v<T, Outer> || ...) || sizeof...(Outer) > levels_max ||
                       (base::Message<T> && (wire::ListLike<T> || wire::MapLike<T>))) {
    return true;
  } else {
    // A tuple is a list too, but its codec does not tell the writer of its rows.
    return []<class... Inner>(wire::TypeList<Inner...>) {
      return ((is_opaque<std::remove_const_t<Inner>, T, Outer...>() ||
               (is_tuple && wire::is_row<std::remove_const_t<Inner>>())) ||
              ...);
    }(decltype(inner_types<T>()){});
  }
}

/// Visits the fields of a constant object. One that it gets for writing is `mutable`.
struct FindMutable {
  template <class... T>
  std::bool_constant<!(std::is_const_v<std::remove_reference_t<T>> && ...)> operator()(
      T&&...) const {
    return {};
  }
};

/// Whether a constant handler can change a listed field of a struct in these types. What a user's
/// codec writes may be `mutable` too, or lie behind a pointer, but no compiler can see that.
template <bool suspects_codecs, class... Outer, class... T>
constexpr bool holds_mutable(base::detail::TypeList<T...>) {
  [[maybe_unused]] const auto holds = []<class U>(std::type_identity<U>) {
    bool is_found = suspects_codecs && base::HasWireCodec<U> && !is_always_readable<U>();
    if constexpr (requires(const U& view) { view.visit_constant(FindMutable{}); }) {
      is_found = decltype(std::declval<U>().visit_constant(FindMutable{}))::value;
    } else if constexpr (base::Message<U> && !base::HasCodec<U>) {
      using Fields = base::detail::MessageFields<U>;
      is_found = decltype(Fields::visit(std::declval<const U&>(), FindMutable{}))::value;
    }
    if constexpr (!(std::is_same_v<U, Outer> || ...)) {
      is_found |= holds_mutable<suspects_codecs, U, Outer...>(decltype(inner_types<U>()){});
    }
    return is_found;
  };
  return (holds(std::type_identity<std::remove_const_t<T>>{}) || ...);
}

using FormerFields = std::vector<base::FormerField>;

template <class... Structs>
constexpr bool add_former_fields(FormerFields* sink, base::detail::TypeList<Structs...>) {
  if (sink != nullptr) {
    (base::detail::append_former_fields<Structs>(*sink), ...);
  }
  return (base::detail::HasFormerFields<Structs> || ...);
}

template <class T, class... Outer>
constexpr bool find_former_fields(FormerFields* sink);

/// Whether a struct in these types has `former_fields`. Appends all to `sink`, unless that is null.
template <class... Outer, class... T>
constexpr bool find_former_fields([[maybe_unused]] FormerFields* sink,
                                  base::detail::TypeList<T...>) {
  return (0 + ... + int{find_former_fields<std::remove_const_t<T>, Outer...>(sink)}) > 0;
}

template <class T, class... Outer>
constexpr bool find_former_fields([[maybe_unused]] FormerFields* sink) {
  if constexpr (std::is_scalar_v<T> || std::is_same_v<T, std::string> ||
                (std::is_same_v<T, Outer> || ...)) {
    return false;
  } else {
    bool is_found = add_former_fields(sink, base::detail::TypeList<T>{});
    if constexpr (base::Message<T> && !base::HasCodec<T>) {
      is_found |= add_former_fields(sink, typename base::detail::MessageFields<T>::Bases{});
    }
    return find_former_fields<T, Outer...>(sink, decltype(inner_types<T>()){}) || is_found;
  }
}

/// The type as which a schema describes a stored field. One that cannot be stored has a compile
/// error of its own, which must come first.
template <class T>
struct StoredForm : std::conditional<base::detail::can_travel<T>(), T, bool> {};
template <class K, class V>
struct StoredForm<StoredMap<K, V>>
    : StoredForm<std::map<std::conditional_t<base::HasCodec<K>, std::string, K>, V>> {};
template <class... T>
base::detail::TypeList<typename StoredForm<T>::type...> stored_forms(base::detail::TypeList<T...>) {
  return {};
}

/// Reads a value only to see that it can be read.
template <class T>
bool read_on_trial(base::WireReader& in) {
  if constexpr (!is_always_readable<T>() && std::is_default_constructible_v<T>) {
    T value{};
    return base::wire_decode(in, value);
  } else {
    return in.skip();
  }
}

inline void write_as_stored(base::WireWriter& out) {
  out.by_name = true;
  out.is_state = true;
}

/// The bytes that `write` gives to a writer for stored values.
template <class Write>
base::Bytes stored_bytes(const Write& write) {
  base::WireWriter out;
  write_as_stored(out);
  write(out);
  if (out.written().size() > stored_bytes_max) [[unlikely]] {
    // A build with shorter numbers may have stored it, and this one must be able to change it.
    base::WireWriter shorter;
    write_as_stored(shorter);
    shorter.saves_room = true;
    write(shorter);
    return shorter.take();
  }
  return out.take();
}

}  // namespace troupe::actors::detail
