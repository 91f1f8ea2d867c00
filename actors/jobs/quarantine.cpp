#include "actors/jobs/quarantine.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace troupe::actors {

namespace {

constexpr std::size_t named_sites_max = 8;
constexpr std::size_t accused_sites_max = 1'024;
/// So long the sites need to find a pool's actor that has moved.
constexpr base::Duration sites_arrival_time = std::chrono::seconds{2};

/// A run that lasts so long has passed the point at which the others failed.
base::Duration proof_time_after(base::Duration longest_failure) {
  return std::chrono::seconds{1} + 4 * longest_failure;
}

}  // namespace

Quarantine::~Quarantine() {
  if (listener_ && !text_.empty()) {
    listener_({});
  }
}

// What has happened.

void Quarantine::note_added(const std::string& site, base::TimePoint now) {
  if (accused_.erase(site) > 0) {
    note_earlier_failure(site, now);
  }
  update_text();
}

void Quarantine::note_removed(const std::string& site) {
  // It may only be on its way to another node.
  if (standing_of(site) >= Standing::struck) {
    note_earlier_failure(site, {});
  }
  strikes_.erase(site);
  tried_.erase(site);
  update_text();
}

void Quarantine::note_earlier_failure(const std::string& site, base::TimePoint now) {
  if (const auto known = sites_.find(site); known == sites_.end()) {
    if (accused_.size() >= accused_sites_max) {
      accused_.clear();  // most have ended for good
    }
    accused_.insert(site);
  } else if (!tried_.contains(site) && standing_of(site) < Standing::struck) {
    strike(site, {now}, now).awaits_others_until = known->second.known_since() + sites_arrival_time;
  }
}

void Quarantine::note_start(std::string_view site, std::uint32_t type, base::TimePoint now) {
  if (!tried_.contains(site)) {
    tried_.emplace(site);
  }
  const auto at = strikes_.find(site);
  if (at == strikes_.end()) {
    return;
  }
  Strikes& own = at->second;
  own.takes_last_retry = false;
  // The next probe does not wait for the end of this one, which may hang.
  if (own.count >= strikes_max && has_better(site, type)) {
    own.probed_at = now;
    own.probe_pause = std::clamp(2 * own.probe_pause, probe_pause_min, probe_pause_bound_);
  }
}

void Quarantine::note_end(const std::string& site, const SiteRun& run, RunReport::State state,
                          base::TimePoint now) {
  if (state == RunReport::State::replied) {
    // A run that began before the failures may have passed the broken step while it still worked.
    if (const auto at = strikes_.find(site);
        at != strikes_.end() && run.began >= at->second.first_began) {
      acquit(site);
    }
    compare_with(site, run);
  } else if ((state == RunReport::State::failed || state == RunReport::State::timed_out) &&
             sites_.contains(site)) {
    strike(site, run, now);
  }
}

Quarantine::Strikes& Quarantine::strike(const std::string& site, const SiteRun& run,
                                        base::TimePoint now) {
  const Strikes doubt{run.began, now - run.began};
  Strikes& own = strikes_.try_emplace(site, doubt).first->second;
  own.longest = std::max(own.longest, doubt.longest);
  // A full disk or a missing library hits all processes of a machine.
  if (const std::string_view host = host_of_site(site); own.count == 0 && !host.empty()) {
    for (auto at = sites_.lower_bound(host); at != sites_.end() && at->first.starts_with(host);
         ++at) {
      strikes_.try_emplace(at->first, doubt);
    }
  }
  // One job that fails again and again puts no site into quarantine.
  if (own.count == 0 || (own.count < strikes_max && !run.has_failed_here)) {
    ++own.count;
  }
  // If the other site has failed since, the jobs have changed.
  const bool is_news =
      !own.is_blamed && !own.outdone_by.empty() && standing_of(own.outdone_by) < Standing::struck;
  own.is_blamed |= is_news;
  // Not with each failure, because a pool whose jobs all fail would visit all its sites each time.
  if (const base::TimePoint until = now + own.probe_pause + shown_time;
      own.count >= strikes_max && (is_news || until >= own.shown_until + probe_pause_min)) {
    own.shown_until = until;
    update_text();
  }
  return own;
}

