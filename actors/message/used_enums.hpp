#pragma once

#include <cstdint>
#include <string_view>

#include "actors/message/protocol.hpp"
#include "base/wire/enum_record.hpp"

namespace troupe::actors {

/// Adds the enums of a message, of its reply, and of the items of its stream.
void add_enum_uses(base::EnumUses& uses, std::string_view message,
                   const detail::DraftMessage& types);
void add_enum_uses(base::EnumUses& uses, const ProtocolInfo& protocol);

/// Says that the program has values of a type outside of what it hosts, so that a node can check
/// their enums at its start. It is made when the program, or the plugin with that code, is loaded,
/// and never destroyed before the program ends.
class UsedType {
 public:
  enum class As : std::uint8_t { sent, published, checkpoint };

  /// The protocol of a class that the program finds by its name.
  explicit UsedType(ProtocolInfo (*protocol)()) noexcept;
  UsedType(As as, std::string_view name, base::SchemaBuilder::Add add) noexcept;

  /// Of all such types in this process. Thread-safe.
  [[nodiscard]] static base::EnumUses enums(As as);

 private:
  void enlist();

  As as_ = As::sent;
  ProtocolInfo (*protocol_)() = nullptr;
  std::string_view name_;
  base::SchemaBuilder::Add add_ = nullptr;
  const UsedType* next_ = nullptr;
};

namespace detail {

/// Hidden, so that each plugin keeps its own, even if another one has a type of the same name.
template <class T, UsedType::As as>
struct [[gnu::visibility("hidden")]] UseOf {
  static inline const UsedType entry{as, value_name<T>(), &base::SchemaBuilder::add<T>};
};
template <class A>
struct [[gnu::visibility("hidden")]] UseOf<A, UsedType::As::sent> {
  static inline const UsedType entry{&actors::protocol_info<A>};
};

}  // namespace detail

}  // namespace troupe::actors
