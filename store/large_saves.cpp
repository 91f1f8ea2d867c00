#include "store/large_saves.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

namespace troupe::store {

namespace {

constexpr std::size_t large_part_bytes = std::size_t{128} << 10U;
constexpr base::Duration large_pause_max = std::chrono::milliseconds{100};
/// An actor that saves without a pause is back within this time.
constexpr base::Duration small_saves_gap = std::chrono::milliseconds{5};

struct SaveSize {
  std::size_t value_bytes = 0;
  /// Apart from the values. A burst of jobs or messages is as large, but is the work of many saves.
  bool has_large_part = false;
};

SaveSize size_of_save(const State& state) {
  SaveSize size{.has_large_part = state.fields.size() >= large_part_bytes};
  for (const auto& [key, value] : state.entries) {
    if (key.starts_with(StateStore::value_prefix)) {
      size.value_bytes += value.size();
    } else if (value.size() >= large_part_bytes) {
      size.has_large_part = true;
    }
  }
  return size;
}

/// Returns whether the values that are left fit into `room`, and so may go with their saves.
/// Otherwise it fills `slice`. Either way it takes their bytes from `room`.
bool fits_or_slice(std::vector<StateTable::Save>& saves, std::size_t& room,
                   std::vector<StateTable::Value>& slice) {
  std::vector<StateTable::Value> left;
  for (StateTable::Save& save : saves) {
    StateTable::add_values_left(save, left);
  }
  std::size_t bytes = 0;
  auto end = left.begin();
  for (; end != left.end() && bytes < room; ++end) {
    bytes += end->bytes.size();
  }
  const bool fits = end == left.end() && bytes <= room;
  if (!fits) {
    slice.assign(left.begin(), end);
  }
  room -= std::min(room, bytes);
  return fits;
}

}  // namespace

LargeSaves::Queue* LargeSaves::queue_of(const std::string& name) {
  const auto found = by_name_.find(name);
  return found == by_name_.end() ? nullptr : found->second;
}

/// A few values need no turn.
void LargeSaves::add_queues(CommitRequests& requests) {
  std::size_t room = table_.ahead_bytes() / 4;
  for (StateTable::Save& save : requests.saves) {
    if (save.state.is_gone) {
      save.state.entries.clear();  // of the saves that it has joined
    }
    const SaveSize size = size_of_save(save.state);
    Queue* queue = queue_of(save.name);
    if (queue == nullptr && (size.has_large_part || size.value_bytes > room)) {
      queue = by_name_[save.name] = &queues_.emplace_back(Queue{save.name});
    }
    if (queue == nullptr) {
      room -= size.value_bytes;
    } else if (size.value_bytes > 0) {
      queue->has_values = true;
    }
  }
}

void LargeSaves::hold_back(CommitRequests& requests) {
  add_queues(requests);
  if (queues_.empty()) {
    has_small_ = !requests.saves.empty();
    return;
  }
  CommitRequests all = std::exchange(requests, {});
  requests.since = all.since;
  const auto target_of = [&](const std::string& name) -> CommitRequests& {
    Queue* const queue = queue_of(name);
    if (queue == nullptr) {
      return requests;
    }
    return queue->has_begun ? queue->behind : queue->first;
  };
  for (StateTable::Save& save : all.saves) {
    target_of(save.name).add(std::move(save));
  }
  for (CommitRequests::Query& query : all.queries) {
    Queue* const queue = queue_of(query.name);
    const bool is_next = queue != nullptr && queue->behind.size() == 0;
    CommitRequests& target = is_next ? queue->first : target_of(query.name);
    target.queries.push_back(std::move(query));
  }
  for (StateTable::Open& open : all.opens) {
    target_of(open.name).opens.push_back(std::move(open));
  }
  has_small_ = !requests.saves.empty();
}

base::Result<void> LargeSaves::take_turn(CommitRequests& requests) {
  if (queues_.empty()) {
    return {};
  }
  const base::TimePoint now = clock_.now();
  const bool is_due = now >= turn_at_;
  std::size_t room = is_due || (!has_small_ && now >= values_free_at_) ? table_.ahead_bytes() : 0;
  const bool are_fields_free = !has_small_ && now >= fields_free_at_;
  auto turns = is_due ? 1 + std::ssize(queues_) / 8 : 0;  // so that none waits for long
  CommitRequests released;
  std::vector<StateTable::Value> slice;
  auto sliced = queues_.end();
  for (auto next = queues_.begin(); next != queues_.end();) {
    const auto at = next++;
    if (!at->has_values) {
      if (turns-- > 0 || are_fields_free || at->first.size() > at->first.saves.size()) {
        release(at, released);
      }
    } else if (room > 0 && fits_or_slice(at->first.saves, room, slice)) {
      release(at, released);
    } else if (sliced == queues_.end() && !slice.empty()) {
      sliced = at;
    }
  }
  if (released.size() > 0) {
    turn_began_ = now;
    released.since = requests.since;
    released.append(std::move(requests));
    requests = std::move(released);
  }
  if (slice.empty()) {
    return {};
  }
  turn_began_ = now;
  sliced->has_begun = true;
  queues_.splice(queues_.end(), queues_, sliced);
  return table_.write_ahead(slice);
}

void LargeSaves::release(Queues::iterator queue, CommitRequests& into) {
  into.append(std::move(queue->first));
  behind_released_.append(std::move(queue->behind));
  by_name_.erase(queue->name);
  queues_.erase(queue);
}

CommitRequests LargeSaves::end_commit() {
  const base::TimePoint now = clock_.now();
  if (std::exchange(has_small_, false)) {
    values_free_at_ = now + small_saves_gap;
    fields_free_at_ = now + large_pause_max;
  }
  if (const auto began = std::exchange(turn_began_, base::time_never); began != base::time_never) {
    turn_at_ = now + std::min(4 * (now - began), large_pause_max);
  }
  return std::exchange(behind_released_, {});
}

CommitRequests LargeSaves::release_all() {
  CommitRequests all;
  while (!queues_.empty()) {
    release(queues_.begin(), all);
  }
  all.append(std::exchange(behind_released_, {}));
  return all;
}

base::TimePoint LargeSaves::next_turn() const {
  if (queues_.empty()) {
    return base::time_never;
  }
  const bool has_values = std::ranges::any_of(queues_, &Queue::has_values);
  return std::min(turn_at_, has_values ? values_free_at_ : fields_free_at_);
}

std::size_t LargeSaves::size() const {
  std::size_t count = 0;
  for (const Queue& queue : queues_) {
    count += queue.first.size() + queue.behind.size();
  }
  return count;
}

}  // namespace troupe::store
