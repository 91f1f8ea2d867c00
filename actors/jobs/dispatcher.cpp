#include "actors/jobs/dispatcher.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <type_traits>
#include <utility>

#include "actors/message/readable_types.hpp"
#include "actors/state/job_messages.hpp"
#include "actors/state/large_body.hpp"
#include "base/check.hpp"

namespace troupe::actors {

namespace {

/// The waits of Quarantine and LoneJobs end without an event.
constexpr base::Duration sites_look_interval = std::chrono::seconds{1};

bool has_handler_for(const Dispatcher::Room& room, std::uint32_t type) {
  return !room.takes || room.takes(type);
}

/// Whether a job that runs alone still waits for a site without jobs.
bool is_patient(const JobOffer& offer, base::TimePoint since, base::TimePoint now) {
  return now < base::later(since, LoneJobs::patience_of(offer));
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
  if (content.losses > 0) {
    return deferred_for(content);
  }
  if (!content.early_run) {
    return offers_;
  }
  early_watched_since_ = std::min(early_watched_since_, now);
  return early_;
}

Dispatcher::OfferClass Dispatcher::class_of(const JobOffer& offer) {
  return {offer.job.type_id, LoneJobs::degree_of(offer), !offer.failed_at.empty(),
          offer.is_last_attempt()};
}

OfferQueue& Dispatcher::deferred_for(const JobOffer& offer) {
  OfferQueue& offers = deferred_[class_of(offer)].offers;
  offers.set_budget(budget_);
  return offers;
}

void Dispatcher::remove_site(const std::string& site, base::TimePoint now) {
  quarantine_.remove_site(site, now);
  lone_jobs_.release(site);
}

void Dispatcher::set_budget(base::TransitBudget& budget) {
  budget_ = &budget;
  offers_.set_budget(budget_);
  busy_keys_.set_budget(budget_);
}

void Dispatcher::push(Envelope offer, base::TimePoint now) {
  if (const auto& content = offer->as<JobOffer>(); content.withdraws) {
    offers_.withdraw(content.job.key);
    busy_keys_.withdraw(content.job.key);
    for (auto& [offer_class, deferred] : deferred_) {
      deferred.offers.withdraw(content.job.key);
    }
    refuse_offer(offer, base::Outcome::cancelled, "the offers are withdrawn");
    return;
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
    deferred.offers.refuse_all(why);
  }
}

std::size_t Dispatcher::size() const {
  std::size_t count = offers_.size() + early_.size() + busy_keys_.size();
  for (const auto& [offer_class, deferred] : deferred_) {
    count += deferred.offers.size();
  }
  return count;
}

// Choosing.

bool Dispatcher::limits_allow(const Room& room, base::TimePoint now) const {
  return !is_paused() && limits_.has_room(room.running) && limits_.next_start() <= now;
}

/// The queue whose first offer is looked at next, or null. A higher priority always goes first
/// (G20).
template <class Self>
auto Dispatcher::choose(Self& self, const Room& room, base::TimePoint now) {
  using Queue = std::remove_reference_t<decltype((self.offers_))>;
  const auto is_open = [&](const OfferQueue& offers) {
    return !offers.is_empty() &&
           (self.quarantine_.is_empty() ||
            !self.quarantine_.is_between_probes(room.site, offers.first().job.type_id, now));
  };
  Queue* best = is_open(self.offers_) ? &self.offers_ : nullptr;
  if (room.is_early) {
    return Choice<Queue>{best};
  }
  Queue* lone = nullptr;
  std::optional<int> waiting_lone;  // the highest priority
  for (auto& [offer_class, deferred] : self.deferred_) {
    Queue& offers = deferred.offers;
    if (offers.is_empty() || !has_handler_for(room, offer_class.type) ||
        !self.quarantine_.admits(room.site, offers.first(), offers.first_since(), now)) {
      continue;
    }
    const int priority = offers.first_priority();
    if (offer_class.lone_degree == 0) {
      // They take turns with the others, or a worker that has all handlers would serve only one
      // queue.
      if (best == nullptr || priority > best->first_priority() ||
          (priority == best->first_priority() && !self.was_deferred_last_)) {
        best = &offers;
      }
    } else if (!room.site.empty() && room.has_jobs() &&
               is_patient(offers.first(), std::max(offers.first_since(), deferred.seen_at), now)) {
      waiting_lone = std::max(waiting_lone.value_or(priority), priority);
    } else if (lone == nullptr || priority >= lone->first_priority()) {
      lone = &offers;
    }
  }
  // An early offer came before those of its priority that still wait.
  auto& early = self.early_;
  if (is_open(early) && has_handler_for(room, early.first().job.type_id) &&
      (best == nullptr || early.first_priority() >= best->first_priority())) {
    best = &early;
  }
  // The site may have been cleared for it.
  if (lone != nullptr && (best == nullptr || lone->first_priority() >= best->first_priority())) {
    return Choice<Queue>{lone};
  }
  return Choice<Queue>{
      best, waiting_lone && (best == nullptr || *waiting_lone >= best->first_priority())};
}

bool Dispatcher::is_held(const Room& room, base::TimePoint now) const {
  return lone_jobs_.has_holds() && lone_jobs_.is_held(room.site, now) && room.has_jobs();
}

bool Dispatcher::is_unseen(const OfferClass& offer_class, const DeferredOffers& deferred,
                           const Room& room) {
  return offer_class.lone_degree > 0 && deferred.seen_at == base::time_never &&
         !deferred.offers.is_empty() && !room.site.empty() &&
         has_handler_for(room, offer_class.type);
}

/// The patience of a job that runs alone begins only now. Its workers may have been away for long.
void Dispatcher::look_from(const Room& room, base::TimePoint now) {
  std::erase_if(deferred_, [](const auto& entry) { return entry.second.offers.is_empty(); });
  bool has_lone_job = false;
  for (auto& [offer_class, deferred] : deferred_) {
    has_lone_job = has_lone_job || offer_class.lone_degree > 0;
    if (is_unseen(offer_class, deferred, room)) {
      deferred.seen_at = now;
    }
  }
  if (!has_lone_job) {
    lone_jobs_.end_clearing();
  }
  if (lone_jobs_.has_holds() && !room.site.empty() && !lone_jobs_.is_being_cleared(room.site) &&
      !is_held(room, now)) {
    lone_jobs_.release(room.site);
  }
}

/// Its sender counts an early job as begun while it waits.
bool Dispatcher::may_be_early(const JobOffer& offer, const Room& room, base::TimePoint now) const {
  // Limits count the jobs that begin. Messages, and jobs that were passed over, keep their turns.
  const bool would_overtake = limits_.is_limited() || room.has_messages || !deferred_.empty();
  // Without a site, any worker may get it, also one at which it has failed.
  const bool suits_site = room.site.empty() ? offer.failed_at.empty() || quarantine_.sites() < 2
                                            : quarantine_.admits(room.site, offer, now, now);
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
  look_from(room, now);
  if (is_held(room, now)) {
    return {};
  }
  while (true) {
    const auto [queue, wants_clearing] = choose(*this, room, now);
    if (wants_clearing && lone_jobs_.try_to_clear(room.site, now)) {
      return {};
    }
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
  base::TimePoint since = queue.first_since();
  Envelope offer = queue.take_first();
  const auto& content = offer->as<JobOffer>();
  TROUPE_CHECK(&queue != &offers_ || (!content.early_run && content.losses == 0),
               "prefetched jobs and those that run alone have queues of their own");
  if (keys_.key_of && &queue != &early_ && hold_for_key(offer, room, now)) {
    return {};
  }
  const bool has_handler = has_handler_for(room, content.job.type_id);
  if (!has_handler || (&queue == &offers_ && !quarantine_.admits(room.site, content, now, now))) {
    if (!has_handler && room.on_lack) {
      room.on_lack(content);
    }
    deferred_for(content).push(std::move(offer), now);
    return {};
  }
  if (content.losses > 0) {
    since = std::max(since, deferred_.at(class_of(content)).seen_at);
  }
  note_start(content, room, since, now);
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
  // Only a retry has lost its place in the order. A first attempt passes no job of its key, and
  // none passes it while it waits for a better site.
  const bool keeps_order =
      content.failed_at.empty() && content.losses == 0 &&
      (busy_keys_.size_of(*key) > 0 ||
       (!busy_keys_.is_crowded() && !quarantine_.admits(room.site, content, now, now)));
  if (!is_busy && !keeps_order) {
    return false;
  }
  busy_keys_.push(*key, std::move(offer), now);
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
    return quarantine_.admits(room.site, offers.first(), offers.first_since(), now);
  });
  if (!key || other == nullptr) {
    return key;
  }
  // A higher priority always goes first (G20). Within one, the backlog of a few keys must not take
  // all workers or the whole rate, nor a site that was cleared for a job that runs alone.
  const int priority = busy_keys_.first_priority(*key);
  const bool has_turn = (!was_key_last_ || busy_keys_.is_crowded()) && other->first().losses == 0;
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
    note_start(offer->as<JobOffer>(), room, now, now);
  }
  return offer;
}

