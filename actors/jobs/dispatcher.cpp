#include "actors/jobs/dispatcher.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "actors/message/readable_types.hpp"
#include "actors/state/job_messages.hpp"
#include "actors/state/large_body.hpp"

namespace troupe::actors {

namespace {

bool has_handler_for(const Dispatcher::Room& room, std::uint32_t type) {
  return !room.takes || room.takes(type);
}

}  // namespace

// Offers that wait.

OfferQueue& Dispatcher::queue_for(const Envelope& offer, base::TimePoint now) {
  if (is_empty()) {
    overdue_at_ = now + overdue_time;
  }
  if (!offer->as<JobOffer>().early_run) {
    return offers_;
  }
  early_watched_since_ = std::min(early_watched_since_, now);
  return early_;
}

void Dispatcher::set_budget(base::TransitBudget& budget) {
  budget_ = &budget;
  offers_.set_budget(budget_);
}

void Dispatcher::push(Envelope offer, base::TimePoint now) {
  if (const auto& content = offer->as<JobOffer>(); content.withdraws) {
    offers_.withdraw(content.job.key.text);
    for (auto& [type, offers] : passed_over_) {
      offers.withdraw(content.job.key.text);
    }
    refuse_offer(offer, base::Outcome::cancelled, "the offers are withdrawn");
    return;
  }
  OfferQueue& queue = queue_for(offer, now);
  queue.push(std::move(offer), now);
}

void Dispatcher::give_back(Envelope offer, base::TimePoint now) {
  OfferQueue& queue = queue_for(offer, now);
  queue.push(std::move(offer), now, true);
}

void Dispatcher::refuse_all(const std::string& why) {
  early_.refuse_all(why);
  offers_.refuse_all(why);
  for (auto& [type, offers] : passed_over_) {
    offers.refuse_all(why);
  }
}

std::size_t Dispatcher::size() const {
  std::size_t count = offers_.size() + early_.size();
  for (const auto& [type, offers] : passed_over_) {
    count += offers.size();
  }
  return count;
}

// Choosing.

bool Dispatcher::limits_allow(const Room& room, base::TimePoint now) const {
  return limits_.has_room(room.running) && limits_.next_start() <= now;
}

/// The queue whose first offer is looked at next, or null. A higher priority always goes first
/// (G20).
template <class Self>
auto* Dispatcher::next_queue(Self& self, const Room& room) {
  auto* best = self.offers_.is_empty() ? nullptr : &self.offers_;
  if (room.is_early) {
    return best;
  }
  for (auto& [type, offers] : self.passed_over_) {
    if (offers.is_empty() || !has_handler_for(room, type)) {
      continue;
    }
    // They take turns with the others, or a worker that has all handlers would serve only one
    // queue.
    if (best == nullptr || offers.first_priority() > best->first_priority() ||
        (offers.first_priority() == best->first_priority() && !self.was_passed_over_last_)) {
      best = &offers;
    }
  }
  // An early offer came before those of its priority that still wait.
  auto& early = self.early_;
  if (!early.is_empty() && has_handler_for(room, early.first().job.type_id) &&
      (best == nullptr || early.first_priority() >= best->first_priority())) {
    best = &early;
  }
  return best;
}

/// Its sender counts an early job as begun while it waits.
bool Dispatcher::may_be_early(const JobOffer& offer, const Room& room) const {
  // The death of the workers' node must not end a job that has never run (G19).
  const bool is_last_attempt = offer.job.attempts != 0 && offer.attempt >= offer.job.attempts;
  // Limits count the jobs that begin. Messages, and jobs that were passed over, keep their turns.
  const bool would_overtake = limits_.is_limited() || room.has_messages || !passed_over_.empty();
  // A large body would be read in vain if the offer came back.
  return !is_last_attempt && !would_overtake && !LargeBody::is_wrapped_in(offer.job.body) &&
         has_handler_for(room, offer.job.type_id);
}

Envelope Dispatcher::next(const Room& room, base::TimePoint now) {
  if (!limits_allow(room, now)) {
    return {};
  }
  std::erase_if(passed_over_, [](const auto& entry) { return entry.second.is_empty(); });
  while (OfferQueue* const queue = next_queue(*this, room)) {
    if (queue->drop_first_if_expired(now)) {
      continue;
    }
    if (room.is_early && !may_be_early(queue->first(), room)) {
      return {};
    }
    Envelope offer = queue->take_first();
    auto& content = offer->as<JobOffer>();
    if (const std::uint32_t type = content.job.type_id; !has_handler_for(room, type)) {
      OfferQueue& others = passed_over_[type];
      others.set_budget(budget_);
      others.push(std::move(offer), now);
      continue;
    }
    content.is_early = room.is_early;
    limits_.note_start(now);
    overdue_at_ = now + overdue_time;
    was_job_last_ = true;
    was_passed_over_last_ = queue != &offers_ && queue != &early_;
    return offer;
  }
  return {};
}

bool Dispatcher::may_have_next(const Room& room, base::TimePoint now) const {
  return limits_allow(room, now) && next_queue(*this, room) != nullptr;
}

/// Asks have deadlines, so a backlog of jobs must not starve them. Nor may they starve the jobs.
bool Dispatcher::is_turn_of_jobs(std::optional<int> priority_of_message) const {
  const OfferQueue* const queue = next_queue(*this, {});
  if (queue == nullptr) {
    return false;
  }
  if (priority_of_message && *priority_of_message != queue->first_priority()) {
    return *priority_of_message < queue->first_priority();
  }
  return !was_job_last_;
}

// Alarms.

std::optional<base::TimePoint> Dispatcher::take_alarm() {
  if (is_empty()) {
    return std::nullopt;
  }
  base::TimePoint time = overdue_at_;
  // Also a start that is due by now: it may not have been when next() looked at the clock.
  if (limits_.next_start() > rang_at_) {
    time = std::min(time, limits_.next_start());
  }
  if (!early_.is_empty()) {
    time = std::min(time, early_watched_since_ + early_time);
  }
  if (!alarms_.empty() && alarms_.back() <= time) {
    return std::nullopt;
  }
  alarms_.push_back(time);
  return time;
}

Dispatcher::Alarm Dispatcher::on_alarm(base::TimePoint now) {
  if (!alarms_.empty()) {  // else an earlier object of the actor has set it
    alarms_.pop_back();
  }
  rang_at_ = now;
  Alarm alarm;
  if (now >= overdue_at_) {
    overdue_at_ = now + overdue_time;
    alarm.is_overdue = !is_empty() && limits_.next_start() <= now;
  }
  if (!early_.is_empty() && now >= early_watched_since_ + early_time) {
    // All of them, because the later ones wait behind the same long job.
    if (early_.has_one_since(std::exchange(early_watched_since_, now))) {
      alarm.returned = early_.take_all();
    }
  }
  if (early_.is_empty()) {
    early_watched_since_ = base::time_never;
  }
  return alarm;
}

std::string Dispatcher::obstacle(const Room& room, base::TimePoint now) const {
  for (const auto& [type, offers] : passed_over_) {
    if (!offers.is_empty() && !has_handler_for(room, type)) {
      return "no connected worker has a function for " + message_name(type);
    }
  }
  if (is_empty() || limits_allow(room, now)) {
    return {};
  }
  return limits_.next_start() > now
             ? fmt::format("jobs_per_second is {}", limits_.values().per_second)
             : fmt::format("running_jobs_max is {}", limits_.values().running_max);
}

}  // namespace troupe::actors
