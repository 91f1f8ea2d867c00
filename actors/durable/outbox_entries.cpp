#include "actors/durable/outbox_entries.hpp"

#include <algorithm>

#include "base/log.hpp"

namespace troupe::actors {

namespace {

using Notice = FailingNotice::Kind;

/// So many failures of a delivery are worth a line in the log.
constexpr std::uint32_t failures_to_log = 5;

}  // namespace

base::Result<void> OutboxEntries::load(const base::Bytes& bytes) {
  auto read = base::from_wire<OutboxEntry>(bytes, owner_.decode_context());
  if (!read.ok()) {
    return base::Error{read.error().code,
                       "a stored message cannot be read: " + read.error().context};
  }
  OutboxItem item{.entry = std::move(read).value(), .is_stored = true};
  OutboxEntry& entry = item.entry;
  const base::WallTime now = owner_.clock().wall_now();
  entry.may_have_arrived = true;
  if (entry.type.empty()) {  // format 1 has neither
    entry.added_ms = now.time_since_epoch() / std::chrono::milliseconds{1};
  }
  if (entry.retry.not_before > now) {
    // The new time is stored, or each start of the actor would begin the pause again.
    if (bound_pause(entry.retry, now, backoff_after(FailureKind::attempt, entry.backoff).max)) {
      note_change(item);
    }
    item.resume_at = owner_.clock().now() + (entry.retry.not_before - now);
  }
  next_place_ = std::max(next_place_, entry.place + 1);
  const OutboxItem::Key key = item.key();
  items_.emplace(key, std::move(item));
  return {};
}

void OutboxEntries::fail(OutboxItem& item, FailureKind kind, const std::string& reason) {
  OutboxEntry& entry = item.entry;
  note_failure(entry, {kind, reason, owner_.clock().wall_now()}, owner_.random());
  item.resume_at = owner_.clock().now() + entry.retry.pause;
  if (is_worth_saving(entry.retry, kind)) {
    note_change(item);
  }
  const std::string receiver = receiver_key(entry.to);
  owner_.note_failed_delivery(receiver, entry.type, reason);
  if (!entry.is_job && entry.failure_count() == failures_to_log) {
    base::log(base::LogLevel::warn, "actors", "'{}' repeats a message to '{}': {}", owner_.label(),
              receiver, cut_reason(reason));
  }
}

base::Duration OutboxEntries::pause_left(const OutboxItem& item) const {
  return item.resume_at == base::TimePoint{}
             ? base::Duration{}
             : std::max(item.resume_at - owner_.clock().now(), base::Duration{});
}

void OutboxEntries::recall(OutboxItem& item) {
  item.entry.content.is_recalled = true;
  // Only a notice that the operator could see failing is given up. One that fails later comes
  // again.
  item.entry.notice.recalled = item.entry.notice.kind;
  item.entry.retry.not_before = {};
  item.resume_at = {};
  note_change(item);
}

void OutboxEntries::remove(const OutboxItem& item) {
  unsaved_[item.entry.key()] = {};
  items_.erase(item.key());
}

OutboxItem& OutboxEntries::add(OutboxEntry entry) {
  entry.place = next_place_++;
  const OutboxItem::Key key{entry.content.key.serial(), entry.place};
  OutboxItem& item = items_.emplace_hint(items_.end(), key, OutboxItem{std::move(entry)})->second;
  added_.push_back(&item);
  return item;
}

OutboxEntries::Told OutboxEntries::end(OutboxItem& item, const Ending& ending) {
  const OutboxEntry& entry = item.entry;
  if (entry.notice.recalled == Notice::undelivered) {
    const std::string why = "an operator has recalled its notice, because " + entry.notice.reason;
    base::log(base::LogLevel::warn, "actors", "'{}' drops a message to '{}': {}", owner_.label(),
              receiver_key(entry.to), why);
    owner_.dead_letter(
        entry.to, stored_message(entry.content.type_id, entry.content.shape, entry.content.body),
        {AskError::Kind::may_have_run, base::Outcome::cancelled, why});
    ended_ = &item;
    notice_ = Notice::none;
    return Told::yes;
  }
  if (!owner_.has_object()) {
    owner_.wake_up();
    return Told::needs_object;
  }
  ended_ = &item;
  std::string why = ending.why;
  if (ending.is_reply && entry.notice.recalled == Notice::replied) {
    why = "it was handled, but an operator has recalled its reply";
  } else if (ending.is_reply) {
    notice_ = Notice::replied;
    const base::Result<void> told = owner_.tell_replied(entry, ending.reply);
    if (told.ok()) {
      return Told::yes;
    }
    why = told.error().context;
    // Undelivered would tell that a receiver with state has not changed (G15). A job may have run.
    const bool may_give_back =
        entry.content.is_recalled || (entry.is_job && told.error().code == base::Errc::malformed);
    if (!may_give_back) {
      fail_notice(*std::exchange(ended_, nullptr), why);
      return Told::needs_program;
    }
  }
  notice_ = Notice::undelivered;
  owner_.tell_undelivered(entry, cut_reason(why));
  return Told::yes;
}

void OutboxEntries::fail_notice(OutboxItem& item, const std::string& reason) {
  item.entry.notice.kind = notice_;
  fail(item, FailureKind::own_handler, reason);
}

void OutboxEntries::commit(WorkTable::Entries& save, const Visit& on_added, const Visit& on_ended) {
  if (OutboxItem* const ended = std::exchange(ended_, nullptr)) {
    on_ended(*ended);
    remove(*ended);
  }
  for (OutboxItem* item : std::exchange(added_, {})) {
    note_change(*item);
    on_added(*item);
  }
  save.merge(unsaved_);
}

OutboxItem* OutboxEntries::roll_back(const std::string& reason) {
  for (const OutboxItem* item : std::exchange(added_, {})) {
    items_.erase(item->key());
  }
  OutboxItem* const ended = std::exchange(ended_, nullptr);
  if (ended == nullptr || notice_ == Notice::none) {
    return ended;
  }
  // The entry stays, so exactly one notice takes effect (G19).
  fail_notice(*ended, std::string{"its sender's handler of "} +
                          (notice_ == Notice::replied ? "Replied" : "Undelivered") +
                          " fails: " + reason);
  return ended;
}

}  // namespace troupe::actors
