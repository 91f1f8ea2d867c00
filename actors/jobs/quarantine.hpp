#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "actors/state/job_messages.hpp"

namespace troupe::actors {

/// Keeps the jobs of one pool away from the sites at which they fail. A site is a process with
/// workers: a node, or a program such as one in Python. One that lacks a file or a device fails
/// fastest, and would otherwise get nearly every attempt.
///
/// A retry goes to a site at which its job has not failed, and which does not fail other jobs. A
/// site that fails jobs which then succeed elsewhere is in quarantine: it gets only probes, until
/// one succeeds. Sites are only compared with each other, so none is left out if all fail.
///
/// Not thread-safe. It admits everything at a site that it does not know.
class Quarantine {
 public:
  /// So many different jobs fail in a row before a site counts as failing.
  static constexpr std::uint32_t failures_min = 3;
  /// So long after a success, failures are put down to their jobs.
  static constexpr base::Duration success_time = std::chrono::seconds{10};
  /// So long a retry waits for a better site, whose workers may be busy for hours.
  static constexpr base::Duration retry_wait = std::chrono::seconds{5};
  /// A last attempt waits longer, because a probe would end its job.
  static constexpr base::Duration last_attempt_wait = std::chrono::minutes{1};
  static constexpr base::Duration probe_pause_min = std::chrono::seconds{1};
  static constexpr base::Duration probe_pause_max = std::chrono::seconds{30};

  /// Gets text() whenever that changes.
  using Listener = std::function<void(const std::string& text)>;

  Quarantine() = default;
  Quarantine(const Quarantine&) = delete;
  Quarantine& operator=(const Quarantine&) = delete;
  ~Quarantine();

  void set_listener(Listener listener) { listener_ = std::move(listener); }
  /// `types` are those of the messages that it handles. Empty: all.
  void add_site(const std::string& site, std::vector<std::uint32_t> types = {});
  void remove_site(const std::string& site, base::TimePoint now);
  /// The site has got this job, which admits() has allowed.
  void note_start(std::string_view site, const JobOffer& offer, base::TimePoint now);
  /// `failed_at` is that of the run's offer. Only a reply and a failed attempt say anything.
  void note_end(const std::string& site, const std::vector<std::string>& failed_at,
                RunReport::State state, base::TimePoint now);

  /// Whether the site may begin this job, which has waited `since` then.
  [[nodiscard]] bool admits(std::string_view site, const JobOffer& offer, base::TimePoint since,
                            base::TimePoint now) const;
  /// Whether it may begin no job of this type now.
  [[nodiscard]] bool is_between_probes(std::string_view site, std::uint32_t type,
                                       base::TimePoint now) const;
  /// Whether a job that has never failed may begin at every site.
  [[nodiscard]] bool is_empty() const { return quarantined_.empty(); }
  [[nodiscard]] std::size_t sites() const { return sites_.size(); }
  /// For operators: names the sites that get only probes. Empty if there are none.
  [[nodiscard]] const std::string& text() const { return text_; }

 private:
  struct Site {
    std::vector<std::uint32_t> types{};
    std::uint32_t failures = 0;  ///< since its last success
    base::TimePoint trusted_until = base::TimePoint::min();
    base::TimePoint failed_at = base::TimePoint::min();
    base::TimePoint recovered_at = base::TimePoint::min();  ///< from `failures_min` or more
    base::TimePoint probe_at{};
    std::uint32_t probes = 0;  ///< since its last success
    bool is_quarantined = false;

    /// 0 is the best.
    [[nodiscard]] int grade(base::TimePoint now) const;
    [[nodiscard]] bool handles(std::uint32_t type) const;
  };

  [[nodiscard]] const Site* find(std::string_view site) const;
  [[nodiscard]] bool has_better(const Site& own, std::uint32_t type, base::TimePoint now) const;
  [[nodiscard]] bool has_untried(const Site& own, const JobOffer& offer, base::TimePoint now) const;
  void note_success(const std::string& site, Site& own, const std::vector<std::string>& failed_at,
                    base::TimePoint now);
  void update_text(base::TimePoint now);

  std::map<std::string, Site, std::less<>> sites_;
  std::set<std::string> quarantined_;
  std::string text_;
  Listener listener_;
};

}  // namespace troupe::actors
