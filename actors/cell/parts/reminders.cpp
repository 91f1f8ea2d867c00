#include "actors/cell/parts/reminders.hpp"

#include <algorithm>
#include <stdexcept>

#include "actors/cell/actor_cell.hpp"
#include "actors/cell/observer.hpp"
#include "actors/cell/runtime_requests.hpp"
#include "actors/cell/system_core.hpp"

namespace troupe::actors {

namespace {

/// Leaves the actor some of its default restarts.
constexpr base::Backoff reminder_backoff{.min = std::chrono::seconds{1}};
/// Tells these requests from those of OnceRequests.
constexpr std::uint32_t reminder_bit = 1U << 31U;
constexpr std::size_t field_bytes_max = 256;

std::string reminder_key(std::string_view type, std::string_view key) {
  return std::string{ReminderEntry::prefix}.append(type).append("/").append(key);
}

}  // namespace

base::Result<void> Reminders::load(const base::Bytes& entry, bool is_field) {
  const auto read = base::from_wire<ReminderEntry>(entry);
  if (!read.ok()) {
    return base::Error{read.error().code,
                       "a stored reminder cannot be read: " + read.error().context};
  }
  const auto at = all_.try_emplace(reminder_key(read->type, read->key)).first;
  put(at, read.value());
  if (is_field) {
    in_field_ = &at->second;
    field_ = entry;
  }
  return {};
}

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

void Reminders::cancel_all() {
  noted_.clear();
  for (const auto& [key, reminder] : all_) {
    noted_.emplace(key, std::nullopt);
  }
}

Reminders::Entries Reminders::keep_noted() {
  Entries entries;
  for (auto& [key, entry] : std::exchange(noted_, {})) {
    base::Bytes bytes = entry ? base::to_wire(*entry) : base::Bytes{};
    const auto [at, is_new] = all_.try_emplace(key);
    const bool has_entry = !is_new && in_field_ != &at->second;
    if (in_field_ == &at->second) {
      in_field_ = nullptr;
      field_.clear();
    }
    if (in_field_ == nullptr && entry && bytes.size() <= field_bytes_max) {
      in_field_ = &at->second;
      field_.swap(bytes);
    }
    if (has_entry || !bytes.empty()) {
      entries[key] = std::move(bytes);
    }
    put(at, std::move(entry));
  }
  return entries;
}

void Reminders::put(All::iterator at, std::optional<ReminderEntry> entry) {
  failing_ -= at->second.status.failures > 0 ? 1 : 0;
  auto place = waiting_.extract({at->second.next, at->first});
  ready_.erase({at->second.next, at->first});
  if (!entry) {
    all_.erase(at);
    return;
  }
  const base::WallTime time = entry->time;
  at->second = {{std::move(*entry)}, time};
  if (place) {
    place.value().first = time;
    waiting_.insert(std::move(place));
  } else {
    waiting_.emplace(time, at->first);
  }
}

base::WallTime Reminders::due() const {
  const bool has_begun = waiting_.size() < all_.size() || failing_ > 0;
  return has_begun ? base::StateStore::due_at_once : next_time();
}

base::WallTime Reminders::next_time() const {
  return waiting_.empty() || has_ready() ? base::StateStore::never_due : waiting_.begin()->first;
}

void Reminders::note_time(base::WallTime now) {
  while (!waiting_.empty() && waiting_.begin()->first <= now) {
    ready_.insert(waiting_.extract(waiting_.begin()));
  }
}

Envelope Reminders::take_ready() {
  const auto at = all_.find(ready_.extract(ready_.begin()).value().second);
  Reminder& reminder = at->second;
  reminder.request = (cell_.id().value >> 32U << 32U) | reminder_bit | ++last_request_;
  open_[reminder.request] = at->first;
  const ReminderEntry& entry = reminder.status.entry;
  Envelope message = Envelope::encoded(BlockKind::message, base::fnv1a(entry.type), 0, entry.body);
  message->target = message->sender = cell_.id();
  message->set_reply({&cell_, {reminder.request}});
  return message;
}

bool Reminders::is_outdated(base::ActorId request) const {
  const auto open = open_.find(request.value);
  if (open == open_.end()) {
    return false;
  }
  const auto at = all_.find(open->second);
  return at == all_.end() || at->second.request != request.value;
}

void Reminders::take_answer(const Envelope& answer) {
  const bool is_replaced = is_outdated(answer->target);
  const auto at = all_.find(open_.extract(answer->target.value).mapped());
  if (is_replaced) {
    return;
  }
  // It waits again in any case, because its end may still be undone.
  Reminder& reminder = at->second;
  reminder.request = 0;
  failing_ += reminder.status.failures == 0 ? 1 : 0;
  reminder.next = cell_.system().clock().wall_now() +
                  reminder_backoff.delay(++reminder.status.failures, cell_.random());
  waiting_.emplace(reminder.next, at->first);
  const bool has_failed = answer->kind == BlockKind::failure;
  const AskError error = has_failed ? detail::error_of(answer) : AskError{};
  reminder.status.failure = has_failed ? error.reason : "its changes could not be stored";
  const bool is_banned = error.outcome == base::Outcome::refused;
  if (is_answer(answer) && !is_banned && cell_.has_object()) {
    noted_.try_emplace(at->first, std::nullopt);  // unless the handler has set it anew
  } else {
    const Status& status = reminder.status;
    cell_.system().observer().note(
        cell_, {.what = "reminder", .message = status.entry.type, .text = status.failure});
  }
}

std::vector<Reminders::Status> Reminders::status(std::size_t count_max) const {
  std::vector<Status> first;
  const auto add = [&](const auto& keys) {
    for (auto key = keys.begin(); key != keys.end() && first.size() < count_max; ++key) {
      if (const auto at = all_.find(key->second); at != all_.end()) {
        first.push_back(at->second.status);
      }
    }
  };
  add(open_);
  add(ready_);
  add(waiting_);
  return first;
}

}  // namespace troupe::actors
