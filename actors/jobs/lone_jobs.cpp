#include "actors/jobs/lone_jobs.hpp"

#include <algorithm>
#include <array>

#include "actors/durable/setbacks.hpp"

namespace troupe::actors {

namespace {

/// By degree.
constexpr std::array<base::Duration, 4> lone_patience{
    base::Duration{}, std::chrono::seconds{30}, std::chrono::minutes{5}, std::chrono::hours{1}};
static_assert(lone_patience.back() < lost_job_hold_max);

}  // namespace

std::uint8_t LoneJobs::degree_of(const JobOffer& offer) {
  // Beside the job that is to blame, an innocent one would fail for good with its last attempt.
  const std::size_t least = offer.losses > 0 && offer.is_last_attempt() ? 2 : 0;
  return static_cast<std::uint8_t>(
      std::clamp<std::size_t>(offer.losses, least, lone_patience.size() - 1));
}

base::Duration LoneJobs::patience_of(const JobOffer& offer) {
  return lone_patience.at(degree_of(offer));
}

void LoneJobs::hold(std::string_view site, base::TimePoint until) {
  held_until_.insert_or_assign(std::string{site}, until);
}

void LoneJobs::release(std::string_view site) {
  if (const auto held = held_until_.find(site); held != held_until_.end()) {
    held_until_.erase(held);
  }
  if (is_being_cleared(site)) {
    end_clearing();
  }
}

bool LoneJobs::try_to_clear(std::string_view site, base::TimePoint now) {
  std::erase_if(held_until_, [now](const auto& held) { return held.second <= now; });
  // A site that is held takes the next such job. The others go on with the pool's work.
  if (cleared_.empty() && held_until_.empty()) {
    cleared_ = site;
  }
  return is_being_cleared(site);
}

bool LoneJobs::is_held(std::string_view site, base::TimePoint now) const {
  const auto held = held_until_.find(site);
  return held != held_until_.end() && now < held->second;
}

}  // namespace troupe::actors
