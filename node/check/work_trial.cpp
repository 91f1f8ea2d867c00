#include "node/check/work_trial.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "actors/durable/deferred_values.hpp"
#include "actors/durable/once_answers.hpp"
#include "actors/durable/senders.hpp"
#include "actors/state/large_body.hpp"
#include "actors/state/unknown_fields.hpp"

namespace troupe::node {

namespace {

using actors::advice_for_missing_message;
using actors::StoredAnswer;

}  // namespace

void WorkTrial::add_state(const std::string& name, const base::Bytes& fields) {
  name_ = name;
  kind_ = kinds_.host_of(name);
  if (!has_stored_actors(kind_.get())) {
    kind_.reset();
  }
  large_.clear();
  values_ = {};
  batch_ = BatchJobs::of(name, fields);
  if (batch_) {
    batch_->visit_fields(std::bind_front(&WorkTrial::try_batch_job, this));
  }
  if (kind_ && !fields.empty()) {
    base::Bytes rest = fields;
    if (const base::Bytes entry = actors::take_field(rest, actors::ReminderEntry::field);
        !entry.empty()) {
      try_reminder(entry);
    }
  }
}

void WorkTrial::add_entry(const std::string& key, base::ByteView value) {
  if (key.starts_with(actors::OutboxEntry::prefix)) {
    try_outbox_entry(value);
  } else if (key.starts_with(base::StateStore::value_prefix)) {
    values_.add(key, {value.begin(), value.end()});
    for (const actors::DeferredValues::Value& whole : std::exchange(values_.whole, {})) {
      try_value(whole);
    }
  } else if (!kind_) {
    return;  // the report lists its state as not checked
  } else if (key.starts_with(actors::ReminderEntry::prefix)) {
    try_reminder(value);
  } else if (actors::Senders::has_key(key)) {
    try_reply(base::from_wire<StoredAnswer>(value).value_or({}));
  } else if (key.starts_with(actors::AnswerArchive::segment_prefix)) {
    for (const StoredAnswer& answer :
         base::from_wire<std::vector<StoredAnswer>>(value).value_or({})) {
      try_answer(answer);
    }
  } else if (actors::OnceAnswers::has_key(key) && !actors::AnswerArchive::has_key(key)) {
    try_answer(base::from_wire<StoredAnswer>(value).value_or({}));
  }
}

void WorkTrial::finish() {
  for (const BadReply& reply : std::exchange(bad_replies_, {})) {
    if (awaited_[reply.place]) {
      report_.add_work(reply.pattern, reply.sender, Verdict::refused, reply.why);
    }
  }
}

// Messages.

void WorkTrial::try_reminder(base::ByteView entry) {
  const auto read = base::from_wire<actors::ReminderEntry>(entry);
  if (!read.ok()) {
    report_.add_damage(fmt::format("a reminder of '{}' cannot be read", name_));
    return;
  }
  const actors::ReminderEntry& reminder = read.value();
  Work work{reminder.schedule ? "schedule" : "reminder", reminder.type, kind_->name};
  if (find_receiver(name_, base::fnv1a(reminder.type), work)) {
    try_body(work, reminder.message_body());
  }
}

void WorkTrial::try_outbox_entry(base::ByteView bytes) {
  const auto read = base::from_wire<actors::ForeignOutboxEntry>(bytes);
  if (!read.ok()) {
    report_.add_damage(fmt::format("a delivery of '{}' cannot be read", name_));
    return;
  }
  const actors::ForeignOutboxEntry& entry = read.value();
  const std::uint32_t type_id = entry.content.type_id;
  const std::string receiver = entry.to.value_or(actors::StoredAddress{}).name;
  // Format 1 has stored no name.
  Work work{entry.is_job ? "job" : "delivery",
            entry.type.empty() ? actors::message_name(type_id) : entry.type,
            kind_ ? kind_->name : ""};
  // Troupe's own messages never change, and the receiver of a reply has read its message.
  const bool needs_receiver =
      !receiver.starts_with("system/") && entry.notice.kind != actors::FailingNotice::Kind::replied;
  if ((needs_receiver && !find_receiver(receiver, type_id, work)) ||
      (kind_ && !find_notice(entry, work))) {
    return;
  }
  if (actors::LargeBody::is_wrapped_in(entry.content.body)) {
    large_.emplace(entry.key(), std::move(work));
  } else {
    try_body(work, entry.content.body);
  }
}

/// Returns false if it has refused the work.
bool WorkTrial::find_receiver(const std::string& name, std::uint32_t type_id, Work& work) {
  const auto kind = kinds_.host_of(name);
  if (!kind) {
    report_.add_unhosted_receiver(name);  // another program or a script may handle it
    return true;
  }
  if (work.pattern.empty()) {
    work.pattern = kind->name;
  }
  work.of_receiver = kind->type->decoders_of(type_id).message;
  if (work.of_receiver == nullptr) {
    refuse(work,
           fmt::format("the class of '{}' has no such message. {}. Otherwise keep its handler "
                       "until this work is done",
                       kind->name, advice_for_missing_message(work.type)));
  }
  return work.of_receiver != nullptr;
}

/// Each delivery ends with one notice, which waits for its handler (G19).
bool WorkTrial::find_notice(const actors::ForeignOutboxEntry& entry, Work& work) {
  using Notice = actors::FailingNotice::Kind;
  const bool wants_reply = entry.content.wants_reply && entry.notice.kind != Notice::undelivered &&
                           entry.notice.recalled == Notice::none;
  const auto* const handler = wants_reply ? kind_->type->replied(entry.content.type_id) : nullptr;
  if (wants_reply && handler == nullptr) {
    refuse(work, fmt::format("its sender has no handler of Replied<{}>. {}. Otherwise keep that "
                             "handler until this work is done",
                             work.type, advice_for_missing_message(work.type)));
    return false;
  }
  if (kind_->type->undelivered == nullptr) {
    refuse(work, "its sender has no handler of Undelivered. Keep one until this work is done");
    return false;
  }
  if (handler != nullptr) {
    work.of_notice = handler->decoders.message;
    awaited_[place_of(entry.content.key, work.of_notice->type->id)] = true;
  }
  return true;
}

void WorkTrial::try_batch_job(base::ByteView message) {
  if (batch_) {
    Work work{"job", batch_->message(), {}};
    if (find_receiver(batch_->pool(), base::fnv1a(work.type), work)) {
      try_body(work, message);
    }
  }
}

void WorkTrial::try_value(const actors::DeferredValues::Value& value) {
  if (const auto work = large_.find(value.key); work != large_.end()) {
    try_body(work->second, value.bytes);
  } else if (batch_ && batch_->has_messages_in(value.key)) {
    batch_->visit_value(value, std::bind_front(&WorkTrial::try_batch_job, this));
  }
}

void WorkTrial::try_body(const Work& work, base::ByteView body) {
  std::optional<std::string> why = why_unreadable(work.of_receiver, body);
  if (!why && work.of_notice != work.of_receiver) {
    why = why_unreadable(work.of_notice, body);
  }
  if (why) {
    refuse(work, *why);
  } else if (work.of_receiver != nullptr || work.of_notice != nullptr) {
    report_.add_work(work.pattern, name_, Verdict::fine, {});
  }
}

void WorkTrial::refuse(const Work& work, const std::string& why) {
  report_.add_work(work.pattern, name_, Verdict::refused,
                   fmt::format("the {} {}: {}", work.sort, work.type, why));
}

/// Empty without a decoder.
std::optional<std::string> WorkTrial::why_unreadable(const Decoder* decoder, base::ByteView body) {
  const base::Result<void> read =
      decoder != nullptr ? reader_.read(*decoder, body) : base::Result<void>{};
  if (read.ok()) {
    return std::nullopt;
  }
  // The text about a field that seems renamed has its cure already.
  const bool has_cure = read.error().code == base::Errc::version_mismatch;
  return read.error().context +
         (has_cure ? "" : ". Keep the field's type while such work is stored, and add a new field");
}

// Answers.

/// Nothing waits for it, and only a repeat of its request would suffer. So it is a risk.
void WorkTrial::try_answer(const StoredAnswer& answer) {
  // An earlier release has not noted when it was given, so it may be new.
  const bool has_time = answer.kept_until_ms > 1 || answer.retained_until_ms != 0;
  if (answer.key.text.empty() || (has_time && answer.expires_ms() <= now_ms_)) {
    return;
  }
  const std::string type = answer.key.text.substr(0, answer.key.text.find('/'));
  const actors::detail::Decoders decoders = kind_->type->decoders_of(base::fnv1a(type));
  std::optional<std::string> why;
  if (decoders.message == nullptr) {
    why = fmt::format("the class has no such message, so a repeat would not find its answer. {}",
                      advice_for_missing_message(type));
  } else if (!decoders.message->type->has_once) {
    why = "the message has no `once` any more, so a repeat would run again";
  } else if (!answer.is_refusal) {  // also with the same shape, which tells no width or unit
    why = why_unreadable(decoders.reply, answer.body);
  }
  report_.add_work(kind_->name, name_, why ? Verdict::at_risk : Verdict::fine,
                   why ? fmt::format("the answer to {}: {}", type, *why) : "");
}

/// The answer does not tell its request, so this tries each one whose reply the sender handles.
void WorkTrial::try_reply(const StoredAnswer& answer) {
  const auto sender =
      answer.is_refusal || answer.body.empty() ? nullptr : kinds_.host_of(answer.key.text);
  if (!has_stored_actors(sender.get())) {
    return;
  }
  std::vector<actors::detail::Decoders> requests;
  for (const std::uint32_t type_id : messages_of(*kind_)) {
    if (const auto* const handler = sender->type->replied(type_id)) {
      requests.push_back(handler->decoders);
    }
  }
  const auto has_its_name = [&answer](const auto& request) {
    return request.reply->type->has_id(answer.type_id);
  };
  const bool is_known = std::ranges::any_of(requests, has_its_name);
  for (const auto& request : requests) {
    const actors::MessageType& reply = *request.reply->type;
    // A handler of Replied does not read the reply to a message without a Reply.
    if ((is_known && !has_its_name(request)) || reply.id == actors::message_type<actors::Done>.id) {
      continue;
    }
    if (const auto why = why_unreadable(request.reply, answer.body)) {
      BadReply bad{place_of(answer.key, request.message->type->id), sender->name, answer.key.text,
                   fmt::format("the reply to {}: {}", request.message->type->name, *why)};
      if (bad_replies_.size() < bad_replies_max) {
        bad_replies_.push_back(std::move(bad));
      } else {  // its sender may still wait
        report_.add_work(bad.pattern, bad.sender, Verdict::at_risk, bad.why);
      }
    }
  }
}

const std::vector<std::uint32_t>& WorkTrial::messages_of(const Kind& kind) {
  const auto [known, is_new] = messages_.try_emplace(&kind);
  if (is_new) {
    for (const actors::MessageInfo& message : kind.type->protocol().messages) {
      known->second.push_back(base::fnv1a(message.name));
    }
  }
  return known->second;
}

std::size_t WorkTrial::place_of(const actors::RequestKey& key, std::uint32_t type_id) {
  return std::hash<std::string>{}(
             fmt::format("{}/{}/{}/{}", key.text, key.epoch, key.number, type_id)) %
         awaited_indexes;
}

}  // namespace troupe::node
