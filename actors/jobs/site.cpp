#include "actors/jobs/site.hpp"

#include <algorithm>
#include <utility>

#include "actors/message/block_allocator.hpp"
#include "actors/state/job_messages.hpp"

namespace troupe::actors {

Site::Site(Traits traits, base::TimePoint now) : traits_(std::move(traits)), known_since_(now) {}

std::shared_ptr<const SiteRun> Site::begin(const SiteRun& run) {
  if (runs_.size() >= runs_max_) {
    const auto has_ended = [](const auto& each) { return each.expired(); };
    std::erase_if(runs_, has_ended);
    std::erase_if(suspects_, has_ended);
    runs_max_ = 2 * (runs_.size() + 1);
  }
  std::shared_ptr<const SiteRun> shared = make_shared_block<SiteRun>(run);
  runs_.emplace_back(shared);
  if (run.suspicion > 0) {
    suspects_.emplace_back(shared);
  }
  return shared;
}

bool Site::serves(std::uint32_t type) const {
  return (!traits_.handles || traits_.handles(type)) && traits_.workers() != Workers::absent;
}

base::TimePoint Site::oldest_run(base::TimePoint from) const {
  for (const auto& each : runs_) {
    if (const auto run = each.lock(); run && run->began >= from) {
      return run->began;
    }
  }
  return base::time_never;
}

std::uint8_t Site::suspicion() const {
  std::uint8_t highest = 0;
  for (const auto& each : suspects_) {
    if (const auto run = each.lock()) {
      highest = std::max(highest, run->suspicion);
    }
  }
  return highest;
}

std::string_view host_of_site(std::string_view site) {
  const std::size_t colon = name_of_site(site).rfind(':');
  return colon == std::string_view::npos ? std::string_view{} : site.substr(0, colon + 1);
}

}  // namespace troupe::actors
