#include "gateway/http/connection_table.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"

namespace troupe::node {

ConnectionTable::ConnectionTable(Limits limits, base::Random random, std::function<void(Id)> evict)
    : limits_(limits), evict_(std::move(evict)), random_(random), counts_(limits.threads) {
  TROUPE_CHECK(limits.threads > 0 && limits.requests_max < limits.connections_max,
               "HTTP needs a thread, and a connection for probes");
}

ConnectionTable::Added ConnectionTable::add() {
  Added added{};
  std::optional<Id> evicted;
  {
    const base::MutexLock lock{mutex_};
    if (idle_.size() + open_requests() >= limits_.connections_max && !idle_.empty()) {
      evicted = mark_evicted(idle_.begin());
    }
    if (evicted_.size() >= evicted_max) {
      added.awaited_thread = evicted_.front().id.thread;
    }
    const Id id{choose_thread(), ++last_number_};
    ++counts_[id.thread];
    ++unused_;
    added.handle = {id, idle_.insert(idle_.end(), Row{id})};
  }
  if (evicted) {
    evict_(*evicted);
  }
  return added;
}

/// Chance breaks a tie. In a fixed order, clients that each open a quiet and a busy connection
/// would load only every other thread.
std::size_t ConnectionTable::choose_thread() {
  const std::size_t fewest = std::ranges::min(counts_);
  std::size_t chosen = 0;
  std::size_t candidates = 0;
  for (std::size_t thread = 0; thread < counts_.size(); ++thread) {
    if (counts_[thread] == fewest && random_.below(++candidates) == 0) {
      chosen = thread;
    }
  }
  return chosen;
}

void ConnectionTable::remove(const Handle& handle) {
  const base::MutexLock lock{mutex_};
  mark_evicted(handle.row);
  evicted_.erase(handle.row);
  --counts_[handle.id.thread];
}

ConnectionTable::Admission ConnectionTable::admit_request(const Handle& handle) {
  std::optional<Id> evicted;
  {
    const base::MutexLock lock{mutex_};
    // Its connection is about to close, so the request would take effect without an answer.
    if (handle.row->activity == Activity::evicted || is_closed_) {
      return Admission::evicted;
    }
    if (open_requests() >= limits_.requests_max) {
      if (deserted_.empty()) {
        return Admission::full;
      }
      evicted = mark_evicted(deserted_.begin());
    }
    move(handle.row, Activity::busy);
  }
  if (evicted) {
    evict_(*evicted);
  }
  return Admission::admitted;
}

void ConnectionTable::set_activity(const Handle& handle, Activity activity) {
  const base::MutexLock lock{mutex_};
  if (handle.row->activity != Activity::evicted) {
    move(handle.row, activity);
  }
}

bool ConnectionTable::admit_body(const Handle& handle, Body body) {
  std::vector<Id> evicted;
  bool fits = false;
  {
    const base::MutexLock lock{mutex_};
    const std::size_t growth = body.bytes - handle.row->body_bytes;
    for (auto next = deserted_.begin();
         next != deserted_.end() && body_bytes_ + growth > body.all_bytes_max;) {
      if (const auto row = next++; row->body_bytes > 0) {
        evicted.push_back(mark_evicted(row));
      }
    }
    fits = body_bytes_ + growth <= body.all_bytes_max;
    if (fits && body.has_arrived) {
      body_bytes_ += growth;
      handle.row->body_bytes = body.bytes;
    }
  }
  for (const Id id : evicted) {
    evict_(id);
  }
  return fits;
}

void ConnectionTable::release_body(const Handle& handle) {
  const base::MutexLock lock{mutex_};
  body_bytes_ -= std::exchange(handle.row->body_bytes, 0);
}

void ConnectionTable::drain(base::Duration timeout) {
  const base::MutexLock lock{mutex_};
  is_draining_ = true;
  drained_.wait_for(mutex_, timeout,
                    [this]() TROUPE_REQUIRES(mutex_) { return open_requests() == 0; });
  is_closed_ = true;
}

void ConnectionTable::await_first_requests(base::Duration timeout) {
  const base::MutexLock lock{mutex_};
  is_draining_ = true;
  drained_.wait_for(mutex_, timeout, [this]() TROUPE_REQUIRES(mutex_) { return unused_ == 0; });
}

ConnectionTable::Rows& ConnectionTable::rows_of(Activity activity) {
  switch (activity) {
    case Activity::idle: return idle_;
    case Activity::busy: return busy_;
    case Activity::deserted: return deserted_;
    case Activity::evicted: break;
  }
  return evicted_;
}

std::size_t ConnectionTable::open_requests() const {
  return busy_.size() + deserted_.size();
}

void ConnectionTable::move(Rows::iterator row, Activity activity) {
  Rows& to = rows_of(activity);
  to.splice(to.end(), rows_of(std::exchange(row->activity, activity)), row);
  unused_ -= std::exchange(row->is_unused, false) ? 1 : 0;
  if (is_draining_ && (open_requests() == 0 || unused_ == 0)) {
    drained_.notify_all();
  }
}

ConnectionTable::Id ConnectionTable::mark_evicted(Rows::iterator row) {
  body_bytes_ -= std::exchange(row->body_bytes, 0);
  move(row, Activity::evicted);
  return row->id;
}

}  // namespace troupe::node