void Dispatcher::note_start(const JobOffer& offer, const Room& room, base::TimePoint waits_since,
                            base::TimePoint now) {
  TROUPE_CHECK(limits_allow(room, now), "no job begins in a pause, or beyond a limit");
  TROUPE_CHECK(!offer.withdraws, "a withdrawal is no job");
  TROUPE_CHECK(!room.is_early || !offer.is_last_attempt(), "a last attempt is never prefetched");
  limits_.note_start(now);
  overdue_at_ = now + overdue_time;
  was_job_last_ = true;
  quarantine_.note_start(room.site, offer, now);
  if (offer.losses == 0 || room.site.empty()) {
    return;
  }
  lone_jobs_.end_clearing();
  // Once their patience is over, the jobs of a dead node do not go on one after the other.
  if (!room.has_jobs() && is_patient(offer, waits_since, now)) {
    lone_jobs_.hold(room.site, now + LoneJobs::patience_of(offer));
  }
}

bool Dispatcher::may_have_next(const Room& room, base::TimePoint now) const {
  if (!limits_allow(room, now)) {
    return false;
  }
  const auto is_new = [&](const auto& entry) { return is_unseen(entry.first, entry.second, room); };
  const auto [queue, wants_clearing] = choose(*this, room, now);
  return std::ranges::any_of(deferred_, is_new) ||
         ((queue != nullptr || choose_key(queue, room, now)) && !is_held(room, now) &&
          !(wants_clearing && lone_jobs_.is_being_cleared(room.site)));
}

