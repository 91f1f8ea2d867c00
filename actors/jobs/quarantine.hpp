#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "actors/jobs/site.hpp"
#include "actors/state/job_messages.hpp"

namespace troupe::actors {

/// Keeps the jobs of one pool away from the sites at which they fail. A site that lacks a file or a
/// device fails fastest, and would otherwise get nearly every attempt.
///
/// Each different job that fails gives its site a strike. A later run clears them all, by
/// succeeding or by lasting far longer than the failures did. So the evidence comes within seconds,
/// however long jobs take. Sites are only compared with each other, so none is left out if all
/// fail.
///
/// Strikes may also come from bad inputs. So operators hear of a site only if jobs succeed
/// elsewhere: one that has failed there, or any between two of its failures.
///
/// Not thread-safe. `sites` outlive it.
class Quarantine {
 public:
  static constexpr std::uint32_t strikes_max = 3;
  static constexpr base::Duration probe_pause_min = std::chrono::seconds{1};
  /// Unless the pool has an older run. Each probe costs an attempt, and long jobs are few.
  static constexpr base::Duration probe_pause_max = std::chrono::seconds{30};
  /// An idle pool has no probe that could show a repair. So operators see a site only for so long
  /// after its next probe was due. It keeps its strikes, and one more failure shows it again.
  static constexpr base::Duration shown_time = std::chrono::minutes{3};

  /// From the best to the worst.
  enum class Standing : std::uint8_t {
    clean,
    doubted,  ///< another site of its host has failed a job
    struck,
    failing,  ///< it has `strikes_max`
  };
  /// The names of the sites that are to blame, and until when operators should see each.
  using BadSites = std::map<std::string, base::TimePoint>;
  /// Gets them whenever they change.
  using Listener = std::function<void(const BadSites& sites)>;

  explicit Quarantine(const Sites& sites) : sites_(sites) {}
  Quarantine(const Quarantine&) = delete;
  Quarantine& operator=(const Quarantine&) = delete;
  ~Quarantine();

  void set_listener(Listener listener) { listener_ = std::move(listener); }
  /// Each follows that change of the sites.
  void note_added(const std::string& site, base::TimePoint now);
  void note_removed(const std::string& site);
  /// A job that waits has last failed at this site, perhaps before the pool's actor moved here.
  void note_earlier_failure(const std::string& site, base::TimePoint now);
  void note_start(std::string_view site, std::uint32_t type, base::TimePoint now);
  /// Only a reply and a failed attempt say anything.
  void note_end(const std::string& site, const SiteRun& run, RunReport::State state,
                base::TimePoint now);
  /// Takes the evidence of the runs that still last.
  void poll(base::TimePoint now);
  void clear();

  [[nodiscard]] bool admits(std::string_view site, const JobOffer& offer,
                            base::TimePoint now) const;
  /// Whether it may begin no job of this type now.
  [[nodiscard]] bool is_between_probes(std::string_view site, std::uint32_t type,
                                       base::TimePoint now) const;
  [[nodiscard]] Standing standing_of(std::string_view site) const;
  /// Whether all sites are clean.
  [[nodiscard]] bool is_empty() const { return strikes_.empty(); }
  /// Whether a later poll() may clear a site.
  [[nodiscard]] bool awaits_evidence() const;
  /// For operators: names the sites that get only probes. Empty if there are none.
  [[nodiscard]] const std::string& text() const { return text_; }

 private:
  struct Strikes {
    base::TimePoint first_began{};  ///< of the runs that have failed
    base::Duration longest{};       ///< of those
    std::uint32_t count = 0;
    base::TimePoint probed_at{};
    base::Duration probe_pause{};
    bool takes_last_retry = false;  ///< as its next probe
    /// Until then, better sites may not have reached this dispatcher yet.
    base::TimePoint awaits_others_until = base::TimePoint::min();
    base::TimePoint shown_until{};
    std::string outdone_by{};  ///< the site of the last success since its first strike
    bool is_blamed = false;
  };

  [[nodiscard]] bool has_better(std::string_view site, std::uint32_t type) const;
  Strikes& strike(const std::string& site, const SiteRun& run, base::TimePoint now);
  void acquit(const std::string& site);
  void compare_with(const std::string& site, const SiteRun& success);
  void update_text();

  const Sites& sites_;
  std::map<std::string, Strikes, std::less<>> strikes_;  ///< of the sites that are not clean
  std::set<std::string, std::less<>>
      tried_;                      ///< the sites to which this dispatcher has given a job
  std::set<std::string> accused_;  ///< absent sites, which get a strike if they come
  base::Duration probe_pause_bound_ = probe_pause_max;
  std::string text_;
  BadSites told_;
  Listener listener_;
};

}  // namespace troupe::actors
