#pragma once

#include <cstdint>
#include <new>
#include <string_view>
#include <type_traits>
#include <typeinfo>
#include <utility>

#include "actors/message/repeatable.hpp"
#include "base/wire/message.hpp"
#include "base/wire/schema.hpp"

namespace troupe::actors {

class AnyRef;

/// The functions that the runtime needs for a value whose type it no longer knows. There is one
/// object for each type.
struct MessageType {
  std::string_view name;
  std::uint32_t id = 0;                    ///< base::fnv1a of the name
  std::uint32_t (*shape)() = nullptr;      ///< base::fingerprint_of the type; null if it stays here
  void (*destroy)(void* value) = nullptr;  ///< null if there is nothing to destroy
  void (*encode)(base::WireWriter& out, const void* value) = nullptr;
  /// The size of the value, including memory that it owns.
  std::size_t (*bytes)(const void* value) = nullptr;
  /// Copies the value into memory of `bytes_of_value` bytes. Null if the type has no copy
  /// constructor.
  void (*copy)(void* to, const void* from) = nullptr;
  std::uint32_t bytes_of_value = 0;
  /// may_repeat() of the value. Null if it is always false.
  bool (*may_repeat)(const void* value) = nullptr;
  void (*move)(void* to, void* from) = nullptr;
  bool has_once = false;
  /// Whether a value may be nested more deeply than a reader allows. Null if it stays here.
  bool (*may_be_too_deep)() = nullptr;
  const std::type_info* identity = nullptr;  ///< tells namesakes apart

  /// Whether a value of this size may exceed base::WireLimits. Each element takes a byte.
  [[nodiscard]] bool may_exceed_limits(std::size_t size) const {
    constexpr base::WireLimits limits;
    return size > limits.depth_max &&
           (size > limits.elements_max || (may_be_too_deep != nullptr && may_be_too_deep()));
  }
};

namespace detail {

template <class T>
constexpr std::string_view value_name() {
  if constexpr (base::Message<T>) {
    return T::troupe_message_name();
  } else {
    return "value";
  }
}

template <class T>
constexpr auto destroyer() {
  using Function = void (*)(void*);
  if constexpr (std::is_trivially_destructible_v<T>) {
    return Function{nullptr};
  } else {
    return Function{[](void* value) { static_cast<T*>(value)->~T(); }};
  }
}

template <class T>
constexpr auto copier() {
  using Function = void (*)(void*, const void*);
  if constexpr (std::is_copy_constructible_v<T>) {
    return Function{[](void* to, const void* from) { new (to) T(*static_cast<const T*>(from)); }};
  } else {
    return Function{nullptr};
  }
}

template <class T>
constexpr auto repeater() {
  using Function = bool (*)(const void*);
  if constexpr (is_idempotent<T> || HandledOnce<T>) {
    return Function{[](const void* value) { return may_repeat(*static_cast<const T*>(value)); }};
  } else {
    return Function{nullptr};
  }
}

/// Whether each value surely has at most so many levels of lists and maps.
template <class T, int levels>
constexpr bool nests_within() {
  namespace wire = base::detail;
  if constexpr (levels <= 0) {
    return false;
  } else if constexpr (base::HasWireCodec<T>) {
    return std::is_base_of_v<AnyRef, T> ||
           std::is_base_of_v<wire::FarTimeCodec<true>, base::WireCodec<T>> ||
           std::is_base_of_v<wire::FarTimeCodec<false>, base::WireCodec<T>>;
  } else if constexpr (wire::MapLike<T>) {
    return nests_within<typename T::mapped_type, levels - 1>();
  } else if constexpr (wire::ListLike<T> || wire::IsArray<T>::value || wire::IsOptional<T>::value) {
    return nests_within<typename T::value_type, levels - 1>();
  } else if constexpr (base::Message<T> || wire::IsVariant<T>::value) {
    constexpr bool fits = []<class... Fields>(wire::TypeList<Fields...>) {
      return (nests_within<Fields, levels - 1>() && ...);
    }(decltype(wire::fields_of(std::type_identity<T>{})){});
    return fits;
  } else {
    return true;
  }
}

template <class T>
bool may_be_too_deep() {
  constexpr bool fits = nests_within<T, base::WireLimits{}.depth_max>();
  return !fits;
}

}  // namespace detail

/// The type of a message or a reply.
template <base::Serialisable T>
inline constexpr MessageType message_type{
    detail::value_name<T>(), base::fnv1a(detail::value_name<T>()), &base::fingerprint_of<T>,
    detail::destroyer<T>(),
    [](base::WireWriter& out, const void* value) {
      base::wire_encode(out, *static_cast<const T*>(value));
    },
    [](const void* value) {
      return sizeof(T) + base::held_bytes(*static_cast<const T*>(value));
    },
    detail::copier<T>(),
    sizeof(T),
    detail::repeater<T>(),
    [](void* to, void* from) { new (to) T(std::move(*static_cast<T*>(from))); },
    HandledOnce<T>,
    &detail::may_be_too_deep<T>,
    &typeid(T)};

/// The type of a value that never leaves the process.
template <class T>
inline constexpr MessageType local_type{"local", 0, nullptr, detail::destroyer<T>(), nullptr};

}  // namespace troupe::actors
