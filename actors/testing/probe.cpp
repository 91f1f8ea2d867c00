#include "actors/testing/probe.hpp"

#include <deque>
#include <map>
#include <vector>

#include "actors/ask.hpp"
#include "actors/cell/cell_parts.hpp"
#include "actors/durable/runtime_messages.hpp"
#include "actors/reply_right.hpp"
#include "actors/request/coded_reason.hpp"
#include "actors/state/delivery.hpp"
#include "actors/system/observer.hpp"

namespace troupe::testing {

using actors::AskError;
using actors::Envelope;

/// What the test has not taken yet, and the answers that it owes. A delivery shows once, however
/// often its sender repeats it.
class Probe::Inbox {
 public:
  /// A tell, an ask, or one attempt of a job.
  void add(Envelope message) {
    actors::ReplyRight asker{message->reply(), message->by_name, message->deadline};
    message->set_reply({});
    const bool is_job = asker && message->control == actors::MessageBlock::stored_mark;
    queue_.push_back({std::move(message), nullptr, std::move(asker), is_job});
  }

  void add(const actors::StoredDelivery& delivery, base::ActorId sender, actors::ReplyRight asker) {
    const auto [at, is_new] = deliveries_.try_emplace(delivery.key);
    Delivery& known = at->second;
    if (is_new && delivery.is_recalled) {
      const actors::CodedReason recalled{.code = actors::ReasonCode::recalled};
      known.answer = actors::failure_envelope(actors::Refusal{recalled.text()}.error());
    } else if (is_new) {
      known.wants_reply = delivery.wants_reply;
      Envelope message = actors::stored_message(delivery.type_id, delivery.shape, delivery.body);
      message->sender = sender;
      queue_.push_back({std::move(message), &known, {}});
    }
    // The sender repeats an open delivery for as long as the test lets time pass.
    std::erase_if(known.askers, [](const actors::ReplyRight& old) { return old.is_given_up(); });
    known.askers.push_back(std::move(asker));
    if (known.answer) {
      answer_askers(known);
    }
  }

  [[nodiscard]] std::size_t size() const { return queue_.size(); }
  /// Precondition of both: a message is queued.
  [[nodiscard]] const actors::MessageBlock& front() const { return *queue_.front().message; }
  /// `has_reply` is of the message's type.
  [[nodiscard]] Envelope take(bool has_reply) {
    taken_ = std::move(queue_.front());
    queue_.pop_front();
    taken_.needs_value = has_reply && (taken_.delivery == nullptr || taken_.delivery->wants_reply);
    return std::move(taken_.message);
  }

  /// Answers the message that was taken last. Returns false if nobody waits for that.
  bool answer(Envelope reply) {
    if (Delivery* const delivery = std::exchange(taken_.delivery, nullptr)) {
      delivery->answer = std::move(reply);
      answer_askers(*delivery);
      return true;
    }
    if (!taken_.asker) {
      return false;
    }
    taken_.asker.send(std::move(reply));
    return true;
  }

  /// The test goes on without an answer. A delivery or a job counts as handled, unless its sender
  /// may need a value.
  void pass_over() {
    if (taken_.delivery == nullptr && !(taken_.is_job && taken_.asker)) {
      return;
    }
    if (!taken_.needs_value) {
      answer(Envelope::of(actors::BlockKind::reply, actors::message_type<actors::Done>,
                          actors::Done{}));
      return;
    }
    // A dropped right would count as a failed attempt, and the job would come again.
    if (taken_.asker) {
      open_jobs_.push_back(std::move(taken_.asker));
    }
    taken_.delivery = nullptr;
    has_unanswered = true;
  }

  /// The probe ends. The senders of open deliveries and jobs keep them.
  void close() {
    // With not_run, the end of a test uses no attempt, and so causes no Undelivered.
    const AskError ended{AskError::Kind::not_run, base::Outcome::stopped, "the probe has ended"};
    for (auto& [key, delivery] : deliveries_) {
      for (actors::ReplyRight& asker : delivery.askers) {
        asker.fail(ended);
      }
    }
    for (actors::ReplyRight& job : open_jobs_) {
      job.fail(ended);
    }
    const auto end_job = [&ended](Entry& entry) {
      if (entry.is_job) {
        entry.asker.fail(ended);
      }
    };
    end_job(taken_);
    for (Entry& entry : queue_) {
      end_job(entry);
    }
  }

  std::deque<actors::Terminated> endings;
  base::ActorId last_sender;    ///< of the last message that the test took
  bool has_unanswered = false;  ///< a delivery or a job was passed over, and still waits

 private:
  struct Delivery {
    bool wants_reply = false;
    std::vector<actors::ReplyRight> askers;
    Envelope answer;
  };
  struct Entry {
    Envelope message;
    Delivery* delivery = nullptr;
    actors::ReplyRight asker;  ///< of an ask or a job
    bool is_job = false;
    bool needs_value = false;
  };

  static void answer_askers(Delivery& delivery) {
    const actors::MessageBlock& answer = *delivery.answer;
    base::Bytes body;
    actors::encode_body(answer, body, true);
    for (actors::ReplyRight& asker : std::exchange(delivery.askers, {})) {
      asker.send(Envelope::encoded(answer.kind, answer.type_id, answer.shape(), body));
    }
  }

