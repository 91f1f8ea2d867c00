#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "actors/mailbox/mailbox_policy.hpp"
#include "actors/mailbox/sender_index.hpp"
#include "actors/message/block_allocator.hpp"
#include "actors/message/block_function.hpp"

namespace troupe::actors {

/// Piped replies and the ends of watched actors need no room in the mailbox. Here they wait until
/// the actor has taken the messages that their sender had put there before (G2).
///
/// Belongs to the actor's turn, between two messages. Holds one notice for each pipe() and watch(),
/// and those that come while a handler of an actor with TROUPE_STATE waits.
class NoticeQueue {
 public:
  using Notice = BlockFunction<void()>;

  /// `lane` has the messages of a mailbox with a policy. Else it is null.
  NoticeQueue(Mailbox& mailbox, PolicyLane* lane) : index_(mailbox), lane_(lane) {}

  /// `sender` is as in MessageBlock. Without one, the reply waits for no message.
  void add_reply(std::optional<base::ActorId> sender, MailboxEnd before, Notice notice);
  void add_end(base::ActorId sender, Notice notice);
  /// One that waits only for a handler (G1). It counts as an end.
  void add_held(Notice notice);
  /// The notice waits for as many messages as the mailbox has now, of any sender.
  void add_behind_all(Notice notice);
  /// The actor will not take the messages of its mailbox, so nothing waits for them from now on.
  void stop_waiting() { waits_ = false; }

  /// Whether a notice is due. Call it before each message.
  [[nodiscard]] bool has_next() { return (!is_empty() || !index_.is_empty()) && find_next(); }
  [[nodiscard]] bool is_next_an_end() { return &first_queue() == &ends_; }
  [[nodiscard]] Notice take_next() { return take_first(first_queue()); }
  /// The first end, also if it is not due. Empty if there is none.
  [[nodiscard]] Notice take_end() { return ends_.empty() ? Notice{} : take_first(ends_); }
  [[nodiscard]] bool has_end() const { return !ends_.empty(); }
  [[nodiscard]] bool has_held() const {
    return std::ranges::any_of(ends_, [](const auto& each) { return !each.second.sender; });
  }
  [[nodiscard]] bool is_empty() const { return replies_.empty() && ends_.empty(); }

 private:
  struct Waiting {
    Notice notice;
    std::optional<base::ActorId> sender{};
    std::uint64_t end = 0;  ///< of the mailbox when it came
  };
  /// By the count of removed messages at which each is due, and then by arrival.
  using Queue = BlockMap<std::pair<std::uint64_t, std::uint64_t>, Waiting>;

  [[nodiscard]] std::uint64_t removed();
  [[nodiscard]] std::uint64_t due_of(const Waiting& waiting);
  void add(Queue& queue, Waiting waiting, std::uint64_t due_min);
  [[nodiscard]] Queue& first_queue();
  [[nodiscard]] bool find_next();
  [[nodiscard]] static Notice take_first(Queue& queue);

  SenderIndex index_;
  PolicyLane* const lane_;
  Queue replies_;
  Queue ends_;
  std::uint64_t last_ = 0;
  std::uint64_t remote_replies_due_ = 0;
  bool waits_ = true;
};

}  // namespace troupe::actors
