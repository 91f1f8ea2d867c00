#include "actors/cell/parts/once_requests.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

namespace troupe::actors {

namespace {

constexpr const char* once_prefix = "once/";
constexpr const char* sender_prefix = base::StateStore::sender_prefix;
constexpr const char* refusal_prefix = "refused/";
/// The calendar of the next holder may be ahead by so much.
constexpr std::int64_t clock_skew_ms = 5'000;

constexpr std::int64_t quiet_ms = 120'000;

base::WallTime time_of_ms(std::int64_t ms) {
  return base::WallTime{std::chrono::milliseconds{ms}};
}

std::string refusal_entry(const RequestKey& key) {
  return refusal_prefix + std::to_string(key.epoch) + "/" + std::to_string(key.number) + "/" +
         key.text;
}

}  // namespace

bool OnceRequests::has_entry(std::string_view key) {
  return key.starts_with(once_prefix) || key.starts_with(sender_prefix) ||
         key.starts_with(refusal_prefix) ||
         key.find_first_not_of("0123456789") == std::string_view::npos;
}

/// For an answer to a request with `once`.
std::string OnceRequests::entry_of(const Answer& answer) {
  return answer.kept_until_ms == 0 ? std::to_string(answer.number % answers_max)
                                   : once_prefix + std::to_string(answer.number);
}

/// At most once_repeat_time_max ahead.
std::int64_t OnceRequests::wall_ms_at(base::TimePoint time) const {
  const base::TimePoint now = clock_.now();
  const base::Duration ahead = std::clamp(time, now, now + once_repeat_time_max) - now;
  return (clock_.wall_now() + ahead).time_since_epoch() / std::chrono::milliseconds{1};
}

base::Result<void> OnceRequests::load(std::string_view key, const base::Bytes& entry) {
  auto answer = base::from_wire<Answer>(entry);
  if (!answer.ok()) {
    return base::Error{answer.error().code,
                       "a stored answer cannot be read: " + answer.error().context};
  }
  if (key.starts_with(refusal_prefix)) {
    unconfirmed_.emplace(answer->key, answer.value());
  } else if (answer->key.number == 0) {
    keep_once(std::move(answer).value());
  } else if (!has_sender(answer->key.text)) {
    keep_last(std::move(answer).value());
  }
  return {};
}

void OnceRequests::expect_unread_senders() {
  first_quiet_ = std::min(first_quiet_, time_of_ms(wall_ms_at({}) + quiet_ms));
}

bool OnceRequests::is_early(const StoredDelivery& delivery) const {
  const auto last = last_.find(delivery.key.text);
  return (last == last_.end() ? DeliverySerial{} : last->second.key.serial()) < delivery.previous;
}

void OnceRequests::forget_answers_before(const StoredDelivery& delivery) {
  forget_unconfirmed_before({delivery.key.text, delivery.first.epoch, delivery.first.number});
}

bool OnceRequests::is_new(const RequestKey& key) const {
  return find(key) == nullptr && !open_numbers_.contains(key);
}

void OnceRequests::keep_reply(base::ActorId number) {
  if (const auto at = open_.find(number.value); at != open_.end()) {
    at->second.keeps_reply = true;
  }
}

void OnceRequests::forget_unconfirmed_before(const RequestKey& first) {
  auto at = unconfirmed_.lower_bound({first.text});
  for (; at != unconfirmed_.end() && at->first < first; at = unconfirmed_.erase(at)) {
    unsaved_[refusal_entry(at->first)] = {};
  }
}

void OnceRequests::keep_answer_until(const RequestKey& key, base::TimePoint deadline) {
  if (key.number != 0) {
    return;
  }
  const Answer& answer = *find(key);
  // Troupe's own repeats have the deadline of the first request, within the error of the clocks.
  if (const std::int64_t needed = wall_ms_at(deadline);
      needed + clock_skew_ms * 4 / 5 > answer.kept_until_ms) {
    noted_.push_back(answer);
    noted_.back().kept_until_ms = needed + clock_skew_ms;
  }
}

const OnceRequests::Answer* OnceRequests::find(const RequestKey& key) const {
  if (key.number != 0) {
    if (const auto refusal = unconfirmed_.find(key); refusal != unconfirmed_.end()) {
      return &refusal->second;
    }
    const auto last = last_.find(key.text);
    return last == last_.end() || last->second.key < key ? nullptr : &last->second;
  }
  const auto number = answer_numbers_.find(key.text);
  return number == answer_numbers_.end() ? nullptr : &answers_.at(number->second);
}

Envelope OnceRequests::answer_to(const RequestKey& key) const {
  const Answer* const answer = find(key);
  if (answer == nullptr) {
    return {};
  }
  if (answer->key != key || (key.number != 0 && answer->body.empty())) {
    return Envelope::of(BlockKind::reply, message_type<Done>, Done{});
  }
  return Envelope::encoded(answer->is_refusal ? BlockKind::failure : BlockKind::reply,
                           answer->type_id, answer->shape, answer->body);
}

bool OnceRequests::is_open(const RequestKey& key, base::ActorId number) const {
  const auto at = open_numbers_.find(key);
  return at != open_numbers_.end() && at->second == number.value;
}

base::ActorId OnceRequests::open(const RequestKey& key, ReplyRight asker, base::ActorId actor,
                                 bool is_delivered) {
  const base::TimePoint now = clock_.coarse_now();
  const auto [at, is_new] = open_numbers_.try_emplace(key);
  if (is_new) {
    at->second = (actor.value >> 32U << 32U) | (++last_open_ & 0x7FFF'FFFFU);
    open_[at->second] = {key, {}, is_delivered};
  }
  BlockVector<ReplyRight>& askers = open_[at->second].askers;
  std::erase_if(askers, [now](const ReplyRight& earlier) { return earlier.deadline() < now; });
  if (asker) {
    askers.push_back(std::move(asker));
  }
  return {is_new ? at->second : 0};
}

bool OnceRequests::is_delivered(base::ActorId number) const {
  const auto at = open_.find(number.value);
  return at != open_.end() && at->second.is_delivered;
}

std::optional<OnceRequests::Open> OnceRequests::close(base::ActorId number) {
  auto closed = open_.extract(number.value);
  if (closed.empty()) {
    return std::nullopt;
  }
  open_numbers_.erase(closed.mapped().key);
  return std::move(closed.mapped());
}

void OnceRequests::note(const Open& request, const MessageBlock& answer) {
  Answer noted{.key = request.key,
               .is_refusal = answer.kind == BlockKind::failure,
               .type_id = answer.type_id,
               .shape = answer.shape()};
  if (noted.key.number == 0 || noted.is_refusal || request.keeps_reply) {
    encode_body(answer, noted.body, true);
  }
  if (noted.key.number == 0) {
    noted.kept_until_ms = 1;  // a tell is never repeated
    for (const ReplyRight& asker : request.askers) {
      noted.kept_until_ms =
          std::max(noted.kept_until_ms, wall_ms_at(asker.deadline()) + clock_skew_ms);
    }
  } else {
    noted.kept_until_ms = wall_ms_at({}) + quiet_ms;
  }
  noted_.push_back(std::move(noted));
}

bool OnceRequests::check_noted() const {
  for (const Answer& answer : noted_) {
    if (const std::size_t bytes = answer.key.text.size() + answer.body.size();
        bytes > answer_bytes_max) {
      throw std::length_error{(answer.key.number != 0
                                   ? "its answer to a delivery would take "
                                   : "its answer to a request with `once` would take ") +
                              std::to_string(bytes) + " bytes, and may take " +
                              std::to_string(answer_bytes_max)};
    }
  }
  return !noted_.empty();
}

OnceRequests::Entries OnceRequests::keep_noted() {
  for (Answer& answer : std::exchange(noted_, {})) {
    if (answer.key.number != 0) {
      unsaved_[sender_prefix + answer.key.text] = base::to_wire(answer);
      keep_last(std::move(answer));
    } else {
      forget(std::exchange(answer.number, last_answer_ + 1));
      unsaved_[entry_of(answer)] = base::to_wire(answer);
      keep_once(std::move(answer));
    }
  }
  forget_old_answers();
  return std::exchange(unsaved_, {});
}

void OnceRequests::keep_last(Answer answer) {
  Answer& last = last_[answer.key.text];
  if (!last.body.empty()) {
    unsaved_[refusal_entry(last.key)] = base::to_wire(last);
    unconfirmed_.emplace(last.key, last);
  }
  last = std::move(answer);
  note_quiet_time(last);
}

void OnceRequests::note_quiet_time(const Answer& last) {
  if (last.key.epoch != 0) {
    first_quiet_ = std::min(first_quiet_, time_of_ms(last.kept_until_ms));
  }
}

base::WallTime OnceRequests::first_quiet_time() const {
  return first_quiet_;
}

std::vector<RequestKey> OnceRequests::senders_quiet_at(base::WallTime time) const {
  std::vector<RequestKey> quiet;
  for (const auto& [sender, last] : last_) {
    if (last.key.epoch != 0 && time_of_ms(last.kept_until_ms) <= time) {
      quiet.push_back(last.key);
    }
  }
  return quiet;
}

bool OnceRequests::forget_senders(const std::vector<RequestKey>& lasts) {
  const std::size_t staying = last_.size() - lasts.size();
  for (const RequestKey& last : lasts) {
    if (last_.at(last.text).key == last) {
      forget_unconfirmed_before(last);
      last_.erase(last.text);
      unsaved_[sender_prefix + last.text] = {};
    }
  }
  first_quiet_ = base::StateStore::never_due;
  for (const auto& [sender, last] : last_) {
    note_quiet_time(last);
  }
  return last_.size() == staying;
}

base::WallTime OnceRequests::answers_kept_until() const {
  std::int64_t until_ms = 0;
  for (const auto& [number, answer] : answers_) {
    until_ms = std::max(until_ms, answer.kept_until_ms);
  }
  return answers_.empty() ? base::StateStore::never_due : time_of_ms(until_ms);
}

void OnceRequests::forget_expired_answers() {
  const std::int64_t now_ms = wall_ms_at({});
  for (auto next = answers_.begin(); next != answers_.end();) {
    if (const Answer& answer = next++->second; answer.kept_until_ms <= now_ms) {
      forget(answer.number);
    }
  }
}

void OnceRequests::keep_once(Answer answer) {
  last_answer_ = std::max(last_answer_, answer.number);
  answer_numbers_[answer.key.text] = answer.number;
  answers_.insert_or_assign(answer.number, std::move(answer));
}

void OnceRequests::forget(std::uint64_t number) {
  if (const auto forgotten = answers_.extract(number)) {
    const Answer& answer = forgotten.mapped();
    unsaved_[entry_of(answer)] = {};
    answer_numbers_.erase(answer.key.text);
    expiring_.erase({answer.kept_until_ms, number});
  }
}

void OnceRequests::forget_old_answers() {
  while (answers_.size() - expiring_.size() > answers_max) {
    const auto& [number, oldest] = *answers_.lower_bound(newest_from_);
    expiring_.emplace(oldest.kept_until_ms, number);
    newest_from_ = number + 1;
  }
  const std::int64_t now_ms = expiring_.empty() ? 0 : wall_ms_at({});
  while (!expiring_.empty() && expiring_.begin()->first <= now_ms + 1) {
    forget(expiring_.begin()->second);
  }
}

}  // namespace troupe::actors
