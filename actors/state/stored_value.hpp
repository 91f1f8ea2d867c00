#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>

#include "actors/actor_ref.hpp"
#include "base/wire/message.hpp"

// How a value is written into an actor's state, so that it can be read back.

namespace troupe::actors::detail {

inline constexpr base::WireLimits stored_limits{
    .depth_max = 4'096, .elements_max = std::numeric_limits<std::uint32_t>::max()};
/// For all plain fields of an actor together, and for one value of a StoredMap.
inline constexpr std::size_t stored_bytes_max = std::size_t{1} << 20U;

template <class T>
struct IsTime : std::false_type {};
template <class Rep, class Period>
struct IsTime<std::chrono::duration<Rep, Period>> : std::true_type {};
template <class D>
struct IsTime<std::chrono::time_point<std::chrono::system_clock, D>> : std::true_type {};

/// The base of those of Troupe's own codecs that can read back all that they write.
struct SureCodec {};

/// Whether every value of the type can be read back. That is not known for a type that contains
/// itself, or has a user's codec. `Outer` are the structs that it is inside of.
template <class T, class... Outer>
constexpr bool is_always_readable() {
  if constexpr (base::detail::HasParts<T>) {
    return []<class... Parts>(base::detail::TypeList<Parts...>) {
      return (is_always_readable<Parts, Outer...>() && ...);
    }(typename base::CodecOf<T>::TroupeParts{});
  } else if constexpr (base::HasCodec<T>) {
    return IsTime<T>::value || std::is_base_of_v<AnyRef, T> ||
           std::is_base_of_v<SureCodec, base::CodecOf<T>>;
  } else if constexpr ((std::is_same_v<T, Outer> || ...)) {
    return false;
  } else if constexpr (base::detail::IsVariant<T>::value) {
    return []<class... Held>(std::type_identity<std::variant<Held...>>) {
      return (is_always_readable<Held, Outer...>() && ...);
    }(std::type_identity<T>{});
  } else if constexpr (base::Message<T>) {
    return []<class... Fields>(base::detail::TypeList<Fields...>) {
      return (is_always_readable<Fields, T, Outer...>() && ...);
    }(base::FieldTypes<T>{});
  } else if constexpr (requires { typename T::mapped_type; }) {
    return is_always_readable<typename T::mapped_type, T, Outer...>();
  } else if constexpr (requires { typename T::value_type; }) {
    return is_always_readable<typename T::value_type, T, Outer...>();
  } else {
    return true;
  }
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
  return out.take();
}

}  // namespace troupe::actors::detail
