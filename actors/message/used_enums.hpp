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

  /// With As::sent it has only `protocol`, that of a class that the program finds by its name.
  UsedType(As as, std::string_view name, base::SchemaBuilder::Add add,
           ProtocolInfo (*protocol)() = nullptr) noexcept;

  /// Of all such types in this process. Thread-safe.
  [[nodiscard]] static base::EnumUses enums(As as);

 private:
  As as_;
  std::string_view name_;
  base::SchemaBuilder::Add add_;
  ProtocolInfo (*protocol_)();
  const UsedType* next_;
};

namespace detail {

/// Hidden, so that each plugin keeps its own, even if another one has a type of the same name.
template <class T, UsedType::As as>
struct [[gnu::visibility("hidden")]] UseOf {
  static inline const UsedType entry{as, value_name<T>(), &base::SchemaBuilder::add<T>};
};
template <class A>
struct [[gnu::visibility("hidden")]] UseOf<A, UsedType::As::sent> {
  static inline const UsedType entry{UsedType::As::sent, {}, nullptr, &actors::protocol_info<A>};
};

}  // namespace detail

}  // namespace troupe::actors
