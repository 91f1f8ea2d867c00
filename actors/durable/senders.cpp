#include "actors/durable/senders.hpp"

#include <functional>
#include <utility>

namespace troupe::actors {

namespace {

constexpr const char* refusal_prefix = "refused/";

std::string refusal_entry(const RequestKey& key) {
  return refusal_prefix + std::to_string(key.epoch) + "/" + std::to_string(key.number) + "/" +
         key.text;
}

}  // namespace

bool Senders::has_key(std::string_view key) {
  return key.starts_with(base::StateStore::sender_prefix) || key.starts_with(refusal_prefix);
}

base::Result<void> Senders::load(std::string_view key, const base::Bytes& entry) {
  auto answer = StoredAnswer::from(entry);
  TROUPE_RETURN_IF_ERROR(answer);
  if (key.starts_with(refusal_prefix)) {
    unconfirmed_.emplace(answer->key, answer.value());
  } else if (!has_sender(answer->key.text)) {
    keep_last(std::move(answer).value());
  }
  return {};
}

void Senders::expect_unread(const WorkContext& context) {
  unread_ = std::make_unique<Unread>(EntryReader{context});
  expect_quiet_at(context.owner.clock().wall_now() + quiet_time);
}

bool Senders::require(const std::string& sender) {
  if (has_all() || has_sender(sender)) {
    return true;
  }
  if (!unread_->is_awaited && sender != unread_->required) {
    unread_->required = sender;
    unread_->is_awaited = true;
    const auto go_on = [this] {
      unread_->is_awaited = false;
      read_all();
      return base::Result<void>{};
    };
    unread_->reader.read({.prefix = base::StateStore::sender_prefix + sender,
                          .take = std::bind_front(&Senders::load_unread, this),
                          .then = go_on,
                          .is_one_key = true});
  }
  return !unread_->is_awaited;
}

void Senders::read_all() {
  if (!std::exchange(unread_->has_begun, true)) {
    unread_->reader.read({.prefix = base::StateStore::sender_prefix,
                          .take = std::bind_front(&Senders::load_unread, this),
                          .then = [this] {
                            unread_->has_ended = true;
                            return base::Result<void>{};
                          }});
  }
}

base::Result<void> Senders::load_unread(const std::string& key, const base::Bytes& entry) {
  // Sweeper may have forgotten it meanwhile.
  return has_all() ? base::Result<void>{} : load(key, entry);
}

void Senders::stop() {
  if (unread_) {
    unread_->reader.cancel();
  }
}

bool Senders::is_early(const StoredDelivery& delivery) const {
  const auto last = last_.find(delivery.key.text);
  return (last == last_.end() ? DeliverySerial{} : last->second.key.serial()) < delivery.previous;
}

const StoredAnswer* Senders::find(const RequestKey& key) const {
  if (const auto refusal = unconfirmed_.find(key); refusal != unconfirmed_.end()) {
    return &refusal->second;
  }
  const auto last = last_.find(key.text);
  return last == last_.end() || last->second.key < key ? nullptr : &last->second;
}

void Senders::forget_answers_before(const StoredDelivery& delivery) {
  if (!unconfirmed_.empty()) {
    forget_unconfirmed_before({delivery.key.text, delivery.first.epoch, delivery.first.number});
  }
}

void Senders::forget_unconfirmed_before(const RequestKey& first) {
  auto at = unconfirmed_.lower_bound({first.text});
  for (; at != unconfirmed_.end() && at->first < first; at = unconfirmed_.erase(at)) {
    unsaved_[refusal_entry(at->first)] = {};
  }
}

void Senders::add(StoredAnswer answer) {
  unsaved_[base::StateStore::sender_prefix + answer.key.text] = answer.bytes();
  keep_last(std::move(answer));
}

void Senders::keep_unconfirmed(const std::string& sender) {
  if (const auto last = last_.find(sender); last != last_.end()) {
    keep_unconfirmed(last->second);
  }
}

void Senders::keep_unconfirmed(const StoredAnswer& last) {
  // Its sender may not have stored that answer yet, and must get the same one again (G19).
  if (!last.body.empty()) {
    unsaved_[refusal_entry(last.key)] = last.bytes();
    unconfirmed_.emplace(last.key, last);
  }
}

void Senders::keep_last(StoredAnswer answer) {
  StoredAnswer& last = last_[answer.key.text];
  keep_unconfirmed(last);
  last = std::move(answer);
  note_quiet_time(last);
}

void Senders::note_quiet_time(const StoredAnswer& last) {
  if (last.key.epoch != 0) {
    expect_quiet_at(StoredAnswer::time_of(last.kept_until_ms));
  }
}

std::vector<RequestKey> Senders::quiet_at(base::WallTime time) const {
  std::vector<RequestKey> quiet;
  for (const auto& [sender, last] : last_) {
    const base::WallTime since = StoredAnswer::time_of(last.kept_until_ms);
    // A time that is too far ahead came from a wrong calendar.
    if (last.key.epoch != 0 && (since <= time || since - 2 * quiet_time > time)) {
      quiet.push_back(last.key);
    }
  }
  return quiet;
}

bool Senders::forget(const std::vector<RequestKey>& lasts) {
  const std::size_t staying = last_.size() - lasts.size();
  for (const RequestKey& last : lasts) {
    if (last_.at(last.text).key == last) {
      forget_unconfirmed_before(last);
      last_.erase(last.text);
      unsaved_[base::StateStore::sender_prefix + last.text] = {};
    }
  }
  first_quiet_ = base::StateStore::never_due;
  for (const auto& [sender, last] : last_) {
    note_quiet_time(last);
  }
  return last_.size() == staying;
}

}  // namespace troupe::actors
