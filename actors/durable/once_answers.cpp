#include "actors/durable/once_answers.hpp"

#include <algorithm>
#include <vector>

#include "actors/ask.hpp"
#include "actors/request/coded_reason.hpp"

namespace troupe::actors {

namespace {

constexpr std::string_view once_prefix = "once/";

}  // namespace

bool OnceAnswers::has_key(std::string_view key) {
  return key.starts_with(once_prefix) || AnswerArchive::has_key(key) ||
         key.find_first_not_of("0123456789") == std::string_view::npos;
}

std::string OnceAnswers::entry_of(const StoredAnswer& answer) {
  return answer.kept_until_ms == 0 ? std::to_string(answer.number % newest_max)
                                   : std::string{once_prefix} + std::to_string(answer.number);
}

bool OnceAnswers::can_archive() const {
  const base::StateStore* const store = context_.committer.store();
  return store != nullptr && store->defers_entries();
}

base::Result<void> OnceAnswers::load(std::string_view key, const base::Bytes& entry) {
  if (AnswerArchive::has_key(key)) {
    return can_archive() ? archive().load(key, entry) : base::Result<void>{};
  }
  auto answer = StoredAnswer::from(entry);
  TROUPE_RETURN_IF_ERROR(answer);
  const std::int64_t stored_until_ms = answer->retained_until_ms;
  if (answer->kept_until_ms <= 1 && answer->retained_until_ms == 0) {
    // An earlier release has not noted when it was given. It may be new.
    answer->retained_until_ms = now_ms() + once_retention_default / std::chrono::milliseconds{1};
  }
  // Any other open request has lost its handler together with the last actor.
  if (answer->is_open() &&
      CodedReason::of(detail::error_of(answer->envelope())).code != ReasonCode::answer_to_come) {
    answer->close(now_ms());
  }
  // Or each load would begin its retention anew, and an erased actor would never leave the store.
  if (answer->retained_until_ms != stored_until_ms) {
    unsaved_[std::string{key}] = answer->bytes();
  }
  keep(std::move(answer).value());
  return {};
}

std::vector<std::string> OnceAnswers::kept_ids() const {
  std::vector<std::string> ids;
  for (const auto& [number, answer] : answers_) {
    if (answer.is_open()) {
      ids.push_back(answer.key.text);
    }
  }
  return ids;
}

base::Result<void> OnceAnswers::check_loaded() const {
  return archive_ ? archive_->check_loaded() : base::Result<void>{};
}

OnceAnswers::Found OnceAnswers::find(const std::string& id) {
  if (const auto number = numbers_.find(id); number != numbers_.end()) {
    return {.answer = answers_.at(number->second)};
  }
  return archive_ ? archive_->find(id) : Found{};
}

std::vector<std::string> OnceAnswers::under_other_names(std::string_view id) const {
  std::vector<std::string> others;
  const std::string_view own = id.substr(0, id.find('/') + 1);
  if (numbers_.empty() || numbers_.contains(std::string{id}) ||
      (numbers_.begin()->first.starts_with(own) && numbers_.rbegin()->first.starts_with(own))) {
    return others;
  }
  for (auto at = numbers_.begin(); at != numbers_.end();) {
    const std::string name = at->first.substr(0, at->first.find('/'));
    if (std::string other = (name + '/').append(id.substr(own.size()));
        other != id && numbers_.contains(other)) {
      others.push_back(std::move(other));
    }
    at = numbers_.lower_bound(name + char{'/' + 1});  // the next name
  }
  return others;
}

void OnceAnswers::add(StoredAnswer answer) {
  if (const auto earlier = numbers_.find(answer.key.text); earlier != numbers_.end()) {
    take(earlier->second);
  }
  answer.number = last_number_ + 1;
  unsaved_[entry_of(answer)] = answer.bytes();
  keep(std::move(answer));
}

void OnceAnswers::close(const std::string& id) {
  if (const auto at = numbers_.find(id);
      at != numbers_.end() && answers_.at(at->second).is_open()) {
    StoredAnswer answer = take(at->second);
    answer.close(now_ms());
    add(std::move(answer));
  }
}

void OnceAnswers::keep(StoredAnswer answer) {
  last_number_ = std::max(last_number_, answer.number);
  numbers_[answer.key.text] = answer.number;
  const std::uint64_t number = answer.number;
  answers_.insert_or_assign(answers_.end(), number, std::move(answer));
}

/// Also deletes its entry.
StoredAnswer OnceAnswers::take(std::uint64_t number) {
  StoredAnswer answer = std::move(answers_.extract(number).mapped());
  unsaved_[entry_of(answer)] = {};
  numbers_.erase(answer.key.text);
  if (number < newest_from_ && retired_.erase(number) == 0) {
    older_.erase({leave_time_of(answer), number});
  }
  return answer;
}

// Answers that are not among the newest.

/// When it need not be in memory any more.
std::int64_t OnceAnswers::leave_time_of(const StoredAnswer& answer) const {
  return can_archive() ? answer.kept_until_ms : answer.expires_ms();
}

void OnceAnswers::write(base::StateStore::State& save) {
  retire_older();
  if (context_.committer.is_erased() && answers_.empty()) {
    if (archive_) {
      archive_->clear(save);
    }
  } else if (!is_reading()) {
    archive_retired(save);
    if (keep_bound(save)) {
      context_.owner.note_event(
          {.what = "once",
           .text = "it has more than " + std::to_string(count_max_) +
                   " answers, and forgets the oldest before their time. A repeat of their requests "
                   "is handled again. Shorten once_retention, or use more actors"});
    }
  }
  save.entries.merge(unsaved_);
}

void OnceAnswers::retire_older() {
  while (answers_.size() - older_.size() - retired_.size() > newest_max) {
    const auto& [number, oldest] = *answers_.lower_bound(newest_from_);
    older_.emplace_hint(older_.end(), leave_time_of(oldest), number);
    newest_from_ = number + 1;
  }
  const std::int64_t now = older_.empty() ? 0 : now_ms();
  while (!older_.empty() && older_.begin()->first <= now + 1) {
    const std::uint64_t number = older_.begin()->second;
    if (answers_.at(number).expires_ms() <= now + 1) {
      take(number);
    } else {
      older_.erase(older_.begin());
      retired_.insert(retired_.end(), number);
    }
  }
}

/// An answer keeps its own entry until the save that puts it into the archive.
void OnceAnswers::archive_retired(base::StateStore::State& save) {
  while (retired_.size() >= AnswerArchive::batch_size) {
    std::vector<StoredAnswer> batch;
    batch.reserve(AnswerArchive::batch_size);
    while (batch.size() < AnswerArchive::batch_size) {
      batch.push_back(take(*retired_.begin()));
    }
    archive().add(std::move(batch), save);
  }
}

/// Returns whether an answer was forgotten before its time.
bool OnceAnswers::keep_bound(base::StateStore::State& save) {
  if (can_archive()) {
    return archive_ && archive_->trim(count_max_ - std::min(count_max_, answers_.size()), save);
  }
  const std::size_t before = answers_.size();
  // Not one that Troupe itself may still repeat (G7).
  for (auto next = answers_.begin(); answers_.size() > count_max_ && next != answers_.end();) {
    const StoredAnswer& oldest = next++->second;
    if (oldest.kept_until_ms <= now_ms()) {
      take(oldest.number);
    } else if (!oldest.is_open()) {
      break;
    }
  }
  return answers_.size() < before;
}

base::WallTime OnceAnswers::archive_time() const {
  if (older_.size() < AnswerArchive::batch_size || !can_archive()) {
    return base::StateStore::never_due;
  }
  const auto first_open = older_.lower_bound({StoredAnswer::open_ms, 0});
  return first_open == older_.begin() ? base::StateStore::never_due
                                      : StoredAnswer::time_of(std::prev(first_open)->first);
}

void OnceAnswers::on_stored(std::uint64_t version) {
  if (archive_) {
    archive_->on_stored(version);
  }
}

void OnceAnswers::stop() {
  if (archive_) {
    archive_->stop();
  }
}

// An erased actor.

base::WallTime OnceAnswers::kept_until() const {
  std::int64_t until_ms = archive_ ? archive_->expires_ms() : 0;
  for (const auto& [number, answer] : answers_) {
    until_ms = std::max(until_ms, answer.expires_ms());
  }
  return answers_.empty() ? base::StateStore::never_due : StoredAnswer::time_of(until_ms);
}

void OnceAnswers::forget_if_expired() {
  if (kept_until() <= context_.owner.clock().wall_now()) {
    while (!answers_.empty()) {
      take(answers_.begin()->first);
    }
  }
}

}  // namespace troupe::actors
