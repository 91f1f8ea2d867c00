#include "actors/testing/probe_inbox.hpp"

#include <utility>

#include "actors/ask.hpp"
#include "actors/durable/runtime_messages.hpp"
#include "actors/request/coded_reason.hpp"

namespace troupe::testing {

using actors::AskError;
using actors::Envelope;

void ProbeInbox::add(Envelope message) {
  actors::ReplyRight asker{message->reply(), message->by_name, message->deadline};
  message->set_reply({});
  const bool is_job = asker && message->control == actors::MessageBlock::stored_mark;
  queue_.push_back({std::move(message), nullptr, std::move(asker), is_job});
}

void ProbeInbox::add(const actors::StoredDelivery& delivery, base::ActorId sender,
                     actors::ReplyRight asker) {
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

void ProbeInbox::answer_askers(Delivery& delivery) {
  const actors::MessageBlock& answer = *delivery.answer;
  base::Bytes body;
  actors::encode_body(answer, body, true);
  for (actors::ReplyRight& asker : std::exchange(delivery.askers, {})) {
    asker.send(Envelope::encoded(answer.kind, answer.type_id, answer.shape(), body));
  }
}

Envelope ProbeInbox::take(bool has_reply) {
  taken_ = std::move(queue_.front());
  queue_.pop_front();
  taken_.needs_value = has_reply && (taken_.delivery == nullptr || taken_.delivery->wants_reply);
  return std::move(taken_.message);
}

bool ProbeInbox::answer(Envelope reply) {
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

void ProbeInbox::pass_over() {
  if (taken_.delivery == nullptr && !(taken_.is_job && taken_.asker)) {
    return;
  }
  if (!taken_.needs_value) {
    answer(
        Envelope::of(actors::BlockKind::reply, actors::message_type<actors::Done>, actors::Done{}));
    return;
  }
  // A dropped right would count as a failed attempt, and the job would come again.
  if (taken_.asker) {
    open_jobs_.push_back(std::move(taken_.asker));
  }
  taken_.delivery = nullptr;
  ++unanswered_;
}

void ProbeInbox::close() {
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

}  // namespace troupe::testing
