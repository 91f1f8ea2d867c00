#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <new>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/actor_ref.hpp"
#include "actors/message/block_allocator.hpp"
#include "actors/message/message_sink.hpp"
#include "base/clock.hpp"
#include "base/mutex.hpp"
#include "node/routing/name_index.hpp"

namespace troupe::node {

class NameDirectory;

/// Starts actors for the messages that come for them. Thread-safe.
class NameStarter {
 public:
  virtual ~NameStarter() = default;
  /// `accepted` if a message may start the actor of this name. Otherwise how the message ends:
  /// `no_such_actor` if no node hosts the name, `stopped` if it rests until it is started again.
  [[nodiscard]] virtual base::Outcome check_start(const std::string& name) const = 0;
  /// The slot of a pattern to which the name belongs, or no text.
  [[nodiscard]] virtual std::string slot_of(const std::string& /*name*/) const { return {}; }
  /// The names and patterns that the cluster hosts, for the text of an error.
  [[nodiscard]] virtual std::vector<std::string> hosted() const { return {}; }
  /// A message waits for the name, which has no holder. Bind the name when its actor runs.
  virtual void start_for_message(const std::string& name) = 0;
  /// For a name whose holder this node does not know. Calls `then` with the other node that holds
  /// its slot, also if that has got it a moment ago; else with an empty reference.
  using OnHolder = std::function<void(const actors::AnyRef& node)>;
  virtual void find_holder(const std::string& /*name*/, const OnHolder& then) { then({}); }
};

/// Sends messages to the actor that holds a name. While the name has no holder, or the holder
/// cannot be reached, up to `parked_max` messages wait here in order. Each waits until its
/// deadline, at most for `parked_time_max`; waiting for room in a link does not count. If the name
/// is hosted, the first of them starts the actor. A watch takes the same way, but starts none; see
/// actors::TroupeNameWatch.
///
/// Thread-safe. Owned by a NameDirectory. A program may speak to a million names, so a sink is
/// small while no message waits: its text and 64 bytes.
class NameSink final : public actors::CountedSink {
 public:
  using MessageFilter = std::function<bool(std::string_view name, const actors::MessageBlock&)>;

  static constexpr std::size_t parked_max = 10'000;
  static constexpr base::Duration parked_time_max = std::chrono::seconds{10};

  [[nodiscard]] static NameSink* make(actors::SystemCore& system, NameDirectory& directory,
                                      std::string_view name);
  static void operator delete(NameSink* sink, std::destroying_delete_t);

  base::Outcome deliver(actors::Envelope&& envelope) override;
  /// Waiting messages leave in this order. So a message that took the way over an earlier holder
  /// stays before the later ones of its sender.
  enum class Origin : std::uint8_t {
    former_holder,  ///< the mailbox of an actor that has moved or ended
    other_node,
    sender,  ///< of this node, or a client
  };
  [[nodiscard]] base::Outcome deliver_from(Origin origin, actors::Envelope&& envelope);
  [[nodiscard]] actors::ActorAddress address_of(base::ActorId actor) const override;
  [[nodiscard]] base::Outcome prospect(base::ActorId actor) override;
  [[nodiscard]] Reached reached(base::ActorId actor) override;
  bool call_when_room(base::ActorId actor, std::function<bool()> retry) override;

  /// Sets the holder and sends it the waiting messages. A holder on another node without a number
  /// gets them by name.
  void bind(actors::AnyRef holder);
  /// The name has no holder at the moment, but will have one.
  void expect();
  /// The name is free. Waiting messages start its actor, or they end as NameStarter says.
  void release();
  /// The actor could not start. Requests fail with the reason, also later ones, until one of the
  /// three above is called.
  void refuse(const std::string& why, bool drops_messages);
  /// Fails the waiting requests that fit, and returns their number. `fits` runs with a lock.
  std::size_t fail_requests(const actors::AskError& error,
                            const std::function<bool(const actors::MessageBlock&)>& fits);
  /// Tries to send the waiting messages.
  void flush();
  /// The node ends. Waiting messages become dead letters (stopped). Returns how many of them
  /// count: all, if `counts` is empty.
  std::size_t close(const MessageFilter& counts);

  [[nodiscard]] std::size_t parked() const;
  /// Whether messages may wait whose origin is not `sender`.
  [[nodiscard]] bool is_forwarding() const;
  /// As parked(), but 0 if only watches wait.
  [[nodiscard]] std::size_t demand() const;
  [[nodiscard]] std::string_view name() const;

