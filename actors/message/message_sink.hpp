#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "actors/message/envelope.hpp"
#include "actors/message/sink_memory.hpp"
#include "base/ids.hpp"
#include "base/outcome.hpp"

namespace troupe::actors {

class ActorCell;
class AnyRef;
class SystemCore;

/// The address of an actor in the cluster, as references travel in messages. A reference by name
/// has only the name, and leads to its current holder. Actor::self() of a named actor has both.
struct ActorAddress {
  base::NodeId node;
  base::ActorId actor;
  std::string name;
};

/// Receives messages for an actor. A mailbox, an actor on another node, an open ask and a name each
/// have a sink, so that all of them look the same to a sender.
///
/// Thread-safe. References keep only a CountedSink alive. The memory of the others stays readable
/// after their end, so that references can call exists().
class MessageSink {
 public:
  explicit MessageSink(SystemCore& system, bool takes_values = false)
      : system_(reinterpret_cast<std::uintptr_t>(&system) | (takes_values ? values_bit : 0U)) {}
  virtual ~MessageSink() = default;
  MessageSink(const MessageSink&) = delete;
  MessageSink& operator=(const MessageSink&) = delete;

  static void* operator new(std::size_t bytes) { return sink_memory::take(bytes); }
  static void operator delete(void* memory, std::size_t bytes) { sink_memory::give(memory, bytes); }

  /// False after the sink was destroyed, at the latest when its actor system ends. Then no other
  /// function may be called.
  [[nodiscard]] bool exists() const { return system_ > flag_bits; }

  /// Takes the envelope if the outcome is `accepted`. Otherwise the envelope stays with the caller,
  /// who tells the sender. Never blocks.
  [[nodiscard]] virtual base::Outcome deliver(Envelope&& envelope) = 0;

  /// How each message to this actor would end, or a reply to this request, if that is known without
  /// sending one. Otherwise `accepted`.
  [[nodiscard]] virtual base::Outcome prospect(base::ActorId target) {
    (void)target;
    return base::Outcome::accepted;
  }

  /// The asker has cancelled this request, which it had sent here.
  virtual void withdraw(base::ActorId request) { (void)request; }

  /// Whether deliver_value() may succeed.
  [[nodiscard]] bool takes_values() const { return (system_ & flag_bits) == values_bit; }
  /// Encodes a message for another node, without an envelope. Returns false if it could not leave
  /// at once: then deliver() it, which tells why.
  [[nodiscard]] virtual bool deliver_value(const MessageType& type, const void* value,
                                           base::ActorId target, base::ActorId sender) {
    (void)type;
    (void)value;
    (void)target;
    (void)sender;
    return false;
  }

  /// For a message to another node that was refused as mailbox_full: calls `retry` when there may be
  /// room, until it returns true. Those that wait for the same receiver are served in order. Returns
  /// false if this sink does not learn of room.
  virtual bool call_when_room(base::ActorId actor, std::function<bool()> retry) {
    (void)actor;
    (void)retry;
    return false;
  }

  /// The address of an actor that this sink leads to.
  [[nodiscard]] virtual ActorAddress address_of(base::ActorId actor) const = 0;

  /// The actor that this sink leads to now; for a name, its holder. The sink is null if there is
  /// none.
  struct Reached {
    MessageSink* sink = nullptr;
    base::ActorId actor;
  };
  [[nodiscard]] virtual Reached reached(base::ActorId actor) { return {this, actor}; }

  /// MessageBlock::sender in the messages that come from an actor of this sink.
  [[nodiscard]] virtual base::ActorId number_of_sender(base::ActorId actor) const { return actor; }

  /// The actor's cell, if this sink is an actor of this process.
  [[nodiscard]] virtual ActorCell* local_cell() { return nullptr; }
  [[nodiscard]] bool is_local_actor() { return local_cell() != nullptr; }

  /// The local actor that this sink leads to now; 0 if there is none.
  [[nodiscard]] base::ActorId reached_here(base::ActorId actor) {
    if (local_cell() != nullptr) {
      return actor;
    }
    const Reached other = reached(actor);
    return other.sink != nullptr && other.sink->local_cell() != nullptr ? other.actor
                                                                        : base::ActorId{};
  }

  /// The system whose ledger counts the messages through this sink.
  [[nodiscard]] SystemCore& system() const {
    return *reinterpret_cast<SystemCore*>(system_ & ~flag_bits);
  }

 private:
  friend class CountedSink;
  friend class SinkPointer;
  friend class StandInSink;
  static constexpr std::uintptr_t values_bit = 1;
  static constexpr std::uintptr_t counted_bit = 2;
  static constexpr std::uintptr_t flag_bits = values_bit | counted_bit;  ///< both: a StandInSink

  /// The address of the system, with the flags.
  std::uintptr_t system_;
};

/// Turns references that arrive in messages into sinks. Thread-safe.
class RefResolver {
 public:
  virtual ~RefResolver() = default;
  /// Never null. For an address without an actor, the sink returns node_lost or no_such_actor.
  [[nodiscard]] virtual MessageSink* sink_for(const ActorAddress& address) = 0;
  /// The same as a reference. The sink of a name need not outlive it.
  [[nodiscard]] virtual AnyRef ref_for(const ActorAddress& address);
  /// Whether a message can start the actor of this name.
  [[nodiscard]] virtual bool is_hosted(const std::string& /*name*/) const { return true; }
  /// Whether this node has just started the name, so that its actor may not run yet.
  [[nodiscard]] virtual bool is_starting(const std::string& /*name*/) const { return false; }
  /// Calls Activations::note_stop() on the other nodes.
  virtual void announce_stop(base::ActorId /*actor*/) {}
  /// A message to this name has ended as no_such_actor. May warn in the log. If `is_asked`, returns
  /// the cause and the cure for the asker, if it knows them.
  virtual std::string report_unknown(const std::string& /*name*/, bool /*is_asked*/) { return {}; }
};

}  // namespace troupe::actors
