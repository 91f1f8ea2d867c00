#include "actors/jobs/run_outputs.hpp"

#include <algorithm>
#include <bit>
#include <utility>

namespace troupe::actors {

void RunOutputs::Tail::keep_last(std::size_t count) {
  const std::size_t excess = bytes.size() - std::min(bytes.size(), count);
  bytes.erase(bytes.begin(), bytes.begin() + static_cast<std::ptrdiff_t>(excess));
  dropped += excess;
}

std::size_t RunOutputs::share() const {
  return std::min(run_bytes_max, open_bytes_max / std::bit_ceil(open_.size()));
}

void RunOutputs::open(std::uint64_t run, Origin origin) {
  if (open_.contains(run)) {
    return;
  }
  // From the calendar, so that a reader's position stays valid when this node restarts.
  last_serial_ = std::max(last_serial_ + 1,
                          static_cast<std::uint64_t>(clock_.wall_now().time_since_epoch().count()));
  const std::size_t share_before = share();
  open_.emplace(run, Tail{std::move(origin), last_serial_});
  if (const std::size_t smaller = share(); smaller < share_before) {
    for (auto& [number, tail] : open_) {
      tail.keep_last(smaller);
    }
  }
}

void RunOutputs::add(std::uint64_t run, std::string_view part) {
  Tail& tail = open_.at(run);
  tail.bytes.insert(tail.bytes.end(), part.begin(), part.end());
  tail.keep_last(share());
}

void RunOutputs::end(std::uint64_t run) {
  const auto known = open_.find(run);
  if (known == open_.end()) {
    return;
  }
  ended_bytes_ += known->second.bytes.size();
  ended_.emplace_back(std::move(known->second)).ended_at = clock_.now();
  open_.erase(known);
  while (ended_bytes_ > ended_bytes_max || ended_.size() > ended_runs_max) {
    // A flood of short jobs must not evict the output of one that has a reader.
    const auto unread = std::ranges::find(ended_, false, &Tail::has_reader);
    const auto victim = unread != ended_.end() ? unread : ended_.begin();
    ended_bytes_ -= victim->bytes.size();
    ended_.erase(victim);
  }
}

void RunOutputs::drop_old() {
  while (!ended_.empty() && ended_.front().ended_at + ended_kept <= clock_.now()) {
    ended_bytes_ -= ended_.front().bytes.size();
    ended_.pop_front();
  }
}

std::vector<RunOutput> RunOutputs::read(std::string_view job, OutputPlace from) {
  std::vector<RunOutput> found;
  const auto take = [&](Tail& tail) {
    if (tail.origin.job != job || tail.serial < from.serial) {
      return;
    }
    const bool has_ended = tail.ended_at != base::time_never;
    tail.has_reader = !has_ended;
    const auto offset = std::clamp<std::uint64_t>(tail.serial == from.serial ? from.offset : 0,
                                                  tail.dropped, tail.dropped + tail.bytes.size());
    const std::string text{tail.bytes.begin() + static_cast<std::ptrdiff_t>(offset - tail.dropped),
                           tail.bytes.end()};
    const base::ByteView bytes = base::as_bytes(text);
    found.push_back({.start = {tail.serial, offset},
                     .bytes = {bytes.begin(), bytes.end()},
                     .attempt = tail.origin.attempt,
                     .receiver = tail.origin.receiver,
                     .type_id = tail.origin.type_id,
                     .age = clock_.now() - tail.origin.began,
                     .has_ended = has_ended});
  };
  std::ranges::for_each(ended_, take);
  for (auto& [run, tail] : open_) {
    take(tail);
  }
  std::ranges::sort(found, {}, [](const RunOutput& run) { return run.start.serial; });
  return found;
}

}  // namespace troupe::actors
