#include "actors/message/sink_pointer.hpp"

namespace troupe::actors {

void CountedSink::drop() noexcept {
  if (count_.fetch_sub(1, std::memory_order_acq_rel) == 1) {
    delete this;
  }
}

bool StandInSink::try_hold() {
  std::uint32_t count = count_.load();
  while (count != 0 && !count_.compare_exchange_weak(count, count + 1)) {
  }
  return count != 0;
}

}  // namespace troupe::actors
