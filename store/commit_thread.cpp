#include "store/commit_thread.hpp"

#include <utility>

#include "base/thread_name.hpp"

namespace troupe::store {

namespace {

constexpr auto tidy_period = std::chrono::seconds{1};
constexpr auto tidy_period_with_work = std::chrono::milliseconds{20};
/// After a smaller one, a commit begins at once.
constexpr std::size_t busy_batch_min = 8;

std::unique_ptr<CommitThread> start_reader(StateTable& table, const base::Clock& clock,
                                           base::Random random) {
  auto reader = table.make_reader();
  return reader ? std::make_unique<CommitThread>(std::move(reader), clock, random, "store-reader")
                : nullptr;
}

}  // namespace

CommitThread::CommitThread(std::unique_ptr<StateTable> table, const base::Clock& clock,
                           base::Random random, const char* name)
    : reader_(start_reader(*table, clock, random)),
      commits_(
          std::move(table), clock, random, [this] { signal_.raise(); },
          reader_ ? &reader_->commits_ : nullptr),
      thread_([this, &clock, name] {
        base::name_this_thread(name);
        run(clock);
      }) {}

CommitThread::~CommitThread() {
  is_stopping_ = true;
  signal_.raise();
  thread_.join();
}

void CommitThread::let_saves_gather(const base::Clock& clock) {
  for (base::TimePoint until = commits_.gathers_until(); until != base::TimePoint{};
       until = commits_.gathers_until()) {
    const base::Duration left = until - clock.now();
    if (left <= base::Duration{} || is_stopping_) {
      return;
    }
    signal_.wait_for(left);
  }
}

void CommitThread::run(const base::Clock& clock) {
  base::Duration pause{};  // after a failure
  base::TimePoint next_tidy = clock.now();  // so that the table connects before the first request
  for (bool is_last = false; !is_last;) {
    const bool pauses = pause > base::Duration{};
    if (pauses) {
      signal_.take();  // requests that came during the failure do not shorten its pause
    }
    if (!is_stopping_) {
      signal_.wait_for(pauses ? pause : std::min(next_tidy, commits_.next_turn()) - clock.now());
    }
    is_last = is_stopping_;
    if (is_last) {
      commits_.hurry();
    }
    let_saves_gather(clock);
    if (commits_.last_batch() >= busy_batch_min) {
      std::this_thread::yield();  // if cores are short, the workers fill the batch meanwhile
    }
    pause = commits_.commit();
    commits_.answer();
    if (pause == base::Duration{} && clock.now() >= next_tidy) {
      const bool has_more = commits_.tidy();
      next_tidy = clock.now() + (has_more ? tidy_period_with_work : tidy_period);
    }
  }
}

}  // namespace troupe::store