 private:
  friend class NameDirectory;
  friend class NameIndex<NameSink>;
  struct Parked {
    actors::Envelope message;
    base::TimePoint expires;  ///< here; what is passed on keeps its own deadline
    Origin origin;
  };
  using Queue = actors::BlockVector<Parked>;
  struct Waiting {
    actors::AnyRef holder;
    bool is_noted = false;  ///< in the directory, as a sink with messages
    bool awaits_room = false;  ///< the link to the holder was full
    std::size_t in_hand = 0;   ///< messages of the thread that flushes
    base::TimePoint checks_at = base::time_never;
    std::uint64_t check_timer = 0;
    std::string failure;  ///< see refuse()
    std::array<Queue, 3> queues;
    [[nodiscard]] Queue& queue(Origin of) {
      return queues[static_cast<std::size_t>(of)];
    }
    [[nodiscard]] std::size_t size() const {
      return in_hand + queues[0].size() + queues[1].size() + queues[2].size();
    }
    [[nodiscard]] bool is_empty() const { return size() == 0; }
    [[nodiscard]] bool wants_actor() const;
  };
  static constexpr std::uint64_t is_remote = std::uint64_t{1} << 63U;

  NameSink(actors::SystemCore& system, NameDirectory& directory, std::string_view name);

  // With the lock of mutex().
  [[nodiscard]] base::Mutex& mutex() const;
  [[nodiscard]] actors::AnyRef holder() const { return waiting_ ? waiting_->holder : direct(); }
  void set_holder(const actors::AnyRef& holder, bool is_expected);
  [[nodiscard]] Waiting& waiting();
  void settle();
  [[nodiscard]] bool can_pass() const;
  [[nodiscard]] Queue take_waiting(
      const std::function<bool(const Parked&)>& fits = nullptr);
  void park(actors::Envelope&& envelope, Origin origin);
  void put_back(Queue messages);

  /// Whether a new sink would serve as well.
  [[nodiscard]] bool is_dispensable() const;
  /// Takes the holder unless the sink knows anything of its name. With the lock of its part.
  void bind_if_blank(const actors::AnyRef& holder);
  // These two are apart from deliver(), which then saves fewer registers.
  [[gnu::noinline]] base::Outcome deliver_elsewhere(actors::Envelope&& envelope);
  [[gnu::noinline]] base::Outcome after_refusal_here(base::Outcome outcome, std::uint64_t actor,
                                                     actors::Envelope&& envelope);
  [[nodiscard]] actors::AnyRef direct() const;
  [[nodiscard]] static std::uint64_t as_direct(const actors::AnyRef& holder);
  base::Outcome deliver_or_park(actors::Envelope&& envelope, Origin origin, bool may_start = false);
  void watch_unknown(actors::Envelope&& watch, Origin origin);
  base::Outcome start_for(actors::Envelope&& envelope, Origin origin);
  base::Outcome fail_request(actors::Envelope&& request, actors::AskError error);
  /// Gives the message to the holder. If the holder has just ended and the name is hosted, the
  /// message waits for the next one.
  base::Outcome send_to(const actors::AnyRef& holder, actors::Envelope&& envelope, Origin origin);
  base::Outcome after_refusal(base::Outcome outcome, const actors::AnyRef& holder,
                              actors::Envelope&& envelope, Origin origin);
  base::Outcome give(const actors::AnyRef& holder, actors::Envelope& envelope);
  base::Outcome give_all(const actors::AnyRef& holder, Queue& messages);
  [[nodiscard]] bool has_waiting(
      const std::function<bool(const actors::MessageBlock&)>& fits) const;
  void check_later(base::TimePoint time);
  [[nodiscard]] base::Outcome check_start() const;
  void check_waiting(base::TimePoint planned);

  /// See NameDirectory::understands().
  std::uint32_t understood_ = 0;
  NameDirectory& directory_;
  /// The holder, for sending without the lock: the number of an actor of this node, or `is_remote`
  /// and the address of the sink to another node. 0 if there is none, or while waiting_ exists.
  std::atomic<std::uint64_t> direct_{0};
  /// Exists while messages wait, or if the holder does not fit into direct_.
  std::unique_ptr<Waiting> waiting_;
  bool is_expected_ = false;
  // Under the lock of its part of the directory.
  bool is_pinned_ : 1 = false;
  bool is_recent_ : 1 = true;     ///< it was looked up since the last NameDirectory::tidy()
  bool is_resolved_ : 1 = false;  ///< the registry has reported its state
  std::atomic<std::uint16_t> users_{0};  ///< threads that found it by its name, or send
  const std::uint32_t name_bytes_;
  NameSink* next_ = nullptr;  ///< in the NameIndex
  // The text follows in memory.
};
static_assert(sizeof(NameSink) == 64, "each awake name has one");

}  // namespace troupe::node