bool Dispatcher::has_rules_for_sites() const {
  return !quarantine_.is_empty() || lone_jobs_.has_holds() ||
         std::ranges::any_of(deferred_, [](const auto& entry) {
           const auto& [offer_class, deferred] = entry;
           return (offer_class.is_retry || offer_class.lone_degree > 0) &&
                  !deferred.offers.is_empty();
         });
}

bool Dispatcher::tells_sites_apart(const Room& room, base::TimePoint now) const {
  return limits_allow(room, now) && has_rules_for_sites();
}

/// Asks have deadlines, so a backlog of jobs must not starve them. Nor may they starve the jobs.
bool Dispatcher::is_turn_of_jobs(std::optional<int> priority_of_message) const {
  const OfferQueue* const queue = choose(*this, {}, {}).queue;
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
  if (quarantine_.sites() > 0 && has_rules_for_sites()) {
    time = std::min(time, rang_at_ + sites_look_interval);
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

std::string Dispatcher::lone_text() const {
  std::size_t count = 0;
  for (const auto& [offer_class, deferred] : deferred_) {
    count += offer_class.lone_degree > 0 ? deferred.offers.size() : 0;
  }
  return count == 0 ? ""
                    : fmt::format("jobs that wait to run alone after a lost worker: {}", count);
}

std::string Dispatcher::obstacle(const Room& room, base::TimePoint now) const {
  for (const auto& [offer_class, deferred] : deferred_) {
    if (!deferred.offers.is_empty() && !has_handler_for(room, offer_class.type)) {
      return lack_text(deferred.offers.first());
    }
  }
  if (is_empty() || is_paused() || limits_allow(room, now)) {
    return lone_text();
  }
  return limits_.next_start() > now
             ? fmt::format("jobs_per_second is {}", limits_.values().per_second)
             : fmt::format("running_jobs_max is {}", limits_.values().running_max);
}

}  // namespace troupe::actors