void Quarantine::acquit(const std::string& site) {
  // The others may have failed for the same cause, such as a database that was down. If only last
  // attempts are left, they could never show that it is over.
  if (standing_of(site) == Standing::failing && strikes_.size() == sites_.size()) {
    for (auto& [name, other] : strikes_) {
      other.probe_pause = {};
      other.takes_last_retry = true;
    }
  }
  strikes_.erase(site);
  if (const std::string_view host = host_of_site(site); !host.empty()) {
    std::erase_if(strikes_, [host](const auto& other) {
      return other.second.count == 0 && other.first.starts_with(host);
    });
  }
  update_text();
}

void Quarantine::compare_with(const std::string& site, const SiteRun& success) {
  for (auto& [name, other] : strikes_) {
    if (name == site || other.count == 0 || other.is_blamed) {
      continue;
    }
    other.outdone_by = site;
    if (name == success.failed_at) {
      other.is_blamed = true;
      update_text();
    }
  }
}

void Quarantine::poll(base::TimePoint now) {
  base::TimePoint oldest = now;
  for (const auto& [name, site] : sites_) {
    oldest = std::min(oldest, site.oldest_run());
    if (const auto at = strikes_.find(name);
        at != strikes_.end() &&
        site.oldest_run(at->second.first_began) <= now - proof_time_after(at->second.longest)) {
      acquit(name);
    }
  }
  probe_pause_bound_ = std::max(probe_pause_max, now - oldest);
}

void Quarantine::clear() {
  strikes_.clear();
  accused_.clear();
  update_text();
}

void Quarantine::update_text() {
  std::string text;
  BadSites bad;
  std::size_t count = 0;
  for (const auto& [name, strikes] : strikes_) {
    if (strikes.count < strikes_max) {
      continue;
    }
    if (strikes.is_blamed) {
      base::TimePoint& until = bad[std::string{name_of_site(name)}];
      until = std::max(until, strikes.shown_until);
    }
    if (++count <= named_sites_max) {
      text.append(count == 1 ? "" : ", ").append(name_of_site(name));
    }
  }
  if (count == sites_.size()) {
    text.clear();
    bad.clear();
  } else if (count > named_sites_max) {
    text += " and " + std::to_string(count - named_sites_max) + " more";
  }
  text_ = std::move(text);
  if (bad != told_) {
    told_ = std::move(bad);
    if (listener_) {
      listener_(told_);
    }
  }
}

// Which site may begin a job.

Quarantine::Standing Quarantine::standing_of(std::string_view site) const {
  const auto at = strikes_.find(site);
  if (at == strikes_.end()) {
    return Standing::clean;
  }
  if (at->second.count == 0) {
    return Standing::doubted;
  }
  return at->second.count < strikes_max ? Standing::struck : Standing::failing;
}

bool Quarantine::has_better(std::string_view site, std::uint32_t type) const {
  const Standing own = standing_of(site);
  return std::ranges::any_of(sites_, [&](const auto& other) {
    return standing_of(other.first) < own && other.second.serves(type);
  });
}

bool Quarantine::is_between_probes(std::string_view site, std::uint32_t type,
                                   base::TimePoint now) const {
  const auto at = strikes_.find(site);
  return at != strikes_.end() &&
         now < at->second.probed_at + std::min(at->second.probe_pause, probe_pause_bound_) &&
         has_better(site, type);
}

bool Quarantine::admits(std::string_view site, const JobOffer& offer, base::TimePoint now) const {
  const auto at = strikes_.find(site);
  if (at == strikes_.end()) {
    return true;
  }
  // A job's only attempt may be a probe, or a pool of such jobs would never get the site back.
  if (offer.attempt > 1 && offer.is_last_attempt() && !at->second.takes_last_retry) {
    return now >= at->second.awaits_others_until && !has_better(site, offer.job.type_id);
  }
  return !is_between_probes(site, offer.job.type_id, now);
}

bool Quarantine::awaits_evidence() const {
  return std::ranges::any_of(strikes_, [this](const auto& each) {
    return sites_.at(each.first).oldest_run(each.second.first_began) != base::time_never;
  });
}

}  // namespace troupe::actors
