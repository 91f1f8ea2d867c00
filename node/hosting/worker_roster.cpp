#include "node/hosting/worker_roster.hpp"

#include <algorithm>
#include <utility>

namespace troupe::node {

namespace {

/// 0 stands for no limit.
template <class Number>
Number lower_limit(Number one, Number other) {
  return other > 0 && (one == 0 || other < one) ? other : one;
}

void drop_late_requests(std::vector<WorkRequest>& requests, base::TimePoint now) {
  std::erase_if(requests, [now](const WorkRequest& one) { return one.answer->deadline() < now; });
}

}  // namespace

bool WorkerRoster::Worker::handles(std::uint32_t type) const {
  return types.empty() ? !lacks.contains(type) : std::ranges::count(types, type) != 0;
}

bool WorkerRoster::note(const actors::AnyRef& worker, const control::Work& work) {
  const auto found = std::ranges::find(workers_, worker, &Worker::ref);
  const bool is_new = found == workers_.end();
  Worker& known = is_new ? workers_.emplace_back(Worker{worker}) : *found;
  // A request that carries a large reply has no room for the types.
  if (!work.types.empty()) {
    known.types = work.types;
  }
  known.limits = {work.running_jobs_max, work.jobs_per_second};
  const auto earlier = std::ranges::find(known.free, work.place, &WorkRequest::place);
  if (work.place != 0 && earlier != known.free.end()) {
    earlier->send();
    known.free.erase(earlier);
  }
  return is_new;
}

void WorkerRoster::note_lack(const actors::AnyRef& worker, std::uint32_t type) {
  if (const auto known = std::ranges::find(workers_, worker, &Worker::ref);
      known != workers_.end()) {
    known->lacks.insert(type);
  }
}

void WorkerRoster::remove(const actors::AnyRef& worker) {
  std::erase_if(workers_, [&](const Worker& one) { return one.ref == worker; });
}

void WorkerRoster::let_wait(WorkRequest request, base::TimePoint now) {
  if (const auto known = std::ranges::find(workers_, request.worker, &Worker::ref);
      known != workers_.end()) {
    drop_late_requests(known->free, now);
    known->free.push_back(std::move(request));
  }
}

void WorkerRoster::wake(const std::function<bool(const actors::AnyRef&)>& has_work,
                        base::TimePoint now) {
  for (Worker& worker : workers_) {
    if (worker.free.empty() || !has_work(worker.ref)) {
      continue;
    }
    drop_late_requests(worker.free, now);
    // Requests without a place may have been given up, or be of different askers.
    for (bool is_awake = false; !is_awake && !worker.free.empty(); worker.free.pop_back()) {
      worker.free.back().send();
      is_awake = worker.free.back().place != 0;
    }
  }
}

bool WorkerRoster::handles(const actors::AnyRef& worker, std::uint32_t type) const {
  const auto known = std::ranges::find(workers_, worker, &Worker::ref);
  return known != workers_.end() && known->handles(type);
}

bool WorkerRoster::all_lack(std::uint32_t type) const {
  return !workers_.empty() &&
         std::ranges::none_of(workers_, [type](const Worker& one) { return one.handles(type); });
}

WorkerRoster::Limits WorkerRoster::limits() const {
  Limits lowest;
  for (const Worker& worker : workers_) {
    lowest = {lower_limit(lowest.running_max, worker.limits.running_max),
              lower_limit(lowest.per_second, worker.limits.per_second)};
  }
  return lowest;
}

std::size_t WorkerRoster::size() const {
  return static_cast<std::size_t>(std::ranges::count_if(
      workers_, [](const Worker& one) { return static_cast<bool>(one.ref); }));
}

}  // namespace troupe::node
