#include "store/commit_pipeline.hpp"

#include <algorithm>
#include <utility>

namespace troupe::store {

namespace {

/// One may be slow by chance.
constexpr int pings_wanted = 3;
constexpr int batches_a_round_trip = 4;
/// A socket takes so much at once.
constexpr std::size_t pipelined_bytes_max = std::size_t{32} << 10U;

}  // namespace

void CommitPipeline::measure() {
  if (pings_ < pings_wanted && round_trip_ >= round_trip_min) {
    const base::TimePoint began = clock_.now();
    if (table_.ping()) {
      round_trip_ = std::min(round_trip_, clock_.now() - began);
      ++pings_;
    }
  }
}

bool CommitPipeline::fits(const CommitRequests& requests) const {
  if (pings_ < pings_wanted || round_trip_ < round_trip_min || !table_.can_overlap() ||
      !requests.queries.empty() || requests.size() > requests_max) {
    return false;
  }
  std::size_t bytes = 0;
  for (const StateTable::Save& each : requests.saves) {
    // A table remembers a removal until its next request, in case it is repeated.
    if (each.state.is_gone || !each.ahead.empty()) {
      return false;
    }
    bytes += each.state.fields.size() + each.state.packed.size();
    for (const auto& [key, value] : each.state.entries) {
      if (key.starts_with(StateStore::value_prefix)) {
        return false;
      }
      bytes += key.size() + value.size();
    }
  }
  return bytes <= pipelined_bytes_max;
}

void CommitPipeline::send(CommitRequests& requests) {
  const base::TimePoint now = clock_.now();
  send_at_ = base::time_never;
  if (!batches_.empty() && requests.size() > 0) {
    const base::TimePoint next = batches_.back().sent_at + round_trip_ / batches_a_round_trip;
    if (now < next) {
      send_at_ = next;
      return;
    }
  }
  CommitRequests all = std::exchange(requests, {.since = requests.since});
  CommitRequests saves{.since = all.since};
  for (StateTable::Save& each : all.saves) {
    (has(each.name) ? requests : saves).add(std::move(each));
  }
  if (saves.size() > 0) {
    Batch& batch = batches_.emplace_back(Batch{std::move(saves), now});
    batch.finish = table_.begin_save(batch.requests.saves);
  }
  CommitRequests opens{.since = all.since};
  for (StateTable::Open& each : all.opens) {
    (has(each.name) ? requests : opens).opens.push_back(std::move(each));
  }
  if (opens.size() > 0) {
    Batch& batch = batches_.emplace_back(Batch{std::move(opens), now});
    batch.finish = table_.begin_open(batch.requests.opens);
  }
}

base::Result<CommitPipeline::Batch> CommitPipeline::receive(CommitRequests& requests) {
  if (const base::Result<void> done = batches_.front().finish(); !done) {
    CommitRequests all = release_all();
    all.since = std::min(all.since, requests.since);
    all.append(std::move(requests));
    requests = std::move(all);
    return done.error();
  }
  Batch batch = std::move(batches_.front());
  batches_.pop_front();
  round_trip_ = std::min(round_trip_, clock_.now() - batch.sent_at);
  send_at_ = base::time_never;
  return batch;
}

CommitRequests CommitPipeline::release_all() {
  CommitRequests all;
  for (Batch& each : std::exchange(batches_, {})) {
    all.since = std::min(all.since, each.requests.since);
    all.append(std::move(each.requests));
  }
  // The next connection may lead to another server.
  round_trip_ = base::Duration::max();
  pings_ = 0;
  send_at_ = base::time_never;
  return all;
}

/// Somewhat early, so that a shorter round trip is noticed.
base::TimePoint CommitPipeline::receive_at() const {
  return batches_.empty() ? base::time_never : batches_.front().sent_at + round_trip_ / 8 * 7;
}

std::size_t CommitPipeline::size() const {
  std::size_t count = 0;
  for (const Batch& each : batches_) {
    count += each.requests.size();
  }
  return count;
}

bool CommitPipeline::has(const std::string& name) const {
  const auto has_name = [&](const auto& request) { return request.name == name; };
  return std::ranges::any_of(batches_, [&](const Batch& each) {
    return std::ranges::any_of(each.requests.saves, has_name) ||
           std::ranges::any_of(each.requests.opens, has_name);
  });
}

}  // namespace troupe::store