  std::deque<Entry> queue_;
  Entry taken_;
  std::map<actors::RequestKey, Delivery> deliveries_;
  std::vector<actors::ReplyRight> open_jobs_;
};

class Probe::Recorder final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<actors::StoredDelivery, actors::UrgentDelivery>;
  explicit Recorder(std::shared_ptr<Inbox> inbox) : inbox_(std::move(inbox)) {}

  void on_unhandled(actors::Envelope&& message) { inbox_->add(std::move(message)); }
  void on(const actors::StoredDelivery& delivery, actors::ReplyTo<void> reply) {
    actors::ReplyRight asker = actors::detail::right_of(reply);
    // Its sender then offers it as a job, with its time limit, its priority and its attempts.
    if (delivery.is_idempotent && !delivery.is_expected) {
      asker.fail({actors::AskError::Kind::not_run, base::Outcome::refused,
                  "the receiver has no state", actors::takes_jobs_code});
      return;
    }
    inbox_->add(delivery, actors::ActorCell::current()->sender(), std::move(asker));
  }
  void on(const actors::UrgentDelivery& urgent, actors::ReplyTo<void> reply) {
    on(urgent.delivery, std::move(reply));
  }
  void on(const actors::Terminated& ending) { inbox_->endings.push_back(ending); }
  void on_stop(actors::ExitReason /*reason*/) override { inbox_->close(); }
  using actors::Actor::watch;

 private:
  std::shared_ptr<Inbox> inbox_;
};

Probe::Probe(TestSystem& system, std::string name)
    : system_(&system), name_(std::move(name)), inbox_(std::make_shared<Inbox>()) {
  // Unlike other actors, a probe may have a name that a pattern hosts, or that of another probe.
  const auto spawned = system.system().spawn<Recorder>({.name = name_}, inbox_);
  if (!spawned.ok()) {
    system.fail("spawn: " + spawned.error().text());
  }
  ref_ = spawned.value();
  named_ = system.names_.set_probe(name_, ref_);
  system.run_until_idle();
}

actors::Envelope Probe::next(std::string_view type, bool has_reply, base::Duration within) {
  const base::TimePoint end = base::later(system_->now(), within);
  inbox_->pass_over();
  const std::string expected = name_ + " expected " + std::string{type};
  if (!system_->advance_until([&] { return inbox_->size() > 0; }, end)) {
    system_->fail(expected + ", and no message came" +
                  (inbox_->has_unanswered
                       ? "; its sender may wait for the reply() or refuse() of an earlier one"
                       : ""));
  }
  actors::Envelope message = inbox_->take(has_reply);
  if (message->type_id != base::fnv1a(type)) {
    system_->fail(expected + ", and " + actors::content_name(*message) + " came");
  }
  inbox_->last_sender = message->sender;
  return message;
}

void Probe::expect_none(base::Duration within) {
  system_->run_until_idle();
  if (within > base::Duration{0}) {
    system_->advance(within);
  }
  if (inbox_->size() > 0) {
    system_->fail(name_ + " expected no message, and " + actors::content_name(inbox_->front()) +
                  " came");
  }
}

void Probe::answer(actors::Envelope reply) {
  if (!inbox_->answer(std::move(reply))) {
    system_->fail(name_ + " has nobody to answer: the last message was no ask, or is answered");
  }
  system_->run_until_idle();
}

void Probe::refuse(std::string reason) {
  answer(actors::failure_envelope(
      {actors::AskError::Kind::refusal, base::Outcome::accepted, std::move(reason)}));
}

base::ActorId Probe::sender() const {
  return inbox_->last_sender;
}

void Probe::subscribe_any(const std::string& topic, std::uint32_t type) {
  system_->system().core().names()->subscribe_any(
      topic, {.subscriber = ref_, .type = type, .wants_missed = true, .ready = [] {}});
  system_->run_until_idle();
}

void Probe::watch(const actors::AnyRef& actor) {
  actors::ActorCell* cell = ref_.sink()->local_cell();
  const bool is_alive = system_->system().call(
      ref_, [cell, actor] { cell->parts().use_rare().watchers.watch(cell->ref(), actor); });
  if (!is_alive) {
    system_->fail(name_ + " has been stopped and cannot watch");
  }
  system_->run_until_idle();
}

actors::Terminated Probe::expect_terminated(const actors::AnyRef& actor, base::WaitTime within) {
  const base::TimePoint end = base::later(system_->now(), within);
  if (!system_->advance_until([this] { return !inbox_->endings.empty(); }, end)) {
    system_->fail(name_ + " expected the end of an actor, and it goes on living");
  }
  actors::Terminated ending = std::move(inbox_->endings.front());
  inbox_->endings.pop_front();
  if (ending.actor != actor) {
    system_->fail(name_ + " expected the end of an actor, and another one ended: " + ending.text);
  }
  return ending;
}

std::size_t Probe::queued() const {
  return inbox_->size();
}

}  // namespace troupe::testing
