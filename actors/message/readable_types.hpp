#pragma once

#include <cstdint>
#include <string>
#include <type_traits>
#include <vector>

#include "actors/message/envelope.hpp"
#include "actors/message/message_type.hpp"
#include "base/bytes.hpp"

namespace troupe::actors {

namespace detail {

template <class T>
bool write_by_name(base::ByteView body, base::Bytes& out, const void* context) {
  if constexpr (std::is_default_constructible_v<T>) {
    if (const auto value = base::from_wire<T>(body, context); value.ok()) {
      base::append(out, base::to_wire_by_name(value.value()));
      return true;
    }
  }
  return false;
}

}  // namespace detail

/// Says that this process can read messages of the type. Other nodes then send them as lists, which
/// are shorter than maps by field name. Never destroyed before the program ends.
class ReadableType {
 public:
  using WriteByName = bool (*)(base::ByteView body, base::Bytes& out, const void* context);
  ReadableType(const MessageType& type, WriteByName write_by_name);

  [[nodiscard]] const MessageType& type() const { return type_; }
  /// Whether a value of this type has exactly these bytes as a map by field name.
  [[nodiscard]] bool could_write(base::ByteView body, const void* context) const;

 private:
  friend const std::vector<const ReadableType*>& readable_namesakes(const MessageType& type);
  friend std::vector<std::uint64_t> readable_types();
  friend std::string message_name(std::uint32_t type_id);
  friend bool encode_by_name(const MessageBlock& message, base::Bytes& out, const void* context);
  const MessageType& type_;
  const WriteByName write_by_name_;
  const ReadableType* next_;
};

/// There is one for each type that a handler takes or returns, or an ask returns. It is made when
/// the program, or the plugin with that code, is loaded.
template <class T>
inline const ReadableType readable_type{message_type<T>, &detail::write_by_name<T>};

/// The types that this process can read: `type << 32 | shape` of each, sorted. Thread-safe.
[[nodiscard]] std::vector<std::uint64_t> readable_types();

/// The readable types with the name of this one, and so itself if it is readable. Thread-safe, and
/// fast. The list is valid until this thread calls again.
[[nodiscard]] const std::vector<const ReadableType*>& readable_namesakes(const MessageType& type);

/// The name of a type that this process can read. For any other, "#" and its number.
[[nodiscard]] std::string message_name(std::uint32_t type_id);

/// Appends the value as a map by field name, for readers that do not know its type. Returns false
/// if it is a list whose fields this process does not know either. `context` resolves the
/// references in it.
[[nodiscard]] bool encode_by_name(const MessageBlock& message, base::Bytes& out,
                                  const void* context = nullptr);

}  // namespace troupe::actors
