#include "actors/testing/probe.hpp"

#include <deque>

#include "actors/cell/cell_parts.hpp"
#include "actors/system/observer.hpp"
#include "actors/testing/probe_inbox.hpp"

namespace troupe::testing {

/// What the test has not taken yet.
struct Probe::Record {
  ProbeInbox messages;
  std::deque<actors::Terminated> endings;
  /// Of the last message that the test took.
  base::ActorId sender;
};

class Probe::Recorder final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<actors::StoredDelivery, actors::UrgentDelivery>;
  explicit Recorder(std::shared_ptr<Record> record) : record_(std::move(record)) {}

  void on_unhandled(actors::Envelope&& message) { record_->messages.add(std::move(message)); }
  void on(const actors::StoredDelivery& delivery, actors::ReplyTo<void> reply) {
    actors::ReplyRight asker = actors::detail::right_of(reply);
    // Its sender then offers it as a job, with its time limit, its priority and its attempts.
    if (delivery.is_idempotent && !delivery.is_expected) {
      asker.fail({actors::AskError::Kind::not_run, base::Outcome::refused,
                  "the receiver has no state", actors::takes_jobs_code});
      return;
    }
    record_->messages.add(delivery, actors::ActorCell::current()->sender(), std::move(asker));
  }
  void on(const actors::UrgentDelivery& urgent, actors::ReplyTo<void> reply) {
    on(urgent.delivery, std::move(reply));
  }
  void on(const actors::Terminated& ending) { record_->endings.push_back(ending); }
  void on_stop(actors::ExitReason /*reason*/) override { record_->messages.close(); }
  using actors::Actor::watch;

 private:
  std::shared_ptr<Record> record_;
};

Probe::Probe(TestSystem& system, std::string name)
    : system_(&system), name_(std::move(name)), record_(std::make_shared<Record>()) {
  // Unlike other actors, a probe may have a name that a pattern hosts, or that of another probe.
  const auto spawned = system.system().spawn<Recorder>({.name = name_}, record_);
  if (!spawned.ok()) {
    system.fail("spawn: " + spawned.error().text());
  }
  ref_ = spawned.value();
  named_ = system.names_.set_probe(name_, ref_);
  system.run_until_idle();
}

actors::Envelope Probe::next(std::string_view type, bool has_reply, base::Duration within) {
  ProbeInbox& messages = record_->messages;
  const base::TimePoint end = base::later(system_->now(), within);
  messages.pass_over();
  const std::string expected = name_ + " expected " + std::string{type};
  if (!system_->advance_until([&] { return messages.size() > 0; }, end)) {
    system_->fail(expected + ", and no message came" +
                  (messages.unanswered() == 0
                       ? ""
                       : "; its sender may wait for the reply() or refuse() of an earlier one"));
  }
  actors::Envelope message = messages.take(has_reply);
  if (message->type_id != base::fnv1a(type)) {
    system_->fail(expected + ", and " + actors::content_name(*message) + " came");
  }
  record_->sender = message->sender;
  return message;
}

void Probe::expect_none(base::Duration within) {
  system_->run_until_idle();
  if (within > base::Duration{0}) {
    system_->advance(within);
  }
  if (record_->messages.size() > 0) {
    system_->fail(name_ + " expected no message, and " +
                  actors::content_name(record_->messages.front()) + " came");
  }
}

void Probe::answer(actors::Envelope reply) {
  if (!record_->messages.answer(std::move(reply))) {
    system_->fail(name_ + " has nobody to answer: the last message was no ask, or is answered");
  }
  system_->run_until_idle();
}

void Probe::refuse(std::string reason) {
  answer(actors::failure_envelope(
      {actors::AskError::Kind::refusal, base::Outcome::accepted, std::move(reason)}));
}

base::ActorId Probe::sender() const {
  return record_->sender;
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
  if (!system_->advance_until([this] { return !record_->endings.empty(); }, end)) {
    system_->fail(name_ + " expected the end of an actor, and it goes on living");
  }
  actors::Terminated ending = std::move(record_->endings.front());
  record_->endings.pop_front();
  if (ending.actor != actor) {
    system_->fail(name_ + " expected the end of an actor, and another one ended: " + ending.text);
  }
  return ending;
}

std::size_t Probe::queued() const {
  return record_->messages.size();
}

}  // namespace troupe::testing
