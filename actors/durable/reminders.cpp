#include "actors/durable/reminders.hpp"

#include <algorithm>
#include <stdexcept>

#include "actors/ask.hpp"
#include "actors/durable/retry.hpp"
#include "actors/state/unknown_fields.hpp"

namespace troupe::actors {

namespace {

constexpr std::size_t field_bytes_max = 256;

std::string reminder_key(std::string_view type, std::string_view key) {
  return std::string{ReminderEntry::prefix}.append(type).append("/").append(key);
}

}  // namespace

base::Result<void> Reminders::load(std::string_view key, const base::Bytes& entry) {
  auto read = base::from_wire<ReminderEntry>(entry);
  if (!read.ok()) {
    return base::Error{read.error().code,
                       "a stored reminder cannot be read: " + read.error().context};
  }
  const std::string own_key = reminder_key(read->type, read->key);
  if (key == ReminderEntry::field) {
    field_key_ = own_key;
    field_ = entry;
  }
  const bool has_changed =
      read->retry.failures > 0 && bound_pause(read->retry, context_.owner.clock().wall_now(),
                                              backoff_after(FailureKind::own_handler).max);
  put(own_key, Reminder{std::move(read).value()});
  if (has_changed) {
    note_unsaved(own_key);
  }
  return {};
}

// The running handler.

void Reminders::set(base::WallTime time, const MessageBlock& message, std::string_view key) {
  if (key.size() > key_bytes_max) {
    throw std::length_error{"the key of a reminder may take " + std::to_string(key_bytes_max) +
                            " bytes"};
  }
  std::string entry = reminder_key(message.type->name, key);
  if (all_.size() + noted_.size() >= reminders_max && !all_.contains(entry)) {
    throw std::length_error{"an actor may have " + std::to_string(reminders_max) +
                            " reminders: spread them over several actors"};
  }
  noted_.insert_or_assign(std::move(entry),
                          ReminderEntry{time, std::string{message.type->name}, std::string{key},
                                        body_to_store(message, "remind()")});
}

void Reminders::cancel(std::string_view type, std::string_view key) {
  const std::string entry = reminder_key(type, key);
  noted_.erase(entry);
  if (all_.contains(entry)) {
    noted_.emplace(entry, std::nullopt);
  }
}

void Reminders::erase() {
  noted_.clear();
  for (const auto& [key, reminder] : all_) {
    noted_.emplace(key, std::nullopt);
  }
}

void Reminders::commit(base::StateStore::State& save, Savepoint savepoint) {
  if (savepoint && std::exchange(savepoint_, savepoint) != savepoint) {
    at_savepoint_.clear();
  }
  for (const std::string& key : std::exchange(answered_, {})) {
    noted_.try_emplace(key, std::nullopt);  // unless the handler has set it anew
  }
  for (auto& [key, entry] : std::exchange(noted_, {})) {
    if (savepoint) {
      const auto before = all_.find(key);
      at_savepoint_.try_emplace(
          key, before != all_.end() ? std::optional{before->second} : std::nullopt);
    } else {
      at_savepoint_.erase(key);  // another handler's change stays
    }
    note_unsaved(key);
    put(key, entry ? std::optional{Reminder{std::move(*entry)}} : std::nullopt);
  }
  for (const auto& [key, has_row] : std::exchange(unsaved_, {})) {
    write(key, has_row, save.entries);
  }
  if (!field_.empty()) {
    save.fields = with_field(save.fields, {ReminderEntry::field, field_});
  }
}

bool Reminders::roll_back(const std::string& reason, Savepoint savepoint) {
  noted_.clear();
  if (savepoint && savepoint == savepoint_) {
    for (auto& [key, before] : std::exchange(at_savepoint_, {})) {
      note_unsaved(key);
      put(key, std::move(before));
    }
  }
  const std::vector<std::string> answered = std::exchange(answered_, {});
  for (const std::string& key : answered) {
    if (const auto at = all_.find(key); at != all_.end()) {
      fail(at, reason);
    }
  }
  return !answered.empty();
}

// What is stored.

/// Before the change.
void Reminders::note_unsaved(const std::string& key) {
  unsaved_.try_emplace(key, key != field_key_ && all_.contains(key));
}

void Reminders::write(const std::string& key, bool has_row, Entries& save) {
  const auto at = all_.find(key);
  base::Bytes bytes = at != all_.end() ? at->second.entry.bytes() : base::Bytes{};
  if (key == field_key_) {
    field_.clear();
  }
  if (field_.empty()) {
    const bool fits = !bytes.empty() && bytes.size() <= field_bytes_max;
    field_key_ = fits ? std::string_view{key} : std::string_view{};
    if (fits) {
      field_.swap(bytes);
    }
  }
  if (has_row || !bytes.empty()) {
    save[key] = std::move(bytes);
  }
}

// What is due.

void Reminders::put(const std::string& key, std::optional<Reminder> reminder) {
  const auto [at, is_new] = all_.try_emplace(key);
  if (!is_new) {
    const ReminderEntry& before = at->second.entry;
    waiting_.erase({before.time, at->first});
    due_.erase({before.time, at->first});
    due_again_.erase({before.retry.not_before, at->first});
    unsettled_.erase(at->first);
    if (at->second.timer != 0) {
      context_.owner.cancel_timer(at->second.timer);
    }
  }
  if (!reminder) {
    all_.erase(at);
    return;
  }
  at->second = std::move(*reminder);
  at->second.timer = 0;
  if (context_.requests.find(at->second.request) != nullptr) {
    unsettled_.insert(at->first);
  } else {
    queue(at);
  }
}

void Reminders::queue(All::iterator at) {
  Reminder& reminder = at->second;
  const RetryState& retry = reminder.entry.retry;
  reminder.request = {};
  if (retry.failures == 0) {
    unsettled_.erase(at->first);
    waiting_.emplace(reminder.entry.time, at->first);
    return;
  }
  // It has been due, so only its pause counts now, and no calendar can lengthen that.
  unsettled_.insert(at->first);
  const base::Duration pause =
      std::clamp(retry.not_before - context_.owner.clock().wall_now(), {}, retry.pause);
  reminder.timer = context_.owner.set_timer(
      pause, InTurn::always, [this, key = at->first, time = retry.not_before] {
        const auto same = all_.find(key);
        if (same != all_.end() && same->second.entry.retry.not_before == time &&
            std::exchange(same->second.timer, 0) != 0) {
          due_again_.emplace(time, same->first);
        }
      });
}

void Reminders::on_alarm() {
  const base::WallTime now = context_.owner.clock().wall_now();
  while (!waiting_.empty() && waiting_.begin()->first <= now) {
    due_.insert(waiting_.extract(waiting_.begin()));
  }
}

WorkNeeds Reminders::needs() const {
  const base::WallTime next =
      waiting_.empty() ? base::StateStore::never_due : waiting_.begin()->first;
  return {
      .due =
          waiting_.size() < all_.size() ? WorkNeeds::overdue : std::max(next, WorkNeeds::overdue),
      .alarm = due_.empty() ? next : base::StateStore::never_due,  // the mailbox goes between
      .is_changed = !noted_.empty() || !answered_.empty() || !unsaved_.empty(),
      .needs_fields = !noted_.empty(),
      .has_entries = !all_.empty(),
      .has_due_reminder = (!due_.empty() || !due_again_.empty()) && !context_.owner.is_leaving()};
}

Envelope Reminders::take_due() {
  // Reminders that fail do not hold up the others (G19).
  ByTime& from = due_.empty() ? due_again_ : due_;
  const auto at = all_.find(from.extract(from.begin()).value().second);
  Reminder& reminder = at->second;
  reminder.request = context_.requests
                         .open({.kind = OpenRequest::Kind::reminder,
                                .table = this,
                                .key = {at->first},
                                .is_stored_work = true})
                         .number;
  unsettled_.insert(at->first);
  Envelope message = stored_message(base::fnv1a(reminder.entry.type), 0, reminder.entry.body);
  message->target = message->sender = context_.owner.id();
  message->set_reply({context_.owner.ref().sink(), reminder.request});
  return message;
}

// Answers.

bool Reminders::is_outdated(const OpenRequest& request) const {
  const auto at = all_.find(request.key.text);
  return at == all_.end() || at->second.request != request.number;
}

void Reminders::take_answer(OpenRequest& request, Envelope answer) {
  if (is_outdated(request)) {
    return;
  }
  const auto at = all_.find(request.key.text);
  const AskError error = answer->kind == BlockKind::failure
                             ? detail::error_of(answer)
                             : AskError{.reason = "its changes could not be stored"};
  const bool is_banned = error.outcome == base::Outcome::refused;
  if (is_answer(answer) && !is_banned && context_.owner.has_object()) {
    answered_.push_back(at->first);
  } else {
    fail(at, error.reason);
  }
}

/// Stores the count and the pause, so that the next actor of the name does not begin with the same
/// few that fail.
void Reminders::fail(All::iterator at, const std::string& reason) {
  WorkOwner& owner = context_.owner;
  ReminderEntry entry = at->second.entry;
  note_failure(entry, {FailureKind::own_handler, reason, owner.clock().wall_now()}, owner.random());
  owner.note_event({.what = "reminder", .message = entry.type, .text = reason});
  note_unsaved(at->first);
  put(at->first, Reminder{std::move(entry)});
}

void Reminders::describe(WaitingWork& work, std::size_t count_max) const {
  std::size_t count = 0;
  for (auto key = unsettled_.begin(); key != unsettled_.end() && count++ < count_max; ++key) {
    work.add(all_.find(*key)->second.entry);
  }
  for (const ByTime* times : {&due_, &waiting_}) {
    for (auto each = times->begin(); each != times->end() && count++ < count_max; ++each) {
      work.add(all_.find(each->second)->second.entry);
    }
  }
}

}  // namespace troupe::actors
