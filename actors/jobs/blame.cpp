#include "actors/jobs/blame.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "actors/durable/failed_attempts.hpp"

namespace troupe::actors {

namespace {

/// Quarantine visits all sites to weigh its evidence, which would be too slow for each job.
constexpr base::Duration evidence_interval = std::chrono::milliseconds{100};
static_assert(Blame::suspect_wait < job_hold_max);

bool has_failed_at(const JobOffer& offer, std::string_view site) {
  return std::ranges::find(offer.failed_at, site) != offer.failed_at.end();
}

bool has_failed_on_host_of(const JobOffer& offer, std::string_view site) {
  const std::string_view host = host_of_site(site);
  return !host.empty() && std::ranges::any_of(offer.failed_at, [host](const std::string& other) {
    return other.starts_with(host);
  });
}

}  // namespace

std::uint8_t Blame::suspicion_of(const JobOffer& offer) {
  const std::uint64_t points = std::uint64_t{offer.losses} + (offer.is_last_attempt() ? 1 : 0);
  if (points < weak_suspicion) {
    return 0;
  }
  return points == weak_suspicion ? weak_suspicion : strong_suspicion;
}

// What has happened.

void Blame::set_enabled(bool is_enabled) {
  if (std::exchange(is_enabled_, is_enabled) != is_enabled) {
    quarantine_.clear();
  }
}

void Blame::set_listener(Quarantine::Listener listener) {
  quarantine_.set_listener(std::move(listener));
}

void Blame::add_site(const std::string& site, Site::Traits traits) {
  if (!sites_.contains(site)) {
    sites_.emplace(site, Site{std::move(traits), clock_.now()});
    quarantine_.note_added(site, clock_.now());
  }
}

void Blame::remove_site(const std::string& site) {
  if (sites_.erase(site) > 0) {
    quarantine_.note_removed(site);
  }
}

void Blame::note_offer(JobOffer& offer) {
  if (offer.interrupted) {  // the sender's calendar may be ahead, which must not lengthen the wait
    offer.interrupted->ended = std::min(offer.interrupted->ended, clock_.wall_now());
  }
  if (is_enabled_ && !offer.failed_at.empty()) {
    quarantine_.note_earlier_failure(offer.failed_at.back(), clock_.now());
  }
}

std::shared_ptr<const SiteRun> Blame::note_start(std::string_view site, JobOffer& offer,
                                                 base::TimePoint now) {
  const auto at = sites_.find(site);
  if (!is_enabled_ || at == sites_.end()) {
    offer.forgives_losses |= !is_enabled_;  // a crew must not reset the flag that its pool has set
    return nullptr;
  }
  offer.forgives_losses = at->second.traits().has_own_processes;
  quarantine_.note_start(site, offer.job.type_id, now);
  return at->second.begin(
      {.began = now,
       .suspicion = offer.forgives_losses ? std::uint8_t{0} : suspicion_of(offer),
       .has_failed_here = has_failed_at(offer, site),
       .is_trial =
           quarantine_.standing_of(site) != Quarantine::Standing::clean || !offer.failed_at.empty(),
       .failed_at = offer.failed_at.empty() ? std::string{} : offer.failed_at.back()});
}

void Blame::note_end(const std::string& site, const SiteRun& run, RunReport::State state) {
  if (is_enabled_) {
    quarantine_.note_end(site, run, state, clock_.now());
  }
}

void Blame::poll(base::TimePoint now) {
  if (!quarantine_.is_empty() && now >= next_poll_) {
    next_poll_ = now + evidence_interval;
    quarantine_.poll(now);
  }
}

// Which site may begin a job.

/// Only a site that has started since the stop has surely had its turn in the deployment. One that
/// is merely young may have come back from a crash.
bool Blame::awaits_replacement(const Site& site, const JobOffer& offer) const {
  if (!offer.interrupted) {
    return false;
  }
  const InterruptedRun& run = *offer.interrupted;
  if (site.traits().started >= run.ended || clock_.wall_now() - replacement_wait >= run.ended) {
    return false;
  }
  // Some deployments start the new sites before they stop the old ones. So the job does not wait if
  // all sites are young. That is only a guess, so a job that has lost two attempts still waits.
  const base::WallTime recently = std::max(run.began, run.ended - replacement_wait);
  const auto is_old = [&](const NamedSite& other) {
    return other.second.traits().started <= recently && other.second.serves(offer.job.type_id);
  };
  return offer.attempt > 2 || std::ranges::any_of(sites_, is_old);
}

JobHold Blame::hold_at(const NamedSite& site, const JobOffer& offer, base::TimePoint since,
                       base::TimePoint now) const {
  if (!is_enabled_ || offer.is_released) {
    return JobHold::none;
  }
  if (awaits_replacement(site.second, offer)) {
    return JobHold::deployment;
  }
  if (const std::uint8_t own = suspicion_of(offer); own > 0) {
    const std::uint8_t other = site.second.suspicion();
    // The wait counts from when the site has joined, because no suspect could run there earlier.
    const bool may_share = std::max(own, other) == weak_suspicion &&
                           now >= std::max(since, site.second.known_since()) + suspect_wait;
    if (other > 0 && !may_share) {
      return JobHold::suspect;
    }
  }
  return quarantine_.admits(site.first, offer, now) ? JobHold::none : JobHold::failing_site;
}

bool Blame::admits(std::string_view site, const JobOffer& offer, base::TimePoint since,
                   base::TimePoint now) const {
  if (!is_enabled_ || (offer.attempt <= 1 && quarantine_.is_empty())) {
    return true;
  }
  const auto at = sites_.find(site);
  if (at == sites_.end()) {
    return true;
  }
  if (hold_at(*at, offer, since, now) != JobHold::none) {
    return false;
  }
  // Lower is better.
  const auto rank_of = [&](std::string_view name) {
    return std::tuple{quarantine_.standing_of(name), has_failed_on_host_of(offer, name),
                      has_failed_at(offer, name)};
  };
  const auto own = rank_of(site);
  // A retry skips a site only if a better one can begin it at once. So no worker idles for that.
  return offer.attempt <= 1 || own == decltype(own){} ||
         std::ranges::none_of(sites_, [&](const NamedSite& other) {
           return rank_of(other.first) < own && other.second.has_room() &&
                  other.second.serves(offer.job.type_id) &&
                  hold_at(other, offer, since, now) == JobHold::none;
         });
}

bool Blame::is_last_choice(std::string_view site, const JobOffer& offer) const {
  const auto at = sites_.find(site);
  if (at == sites_.end() || offer.attempt <= 1 || offer.is_released) {
    return false;
  }
  // A failing site should rather get a first attempt as its probe, which has the least to lose.
  return (suspicion_of(offer) > 0 && at->second.suspicion() > 0) ||
         (!quarantine_.text().empty() &&
          quarantine_.standing_of(site) == Quarantine::Standing::failing);
}

JobHold Blame::hold_of(const JobOffer& offer, base::TimePoint since, base::TimePoint now) const {
  JobHold hold_at_free = JobHold::none;
  JobHold hold_at_busy = JobHold::none;
  bool is_admitted_anywhere = false;
  for (const NamedSite& site : sites_) {
    if (!site.second.serves(offer.job.type_id)) {
      continue;
    }
    const JobHold hold = hold_at(site, offer, since, now);
    const bool has_room = site.second.has_room();
    if (hold == JobHold::none && has_room) {
      return JobHold::none;
    }
    is_admitted_anywhere = is_admitted_anywhere || hold == JobHold::none;
    JobHold& highest = has_room ? hold_at_free : hold_at_busy;
    highest = std::max(highest, hold);
  }
  return hold_at_free != JobHold::none || is_admitted_anywhere ? hold_at_free : hold_at_busy;
}

}  // namespace troupe::actors
