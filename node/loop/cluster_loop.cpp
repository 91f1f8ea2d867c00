#include "node/loop/cluster_loop.hpp"

#include <array>
#include <utility>

#include "actors/message/block_allocator.hpp"

namespace troupe::node {

namespace {

constexpr int rounds_max = 4'096;
constexpr std::size_t pieces_a_round = 16;
/// Behind more work, the control service goes first: it renews the leases of nodes without the store.
constexpr std::size_t long_queue_min = 1'024;

}  // namespace

void ClusterLoop::post(Function work) { push({nullptr, std::move(work)}, false); }

void ClusterLoop::post_first(Function work) { push({nullptr, std::move(work)}, true); }

void ClusterLoop::schedule(actors::Runnable& runnable) { push({&runnable, {}}, false); }

void ClusterLoop::set_waker(std::function<void()> waker) {
  base::MutexLock lock{mutex_};
  waker_ = std::move(waker);
}

void ClusterLoop::push(Work work, bool is_first) {
  std::function<void()> waker;
  {
    base::MutexLock lock{mutex_};
    if (queue_.empty() && first_.empty()) {
      waker = waker_;
    }
    const bool passes = is_first || (work.runnable != nullptr && queue_.size() >= long_queue_min);
    (passes ? first_ : queue_).push_back(std::move(work));
  }
  if (waker) {
    waker();
  }
}

void ClusterLoop::clear() {
  std::array<std::deque<Work>, 2> dropped;  // destroyed without the lock
  {
    base::MutexLock lock{mutex_};
    dropped[0].swap(first_);
    dropped[1].swap(queue_);
    waker_ = nullptr;
  }
}

bool ClusterLoop::run(const std::function<bool()>& is_time_over) {
  actors::BlockVector<Work> batch;
  for (int round = 0; round < rounds_max; ++round) {
    {
      base::MutexLock lock{mutex_};
      // Each round takes some of both, so that neither starves the other.
      for (; !first_.empty(); first_.pop_front()) {
        batch.push_back(std::move(first_.front()));
      }
      for (std::size_t taken = 0; taken < pieces_a_round && !queue_.empty(); ++taken) {
        batch.push_back(std::move(queue_.front()));
        queue_.pop_front();
      }
    }
    if (batch.empty()) {
      return false;
    }
    for (Work& work : batch) {
      if (work.runnable == nullptr) {
        work.function();
      } else if (work.runnable->run({}) == actors::Runnable::After::again) {
        schedule(*work.runnable);
      }
    }
    batch.clear();
    if (is_time_over && is_time_over()) {
      break;
    }
  }
  return true;
}

}  // namespace troupe::node
