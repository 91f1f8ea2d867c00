#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <vector>

#include "actors/reply_right.hpp"
#include "actors/state/delivery.hpp"

namespace troupe::testing {

/// The messages of a Probe that the test has not taken, and the answers that it owes. A delivery
/// shows once, however often its sender repeats it. Not thread-safe.
class ProbeInbox {
 public:
  /// A tell, an ask, or one attempt of a job.
  void add(actors::Envelope message);
  void add(const actors::StoredDelivery& delivery, base::ActorId sender, actors::ReplyRight asker);

  [[nodiscard]] std::size_t size() const { return queue_.size(); }
  /// Precondition of both: a message is queued.
  [[nodiscard]] const actors::MessageBlock& front() const { return *queue_.front().message; }
  /// `has_reply` is of the message's type.
  [[nodiscard]] actors::Envelope take(bool has_reply);

  /// Answers the message that was taken last. Returns false if nobody waits for that.
  bool answer(actors::Envelope reply);
  /// The test goes on without an answer. A delivery or a job counts as handled, unless its sender
  /// may need a value.
  void pass_over();
  /// How many deliveries and jobs were passed over, and still wait.
  [[nodiscard]] std::size_t unanswered() const { return unanswered_; }
  /// The probe ends. The senders of open deliveries and jobs keep them.
  void close();

 private:
  struct Delivery {
    bool wants_reply = false;
    std::vector<actors::ReplyRight> askers;
    actors::Envelope answer;
  };
  struct Entry {
    actors::Envelope message;
    Delivery* delivery = nullptr;
    actors::ReplyRight asker;  ///< of an ask or a job
    bool is_job = false;
    bool needs_value = false;
  };
  static void answer_askers(Delivery& delivery);

  std::deque<Entry> queue_;
  Entry taken_;
  std::map<actors::RequestKey, Delivery> deliveries_;
  std::vector<actors::ReplyRight> open_jobs_;
  std::size_t unanswered_ = 0;
};

}  // namespace troupe::testing
