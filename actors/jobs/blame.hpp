#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "actors/jobs/quarantine.hpp"
#include "actors/jobs/site.hpp"

namespace troupe::actors {

/// Decides which sites of a pool may begin a job, by the rules of docs/bad-jobs.md. The first
/// of three rules that objects is the job's JobHold. They hold single jobs, and empty no site.
///
/// 1. Deployment: a job that a stop has interrupted waits for a site that has started since.
/// 2. Suspicion: a job that may have ended its process does not run beside another such job.
/// 3. Standing: a site on which jobs fail gets only probes; see Quarantine.
///
/// Example: n1 crashes twice while it runs the jobs A and B. Both have 2 points, so rule 2 gives
/// them different sites, and the next crash hits only the guilty one. If n2 is drained while it
/// runs B, rule 1 keeps B from n3, which stops next. B begins on the restarted n2.
///
/// Not thread-safe. It admits everything at a site that it does not know.
class Blame {
 public:
  /// Most lost workers are no fault of their jobs. So weak suspects may share a site after this.
  static constexpr base::Duration suspect_wait = std::chrono::minutes{5};
  /// The longest wait for a restarted site. None may come, as when a cluster shrinks.
  static constexpr base::Duration replacement_wait = std::chrono::minutes{2};
  static constexpr std::uint8_t weak_suspicion = 2;
  static constexpr std::uint8_t strong_suspicion = 3;

  /// 0, weak_suspicion or strong_suspicion. Each lost worker is a point, and so is a last attempt.
  [[nodiscard]] static std::uint8_t suspicion_of(const JobOffer& offer);

  /// `clock` outlives it.
  explicit Blame(const base::Clock& clock) : clock_(clock) {}

  /// See SpawnOptions::blame.
  void set_enabled(bool is_enabled);
  void set_listener(Quarantine::Listener listener);
  /// Does nothing for a site that it knows.
  void add_site(const std::string& site, Site::Traits traits);
  void remove_site(const std::string& site);
  /// Call it when the offer enters the queue.
  void note_offer(JobOffer& offer);
  /// The site gets this job. The caller holds the result, which may be null, until the run ends.
  [[nodiscard]] std::shared_ptr<const SiteRun> note_start(std::string_view site, JobOffer& offer,
                                                          base::TimePoint now);
  void note_end(const std::string& site, const SiteRun& run, RunReport::State state);
  /// See Quarantine::poll(). Does nothing if the last call was a moment ago.
  void poll(base::TimePoint now);

  /// Whether the site may begin this job, which has waited `since` then, and no better site would.
  [[nodiscard]] bool admits(std::string_view site, const JobOffer& offer, base::TimePoint since,
                            base::TimePoint now) const;
  /// Whether the site should take this job only if it has no other one.
  [[nodiscard]] bool is_last_choice(std::string_view site, const JobOffer& offer) const;
  /// The rule that keeps the job from the free workers, or from all. None if it only lacks a
  /// worker.
  [[nodiscard]] JobHold hold_of(const JobOffer& offer, base::TimePoint since,
                                base::TimePoint now) const;
  [[nodiscard]] const Quarantine& quarantine() const { return quarantine_; }
  [[nodiscard]] std::size_t sites() const { return sites_.size(); }

 private:
  using NamedSite = Sites::value_type;

  [[nodiscard]] JobHold hold_at(const NamedSite& site, const JobOffer& offer, base::TimePoint since,
                                base::TimePoint now) const;
  [[nodiscard]] bool awaits_replacement(const Site& site, const JobOffer& offer) const;

  const base::Clock& clock_;
  bool is_enabled_ = true;
  Sites sites_;
  Quarantine quarantine_{sites_};
  base::TimePoint next_poll_{};
};

}  // namespace troupe::actors
