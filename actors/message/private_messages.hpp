#pragma once

#include <cstdint>
#include <span>

namespace troupe::actors {

struct MessageType;
struct ProtocolInfo;

/// The messages in the `using Internal` of an actor class, which only actors may send.
///
/// There is one object for each such class. It is made when the program, or the plugin with that
/// class, is loaded, and lives until the program ends. Thread-safe.
class PrivateMessages {
 public:
  /// Stands for a class. A pool and a worker process have that of their actors; see ActorType.
  using Describe = ProtocolInfo (*)();

  /// `types` must outlive it.
  PrivateMessages(Describe whole, Describe public_part, std::span<const MessageType* const> types);

  /// Null if the class has no private message.
  [[nodiscard]] static const PrivateMessages* of(Describe whole);

  [[nodiscard]] bool contains(std::uint32_t type_id) const;

 private:
  friend ProtocolInfo public_part_of(Describe whole);

  const Describe whole_;
  const Describe public_part_;
  const std::span<const MessageType* const> types_;
  const PrivateMessages* next_;
};

/// What clients may see of a class: neither its private messages, nor the structs that only those
/// have.
[[nodiscard]] ProtocolInfo public_part_of(PrivateMessages::Describe whole);

}  // namespace troupe::actors
