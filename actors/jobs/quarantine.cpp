#include "actors/jobs/quarantine.hpp"

#include <algorithm>
#include <utility>

#include "actors/durable/setbacks.hpp"
#include "base/backoff.hpp"

namespace troupe::actors {

namespace {

constexpr int failing_grade = 2;
constexpr std::size_t named_sites_max = 8;
static_assert(Quarantine::last_attempt_wait < failed_job_hold_max);

bool has_failed_at(const std::vector<std::string>& failed_at, std::string_view site) {
  return std::ranges::find(failed_at, site) != failed_at.end();
}

}  // namespace

int Quarantine::Site::grade(base::TimePoint now) const {
  if (is_quarantined) {
    return failing_grade;
  }
  if (failures == 0 || now < trusted_until) {
    return 0;
  }
  return failures < failures_min ? 1 : failing_grade;
}

bool Quarantine::Site::handles(std::uint32_t type) const {
  return types.empty() || std::ranges::find(types, type) != types.end();
}

Quarantine::~Quarantine() {
  if (listener_ && !text_.empty()) {
    listener_({});
  }
}

// What has happened.

void Quarantine::add_site(const std::string& site, std::vector<std::uint32_t> types) {
  sites_[site].types = std::move(types);
}

void Quarantine::remove_site(const std::string& site, base::TimePoint now) {
  sites_.erase(site);
  quarantined_.erase(site);
  update_text(now);
}

void Quarantine::note_start(std::string_view site, const JobOffer& offer, base::TimePoint now) {
  if (quarantined_.empty() && offer.failed_at.empty()) {
    return;
  }
  const auto at = sites_.find(site);
  if (at == sites_.end()) {
    return;
  }
  // The next probe does not wait for the end of this one, which may hang.
  if (Site& own = at->second;
      (own.is_quarantined || !offer.failed_at.empty()) && has_better(own, offer.job.type_id, now)) {
    own.probe_at = now + base::Backoff{probe_pause_min, probe_pause_max}.exact_delay(++own.probes);
  }
}

void Quarantine::note_end(const std::string& site, const std::vector<std::string>& failed_at,
                          RunReport::State state, base::TimePoint now) {
  const auto at = sites_.find(site);
  if (at == sites_.end()) {
    return;
  }
  Site& own = at->second;
  if (state == RunReport::State::replied) {
    note_success(site, own, failed_at, now);
  } else if (state == RunReport::State::failed || state == RunReport::State::timed_out) {
    // One job that fails again and again says nothing about the site.
    own.failures += has_failed_at(failed_at, site) ? 0 : 1;
    own.failed_at = now;
    own.probe_at = std::max(own.probe_at, now + probe_pause_min);
  }
  update_text(now);
}

void Quarantine::note_success(const std::string& site, Site& own,
                              const std::vector<std::string>& failed_at, base::TimePoint now) {
  if (std::exchange(own.failures, 0) >= failures_min) {
    own.recovered_at = now;
  }
  own.trusted_until = now + success_time;
  own.probes = 0;
  if (std::exchange(own.is_quarantined, false)) {
    quarantined_.erase(site);
  }
  for (const std::string& name : failed_at) {
    const auto other = sites_.find(name);
    // After an outage of something that all sites need, the others have only had no turn yet.
    if (other != sites_.end() && other->second.failures >= failures_min &&
        other->second.failed_at > own.recovered_at) {
      other->second.is_quarantined = true;
      quarantined_.insert(name);
    }
  }
}

void Quarantine::update_text(base::TimePoint now) {
  std::string text;
  const auto is_good = [now](const auto& site) { return site.second.grade(now) < failing_grade; };
  if (!quarantined_.empty() && std::ranges::any_of(sites_, is_good)) {
    auto site = quarantined_.begin();
    for (std::size_t named = 0; site != quarantined_.end() && named < named_sites_max; ++named) {
      text.append(named == 0 ? "" : ", ").append(name_of_site(*site++));
    }
    if (site != quarantined_.end()) {
      text += " and " + std::to_string(quarantined_.size() - named_sites_max) + " more";
    }
  }
  if (text != text_) {
    text_ = std::move(text);
    if (listener_) {
      listener_(text_);
    }
  }
}

// Who may begin what.

const Quarantine::Site* Quarantine::find(std::string_view site) const {
  const auto at = sites_.find(site);
  return at == sites_.end() ? nullptr : &at->second;
}

bool Quarantine::has_better(const Site& own, std::uint32_t type, base::TimePoint now) const {
  const int grade = own.grade(now);
  return grade > 0 && std::ranges::any_of(sites_, [&](const auto& other) {
           return other.second.grade(now) < grade && other.second.handles(type);
         });
}

bool Quarantine::has_untried(const Site& own, const JobOffer& offer, base::TimePoint now) const {
  return std::ranges::any_of(sites_, [&](const auto& entry) {
    const auto& [name, other] = entry;
    return !other.is_quarantined && other.grade(now) <= own.grade(now) &&
           other.handles(offer.job.type_id) && !has_failed_at(offer.failed_at, name);
  });
}

bool Quarantine::is_between_probes(std::string_view site, std::uint32_t type,
                                   base::TimePoint now) const {
  const Site* const own = quarantined_.empty() ? nullptr : find(site);
  return own != nullptr && own->is_quarantined && now < own->probe_at &&
         has_better(*own, type, now);
}

bool Quarantine::admits(std::string_view site, const JobOffer& offer, base::TimePoint since,
                        base::TimePoint now) const {
  const bool is_retry = !offer.failed_at.empty();
  const Site* const own = is_retry || !quarantined_.empty() ? find(site) : nullptr;
  if (own == nullptr || (!is_retry && !own->is_quarantined)) {
    return true;
  }
  const bool is_last = offer.is_last_attempt();
  const bool is_worse = has_better(*own, offer.job.type_id, now);
  if (is_worse && own->is_quarantined && is_last) {
    // Without such probes, a pool whose jobs have one attempt would never get the site back.
    return !is_retry && now >= own->probe_at + last_attempt_wait;
  }
  if (is_worse && now < own->probe_at) {
    return false;
  }
  const bool has_failed_here = has_failed_at(offer.failed_at, site);
  const bool has_other =
      is_worse ? has_failed_here || is_last : has_failed_here && has_untried(*own, offer, now);
  // The wait has an end, or jobs that run for ever at the other sites would stop this one.
  const base::Duration wait =
      is_last ? std::clamp(own->failures * retry_wait, retry_wait, last_attempt_wait) : retry_wait;
  return !has_other || now >= since + wait;
}

}  // namespace troupe::actors
