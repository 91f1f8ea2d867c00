#pragma once

#include <algorithm>
#include <cstdint>
#include <new>
#include <span>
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
  std::span<const std::string_view> former_names{};

  /// Whether this is the number of its name, or of a former one.
  [[nodiscard, gnu::always_inline]] constexpr bool has_id(std::uint32_t other) const {
    return other == id || (!former_names.empty() && had_id(other));
  }
  [[nodiscard]] constexpr bool had_id(std::uint32_t other) const {
    return std::ranges::find(former_names, other, base::fnv1a) != former_names.end();
  }
  /// Calls `visit` with each former name, and then with the present one.
  template <class Visit>
  void visit_names(const Visit& visit) const {
    for (const std::string_view former : former_names) {
      visit(former);
    }
    visit(name);
  }

  /// Whether a value of this size may exceed base::WireLimits. Each element takes a byte.
  [[nodiscard]] bool may_exceed_limits(std::size_t size) const {
    constexpr base::WireLimits limits;
    return size > limits.depth_max &&
           (size > limits.elements_max || (may_be_too_deep != nullptr && may_be_too_deep()));
  }
};

namespace detail {

/// The alignment of the room behind a MessageBlock.
inline constexpr std::size_t room_alignment = 16;
/// An over-aligned value gets more room, and lies at the first address in it that suits it.
template <class T>
inline constexpr std::size_t room_for =
    sizeof(T) + (alignof(T) > room_alignment ? alignof(T) - room_alignment : 0);

/// Where a T lies in its room. The address of a T itself stays as it is.
template <class T>
[[gnu::always_inline]] inline void* place_in(const void* room) {
  auto* place = static_cast<char*>(const_cast<void*>(room));
  if constexpr (alignof(T) > room_alignment) {
    place += -reinterpret_cast<std::uintptr_t>(room) % alignof(T);
  }
  return place;
}
template <class T>
[[gnu::always_inline]] inline T* value_in(void* room) {
  return static_cast<T*>(place_in<T>(room));
}
template <class T>
[[gnu::always_inline]] inline const T* value_in(const void* room) {
  return static_cast<const T*>(place_in<T>(room));
}

template <class T>
constexpr std::string_view value_name() noexcept {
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
    return Function{[](void* value) { value_in<T>(value)->~T(); }};
  }
}

template <class T>
constexpr auto copier() {
  using Function = void (*)(void*, const void*);
  if constexpr (std::is_copy_constructible_v<T>) {
    return Function{[](void* to, const void* from) { new (place_in<T>(to)) T(*value_in<T>(from)); }};
  } else {
    return Function{nullptr};
  }
}

template <class T>
constexpr auto repeater() {
  using Function = bool (*)(const void*);
  if constexpr (is_idempotent<T> || HandledOnce<T>) {
    return Function{[](const void* value) { return may_repeat(*value_in<T>(value)); }};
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
  } else if constexpr (wire::HasForm<T>) {
    return nests_within<typename base::CodecOf<T>::TroupeForm, levels>();
  } else if constexpr (wire::HasParts<T>) {
    constexpr bool fits = []<class... Parts>(wire::TypeList<Parts...>) {
      return (nests_within<Parts, levels - 1>() && ...);
    }(typename base::CodecOf<T>::TroupeParts{});
    return fits;
  } else if constexpr (base::HasCodec<T>) {
    return std::is_base_of_v<AnyRef, T> ||
           std::is_base_of_v<wire::FarTimeCodec<true>, base::CodecOf<T>> ||
           std::is_base_of_v<wire::FarTimeCodec<false>, base::CodecOf<T>>;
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
      base::wire_encode(out, *detail::value_in<T>(value));
    },
    [](const void* value) {
      return sizeof(T) + base::held_bytes(*detail::value_in<T>(value));
    },
    detail::copier<T>(),
    detail::room_for<T>,
    detail::repeater<T>(),
    [](void* to, void* from) { new (detail::place_in<T>(to)) T(std::move(*detail::value_in<T>(from))); },
    HandledOnce<T>,
    &detail::may_be_too_deep<T>,
    &typeid(T),
    base::former_names_of<T>};

/// The type of a value that never leaves the process.
template <class T>
inline constexpr MessageType local_type{"local", 0, nullptr, detail::destroyer<T>(), nullptr};

}  // namespace troupe::actors
