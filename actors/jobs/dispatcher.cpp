#include "actors/jobs/dispatcher.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "actors/durable/failed_attempts.hpp"
#include "actors/jobs/blame.hpp"
#include "actors/message/readable_types.hpp"
#include "actors/state/job_messages.hpp"
#include "actors/state/large_body.hpp"
#include "base/check.hpp"

namespace troupe::actors {

namespace {

/// The waits of Blame end without an event.
constexpr base::Duration sites_poll_interval = std::chrono::seconds{1};
/// For one poll. The others follow with the next ones.
constexpr std::size_t explanations_max = 4'096;

bool has_handler_for(const Dispatcher::Room& room, std::uint32_t type) {
  return !room.takes || room.takes(type);
}

/// Such a job has had its turn, and has lost it without having failed.
bool goes_first(const JobOffer& offer) {
  return offer.losses > 0 || offer.interrupted || offer.is_released;
}

}  // namespace

// Limits.

void Dispatcher::set_limits(JobLimits::Values limits) {
  own_limits_ = limits;
  limits_.set({rule_.running_max.value_or(limits.running_max),
               rule_.per_second.value_or(limits.per_second)});
}

void Dispatcher::obey(const PoolRules& rules, std::string pool) {
  rules_ = &rules;
  pool_ = std::move(pool);
  rules_version_ = 0;
  follow_rule();
}

void Dispatcher::follow_rule() {
  if (rules_ != nullptr && rules_version_ != rules_->version()) {
    rules_version_ = rules_->version();  // first, so that no later change is missed
    rule_ = rules_->of(pool_);
    set_limits(own_limits_);
  }
}

// Offers that wait.

OfferQueue& Dispatcher::queue_for(const Envelope& offer, base::TimePoint now) {
  if (is_empty()) {
    overdue_at_ = now + overdue_time;
  }
  const auto& content = offer->as<JobOffer>();
  if (goes_first(content)) {
    return deferred_for(content);
  }
  if (!content.early_run) {
    return offers_;
  }
  early_watched_since_ = std::min(early_watched_since_, now);
  return early_;
}

Dispatcher::OfferClass Dispatcher::class_of(const JobOffer& offer) {
  return {.type = offer.job.type_id,
          .suspicion = Blame::suspicion_of(offer),
          .goes_first = goes_first(offer),
          .is_interrupted = offer.interrupted.has_value(),
          .is_released = offer.is_released,
          .is_retry = offer.attempt > 1,
          .is_last_attempt = offer.is_last_attempt()};
}

OfferQueue& Dispatcher::deferred_for(const JobOffer& offer) {
  OfferQueue& offers = deferred_[class_of(offer)];
  offers.set_budget(budget_);
  return offers;
}

void Dispatcher::set_budget(base::TransitBudget& budget) {
  budget_ = &budget;
  offers_.set_budget(budget_);
  busy_keys_.set_budget(budget_);
}

void Dispatcher::withdraw(const RequestKey& job) {
  offers_.withdraw(job);
  busy_keys_.withdraw(job);
  for (auto& [offer_class, deferred] : deferred_) {
    deferred.withdraw(job);
  }
}

void Dispatcher::push(Envelope offer, base::TimePoint now) {
  auto& content = offer->as<JobOffer>();
  // A released offer replaces the held one in one step, so that no job of its key passes it.
  if (content.withdraws || content.is_released) {
    withdraw(content.job.key);
  }
  if (content.withdraws) {
    refuse_offer(offer, base::Outcome::cancelled, "the offers are withdrawn");
    return;
  }
  if (blame_ != nullptr) {
    blame_->note_offer(content);
  }
  for (auto& [offer_class, deferred] : deferred_) {
    deferred.drop_before(content);
  }
  OfferQueue& queue = queue_for(offer, now);
  queue.push(std::move(offer), now);
}

void Dispatcher::give_back(Envelope offer, base::TimePoint now) {
  OfferQueue& queue = queue_for(offer, now);
  // It stays before the later jobs of its key.
  if (const auto key =
          busy_keys_.size() > 0 && &queue == &offers_ ? keys_.key_of(*offer) : std::nullopt;
      key && busy_keys_.size_of(*key) > 0) {
    busy_keys_.push(*key, std::move(offer), now, true);
    return;
  }
  queue.push(std::move(offer), now, true);
}

void Dispatcher::refuse_all(const std::string& why) {
  early_.refuse_all(why);
  busy_keys_.refuse_all(why);
  offers_.refuse_all(why);
  for (auto& [offer_class, deferred] : deferred_) {
    deferred.refuse_all(why);
  }
}

std::size_t Dispatcher::size() const {
  std::size_t count = offers_.size() + early_.size() + busy_keys_.size();
  for (const auto& [offer_class, deferred] : deferred_) {
    count += deferred.size();
  }
  return count;
}

// Choosing.

bool Dispatcher::limits_allow(const Room& room, base::TimePoint now) const {
  return !is_paused() && limits_.has_room(room.running) && limits_.next_start() <= now;
}

bool Dispatcher::admits(const Room& room, const JobOffer& offer, base::TimePoint since,
                        base::TimePoint now) const {
  return blame_ == nullptr || blame_->admits(room.site, offer, since, now);
}

/// The queue whose first offer is looked at next, or null. A higher priority always goes first
/// (G20).
template <class Self>
auto Dispatcher::choose(Self& self, const Room& room, base::TimePoint now) {
  // Within one priority, the later ones win. An early offer came before those that still wait.
  enum class Precedence : std::uint8_t { last, passed, plain, deferred, early, first, suspect };
  decltype(&self.offers_) best = nullptr;
  std::pair<int, Precedence> best_rank;
  const auto consider = [&](auto& offers, Precedence precedence) {
    if (const std::pair rank{offers.first_priority(), precedence};
        best == nullptr || rank >= best_rank) {
      best = &offers;
      best_rank = rank;
    }
  };
  const Blame* const blame = self.blame_;
  const auto is_open = [&](const OfferQueue& offers) {
    return !offers.is_empty() &&
           (blame == nullptr || blame->quarantine().is_empty() ||
            !blame->quarantine().is_between_probes(room.site, offers.first().job.type_id, now));
  };
  if (is_open(self.offers_)) {
    consider(self.offers_, Precedence::plain);
  }
  if (room.is_early) {
    return best;
  }
  for (auto& [offer_class, offers] : self.deferred_) {
    if (offers.is_empty() || !has_handler_for(room, offer_class.type) ||
        !self.admits(room, offers.first(), offers.first_since(), now)) {
      continue;
    }
    if (blame != nullptr && blame->is_last_choice(room.site, offers.first())) {
      consider(offers, Precedence::last);
    } else if (offer_class.goes_first) {
      consider(offers, offer_class.suspicion > 0 ? Precedence::suspect : Precedence::first);
    } else {
      // They take turns with the others, or a worker that has all handlers would serve only one
      // queue.
      consider(offers, self.was_deferred_last_ ? Precedence::passed : Precedence::deferred);
    }
  }
  if (is_open(self.early_) && has_handler_for(room, self.early_.first().job.type_id)) {
    consider(self.early_, Precedence::early);
  }
  return best;
}

/// Its sender counts an early job as begun while it waits.
bool Dispatcher::may_be_early(const JobOffer& offer, const Room& room, base::TimePoint now) const {
  // Limits count the jobs that begin. Messages, and jobs that were passed over, keep their turns.
  const bool would_overtake = limits_.is_limited() || room.has_messages || !deferred_.empty();
  // Without a site, any worker may get it, also one at which it has failed.
  const bool suits_site = room.site.empty()
                              ? offer.failed_at.empty() || blame_ == nullptr || blame_->sites() < 2
                              : admits(room, offer, now, now);
  // The death of the workers' node must not end a job that has never run (G19). A large body would
  // be read in vain if the offer came back.
  return !offer.is_last_attempt() && !would_overtake && suits_site &&
         !LargeBody::is_wrapped_in(offer.job.body) && has_handler_for(room, offer.job.type_id);
}

Envelope Dispatcher::next(const Room& room, base::TimePoint now) {
  follow_rule();
  if (!limits_allow(room, now)) {
    return {};
  }
  std::erase_if(deferred_, [](const auto& entry) { return entry.second.is_empty(); });
  if (blame_ != nullptr) {
    blame_->poll(now);
  }
  while (true) {
    OfferQueue* const queue = choose(*this, room, now);
    const std::optional<BusyKeys::Key> key = choose_key(queue, room, now);
    if (!key && queue == nullptr) {
      return {};
    }
    if (!key && queue->drop_first_if_expired(now)) {
      continue;
    }
    if (!key && room.is_early && !may_be_early(queue->first(), room, now)) {
      return {};
    }
    if (Envelope offer = key ? take_of_key(*key, room, now) : take_from(*queue, room, now)) {
      offer->as<JobOffer>().is_early = room.is_early;
      was_key_last_ = key.has_value();
      return offer;
    }
  }
}

/// Empty if its first offer has to wait elsewhere.
Envelope Dispatcher::take_from(OfferQueue& queue, const Room& room, base::TimePoint now) {
  // Under a limit, a round of long turns could take minutes. The pool has ordered the prefetched
  // jobs already, and they are brief.
  Envelope offer =
      queue.take_first((room.has_tiny_jobs && !limits_.is_limited()) || &queue == &early_);
  const auto& content = offer->as<JobOffer>();
  TROUPE_CHECK(&queue != &offers_ || (!content.early_run && !goes_first(content)),
               "prefetched jobs and those that go first have queues of their own");
  if (keys_.key_of && &queue != &early_ && hold_for_key(offer, room, now)) {
    return {};
  }
  const bool has_handler = has_handler_for(room, content.job.type_id);
  if (!has_handler || (&queue == &offers_ && !admits(room, content, now, now))) {
    if (!has_handler && room.on_lack) {
      room.on_lack(content);
    }
    deferred_for(content).push(std::move(offer), now);
    return {};
  }
  note_start(content, room, now);
  was_deferred_last_ = &queue != &offers_ && &queue != &early_;
  return offer;
}

/// Returns whether it has taken the offer.
bool Dispatcher::hold_for_key(Envelope& offer, const Room& room, base::TimePoint now) {
  const std::optional<BusyKeys::Key> key = keys_.key_of(*offer);
  if (!key) {
    return false;
  }
  const auto& content = offer->as<JobOffer>();
  const bool is_busy = keys_.is_busy(*key);
  // Only a retry has lost its position in the order. A first attempt passes no job of its key, and
  // none passes it while it waits for a better site.
  const bool keeps_order = content.failed_at.empty() && !goes_first(content) &&
                           (busy_keys_.size_of(*key) > 0 ||
                            (!busy_keys_.is_crowded() && !admits(room, content, now, now)));
  if (!is_busy && !keeps_order) {
    return false;
  }
  const bool is_first = content.is_released;
  busy_keys_.push(*key, std::move(offer), now, is_first);
  busy_keys_.set_busy(*key, is_busy);
  return true;
}

/// The free key whose job goes before the first one of `other`, which may be null.
std::optional<BusyKeys::Key> Dispatcher::choose_key(const OfferQueue* other, const Room& room,
                                                    base::TimePoint now) const {
  if (!busy_keys_.has_free() || room.is_early) {
    return std::nullopt;
  }
  const std::optional<BusyKeys::Key> key = busy_keys_.first_free([&](const OfferQueue& offers) {
    return admits(room, offers.first(), offers.first_since(), now);
  });
  if (!key || other == nullptr) {
    return key;
  }
  // A higher priority always goes first (G20). Within one, the backlog of a few keys must not take
  // all workers or the whole rate, nor pass a job that goes first.
  const int priority = busy_keys_.first_priority(*key);
  const bool has_turn = (!was_key_last_ || busy_keys_.is_crowded()) && !goes_first(other->first());
  const bool is_first =
      priority == other->first_priority() ? has_turn : priority > other->first_priority();
  return is_first ? key : std::nullopt;
}

/// Empty if the key is busy again, or its first offer has expired.
Envelope Dispatcher::take_of_key(BusyKeys::Key key, const Room& room, base::TimePoint now) {
  if (keys_.is_busy(key)) {
    busy_keys_.set_busy(key, true);
    return {};
  }
  Envelope offer = busy_keys_.take_first(key, now);
  if (offer) {
    note_start(offer->as<JobOffer>(), room, now);
  }
  return offer;
}

void Dispatcher::note_start(const JobOffer& offer, const Room& room, base::TimePoint now) {
  TROUPE_CHECK(limits_allow(room, now), "no job begins in a pause, or beyond a limit");
  TROUPE_CHECK(!offer.withdraws, "a withdrawal is no job");
  TROUPE_CHECK(!room.is_early || !offer.is_last_attempt(), "a last attempt is never prefetched");
  limits_.note_start(now);
  overdue_at_ = now + overdue_time;
  was_job_last_ = true;
}

bool Dispatcher::may_have_next(const Room& room, base::TimePoint now) const {
  return limits_allow(room, now) &&
         (choose(*this, room, now) != nullptr || choose_key(nullptr, room, now));
}

bool Dispatcher::has_rules_for_sites() const {
  const auto has_retry = [](const auto& entry) {
    return entry.first.is_retry && !entry.second.is_empty();
  };
  return blame_ != nullptr && blame_->sites() > 0 &&
         (!blame_->quarantine().is_empty() || busy_keys_.has_free() ||
          std::ranges::any_of(deferred_, has_retry));
}

bool Dispatcher::tells_sites_apart(const Room& room, base::TimePoint now) const {
  return limits_allow(room, now) && has_rules_for_sites();
}

/// Asks have deadlines, so a backlog of jobs must not starve them. Nor may they starve the jobs.
bool Dispatcher::is_turn_of_jobs(std::optional<int> priority_of_message) const {
  const OfferQueue* const queue = choose(*this, {}, {});
  const std::optional<BusyKeys::Key> key = choose_key(queue, {}, {});
  if (queue == nullptr && !key) {
    return false;
  }
  const int priority = key ? busy_keys_.first_priority(*key) : queue->first_priority();
  if (priority_of_message && *priority_of_message != priority) {
    return *priority_of_message < priority;
  }
  return !was_job_last_;
}

// Alarms.

std::optional<base::TimePoint> Dispatcher::take_alarm() {
  // A quarantine also ends while no job waits.
  if (is_empty() && (blame_ == nullptr || !blame_->quarantine().awaits_evidence())) {
    return std::nullopt;
  }
  base::TimePoint time = is_empty() ? base::time_never : overdue_at_;
  // Also a start that is due by now: it may not have been when next() looked at the clock.
  if (limits_.next_start() > rang_at_) {
    time = std::min(time, limits_.next_start());
  }
  if (!early_.is_empty()) {
    time = std::min(time, early_watched_since_ + early_time);
  }
  if (has_rules_for_sites() || !held_.empty()) {
    time = std::min(time, polled_at_ + sites_poll_interval);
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
  if (now >= polled_at_ + sites_poll_interval && (has_rules_for_sites() || !held_.empty())) {
    polled_at_ = now;
    blame_->poll(now);
    explain_holds(alarm, now);
  }
  if (now >= overdue_at_) {
    overdue_at_ = now + overdue_time;
    // Jobs behind a long one of their key lack no worker.
    alarm.is_overdue = size() > busy_keys_.size() && !is_paused() && limits_.next_start() <= now;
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

std::string Dispatcher::lack_text(const JobOffer& offer) {
  return "no connected worker has a function for " +
         (offer.message.empty() ? message_name(offer.job.type_id) : offer.message);
}

/// An offer has no answer while it waits, so its sender would not know why. Nor could it offer
/// other jobs in the place of those that are held.
void Dispatcher::explain_holds(Alarm& alarm, base::TimePoint now) {
  const bool repeats = now >= explains_anew_at_;  // a busy sender may have refused the last one
  if (repeats) {
    explains_anew_at_ = now + overdue_time;
  }
  held_.clear();
  std::map<OfferClass, JobHold> holds;
  const auto explain = [&](const OfferQueue& offers) {
    offers.visit([&](JobOffer& offer, base::TimePoint since) {
      const auto [known, is_first] = holds.try_emplace(class_of(offer));
      if (is_first && !is_paused()) {
        known->second = blame_->hold_of(offer, since, now);
      }
      // Of the first attempts, only the next probe is held. The others wait for their turn, and an
      // operator's retry must not send them all to a bad site.
      const JobHold hold = is_first || offer.attempt > 1 ? known->second : JobHold::none;
      if ((hold != offer.told_hold || (repeats && hold != JobHold::none)) &&
          alarm.explanations.size() < explanations_max) {
        offer.told_hold = hold;
        alarm.explanations.emplace_back(offer.sender,
                                        RunStep{.verb = RunStep::Verb::explain,
                                                .job = offer.job.key.serial(),
                                                .report = {.why = std::string{hold_text(hold)}},
                                                .hold = hold});
      }
      if (offer.told_hold != JobHold::none) {
        ++held_[offer.told_hold];
      }
    });
    return false;
  };
  for (const auto& [offer_class, deferred] : deferred_) {
    explain(deferred);
  }
  (void)busy_keys_.first_free(explain);
  explain(offers_);
}

std::string Dispatcher::held_text() const {
  std::string text;
  for (const auto& [hold, count] : held_) {
    text += fmt::format("{}{} {} {}", text.empty() ? "" : "; ", count,
                        count == 1 ? "job is" : "jobs are", hold_text(hold));
  }
  if (!text.empty() && !blame_->quarantine().text().empty()) {
    text += "; in quarantine: " + blame_->quarantine().text();
  }
  return is_empty() ? "" : text;
}

std::string Dispatcher::obstacle(const Room& room, base::TimePoint now) const {
  for (const auto& [offer_class, deferred] : deferred_) {
    if (!deferred.is_empty() && !has_handler_for(room, offer_class.type)) {
      return lack_text(deferred.first());
    }
  }
  if (is_empty() || is_paused() || limits_allow(room, now)) {
    return held_text();
  }
  return limits_.next_start() > now
             ? fmt::format("jobs_per_second is {}", limits_.values().per_second)
             : fmt::format("running_jobs_max is {}", limits_.values().running_max);
}

}  // namespace troupe::actors
