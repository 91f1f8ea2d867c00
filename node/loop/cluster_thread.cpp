#include "node/loop/cluster_thread.hpp"

#include <utility>

#include "base/check.hpp"
#include "base/thread_name.hpp"

namespace troupe::node {

namespace {

// The longest wait, so that computations with time_never cannot overflow.
constexpr base::Duration wait_max = std::chrono::hours{1};

}  // namespace

ClusterThread::ClusterThread(Step step, const base::Clock& clock)
    : step_(std::move(step)), clock_(clock) {}

ClusterThread::~ClusterThread() {
  stop();
}

void ClusterThread::start() {
  TROUPE_CHECK(!thread_.joinable(), "the cluster thread was started twice");
  thread_ = std::thread{[this] {
    id_ = std::this_thread::get_id();
    run();
    id_ = std::thread::id{};
  }};
}

void ClusterThread::stop() {
  is_stopping_ = true;
  signal_.raise();
  if (thread_.joinable()) {
    TROUPE_CHECK(thread_.get_id() != std::this_thread::get_id(),
                 "the cluster thread cannot join itself");
    thread_.join();
  }
}

void ClusterThread::wake() {
  signal_.raise();
}

void ClusterThread::run() {
  base::name_this_thread("cluster");
  for (;;) {
    signal_.take();  // the step below handles all earlier calls
    if (is_stopping_) {
      return;
    }
    const base::TimePoint due = step_();
    base::TimePoint now = clock_.now();
    while (now < due && !signal_.wait_for(due < now + wait_max ? due - now : wait_max)) {
      now = clock_.now();
    }
  }
}

}  // namespace troupe::node
