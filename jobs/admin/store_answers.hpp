#pragma once

#include <cstddef>
#include <cstdint>

#include "actors/actor_system.hpp"
#include "actors/coroutine/channel.hpp"

namespace troupe::node {

inline constexpr std::size_t open_store_reads_max = 32;

[[nodiscard]] inline base::Error closed_store() {
  return {base::Errc::closed, "it is closed"};
}
[[nodiscard]] inline base::Error late_store() {
  return {base::Errc::timed_out, "it did not answer in time"};
}

/// Brings the answers of the store to a coroutine, until the deadline.
template <class Answer>
class StoreAnswers {
 public:
  StoreAnswers(actors::ActorSystem& system, base::TimePoint deadline)
      : timers_(system.timers()),
        timer_(timers_.add(deadline, [open = channel] { open.close(); })) {}
  ~StoreAnswers() { (void)timers_.cancel(timer_); }
  StoreAnswers(const StoreAnswers&) = delete;
  StoreAnswers& operator=(const StoreAnswers&) = delete;

  const actors::Channel<Answer> channel{open_store_reads_max};

 private:
  actors::Timers& timers_;
  const std::uint64_t timer_;
};

}  // namespace troupe::node
