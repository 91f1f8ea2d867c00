#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>

#include "actors/actor_ref.hpp"
#include "actors/scheduler/timers.hpp"
#include "base/clock.hpp"

namespace troupe::actors {

/// The messages that an actor sends to itself later; see Actor::after() and every().
///
/// Belongs to the actor's turn. Lives as long as the actor.
class ActorTimers {
 public:
  /// Its messages are answerable: the timer's number lies where that of a request would.
  using MessageMaker = std::function<Envelope()>;

  explicit ActorTimers(const AnyRef& actor) : actor_(actor) {}

  /// The timer's number. An interval of 0: the message is sent once.
  std::uint64_t add(base::Duration delay, base::Duration interval, MessageMaker maker);
  void cancel(std::uint64_t number);
  /// The object ends. The messages that wait may still go to the next actor of its name.
  void cancel_all();
  /// The actor restarts. The messages of all timers so far must not reach its next object.
  void outdate_messages() { queued_.clear(); }
  /// The message of this timer has left the mailbox. Returns false if it must not be handled.
  bool note_taken(std::uint64_t number) { return queued_.erase(number) > 0; }
  /// Removes the timer's number from a message. 0 if it has none.
  [[nodiscard]] static std::uint64_t take_number(MessageBlock& message) {
    const bool may_have_one = source_of(message) != Source::none && !message.reply();
    return !may_have_one ? 0 : message.take_reply().request.value;
  }
  [[nodiscard]] bool is_empty() const { return timers_.empty(); }
  /// Which timer of this process has sent a message. Kept in the byte of system messages.
  /// `first` stands for handle_first().
  enum class Source : std::uint8_t { none, after, every, first };
  [[nodiscard]] static Source source_of(const MessageBlock& message) {
    const auto source = static_cast<Source>(message.control);
    return source <= Source::first ? source : Source::none;
  }
  /// The timer whose message the running handler has. Otherwise its number is 0.
  struct InHand {
    std::uint64_t number = 0;
    Source source = Source::none;
  };
  void set_in_hand(InHand timer) { in_hand_ = timer; }
  [[nodiscard]] bool has_one_in_hand() const { return in_hand_.number != 0; }
  /// Lets a message of handle_first() end with its object, as a tick does.
  void mark_as_first(MessageBlock& message) { queue(message, {++last_, Source::first}); }
  /// The running handler stashes its message. That of a timer still counts as queued.
  void mark_stashed(MessageBlock& message);
  /// For the message of a timer that the actor's mailbox refuses or drops. Thread-safe.
  static void put_aside(ActorCell& cell, Envelope message);

 private:
  struct Timer {
    Timers::Id id = 0;
    base::TimePoint due;
    base::Duration interval{0};
    MessageMaker maker;
    bool has_ticked = false;
  };

  void queue(MessageBlock& message, InHand timer);
  void arm(std::uint64_t number, base::TimePoint due);
  void send(std::uint64_t number);

  const AnyRef actor_;
  std::map<std::uint64_t, Timer> timers_;
  /// The timers whose message waits, and is still wanted. Each has at most one.
  std::set<std::uint64_t> queued_;
  std::uint64_t last_ = 0;
  InHand in_hand_;
};

}  // namespace troupe::actors
