#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "actors/state/job_messages.hpp"

namespace troupe::actors {

/// Lets a job whose worker was lost run alone at its site. If that job ends processes, it then
/// takes no other job along, and the others show that they are innocent.
///
/// Most losses are deaths of machines, and may hit thousands of jobs, or jobs that take hours. So
/// only one site at a time is cleared for them, and each waits and keeps its site for a limited
/// time. That time grows with the reasons to suspect the job.
///
/// Not thread-safe.
class LoneJobs {
 public:
  /// 0 if the job may run beside others. Jobs of one degree have the same patience.
  [[nodiscard]] static std::uint8_t degree_of(const JobOffer& offer);
  /// So long it waits for a site without jobs, and so long it keeps that site to itself.
  [[nodiscard]] static base::Duration patience_of(const JobOffer& offer);

  /// A job that runs alone has begun at a site without other jobs.
  void hold(std::string_view site, base::TimePoint until);
  /// The site has no jobs, or has gone.
  void release(std::string_view site);
  /// A job that runs alone waits, and this site has other jobs. Returns is_being_cleared().
  bool try_to_clear(std::string_view site, base::TimePoint now);
  /// Such a job has begun, or none waits.
  void end_clearing() { cleared_.clear(); }

  [[nodiscard]] bool is_held(std::string_view site, base::TimePoint now) const;
  /// Whether it gets no further jobs, so that one can run alone there.
  [[nodiscard]] bool is_being_cleared(std::string_view site) const {
    return !cleared_.empty() && cleared_ == site;
  }
  /// Whether a site may be held.
  [[nodiscard]] bool has_holds() const { return !held_until_.empty(); }

 private:
  std::map<std::string, base::TimePoint, std::less<>> held_until_;
  std::string cleared_;
};

}  // namespace troupe::actors
