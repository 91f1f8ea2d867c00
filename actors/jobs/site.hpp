#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.hpp"

namespace troupe::actors {

/// A job that a site has got. It runs for as long as the owner of the dispatcher holds it. So any
/// thread can end it, and a success need not cost the pool a turn.
struct SiteRun {
  base::TimePoint began{};
  std::uint8_t suspicion = 0;    ///< see Blame::suspicion_of()
  bool has_failed_here = false;  ///< in an earlier attempt
  bool is_trial = false;  ///< its success would clear or blame a site, so the pool must hear of it
  std::string failed_at{};  ///< the site of the job's last failure
};

/// A process with workers of one pool: a node, or a program such as one in Python.
///
/// Not thread-safe.
class Site {
 public:
  enum class Workers : std::uint8_t { absent, busy, free };
  struct Traits {
    std::function<Workers()> workers{};
    std::function<bool(std::uint32_t)> handles{};  ///< by the type of a message. Empty: all
    base::WallTime started{};                      ///< of its process. Zero if that is unknown
    bool has_own_processes = false;                ///< for its jobs, which so cannot end it
  };

  Site(Traits traits, base::TimePoint now);

  [[nodiscard]] std::shared_ptr<const SiteRun> begin(const SiteRun& run);

  [[nodiscard]] const Traits& traits() const { return traits_; }
  [[nodiscard]] base::TimePoint known_since() const { return known_since_; }
  /// Whether it has workers with this handler.
  [[nodiscard]] bool serves(std::uint32_t type) const;
  [[nodiscard]] bool has_room() const { return traits_.workers() == Workers::free; }
  /// When the oldest of its runs began, of those from this time on. time_never if it has none.
  [[nodiscard]] base::TimePoint oldest_run(base::TimePoint from = base::TimePoint::min()) const;
  /// The highest of its runs.
  [[nodiscard]] std::uint8_t suspicion() const;

 private:
  using Runs = std::vector<std::weak_ptr<const SiteRun>>;

  Traits traits_;
  base::TimePoint known_since_;
  Runs runs_;  ///< the oldest first
  Runs suspects_;
  std::size_t runs_max_ = 0;  ///< then those that have ended are forgotten
};

/// By their names, such as "n1#5f2a" or "host:4711#5f2a".
using Sites = std::map<std::string, Site, std::less<>>;

/// The part that the names of all sites on its machine begin with. Empty if the name tells none.
[[nodiscard]] std::string_view host_of_site(std::string_view site);

}  // namespace troupe::actors
