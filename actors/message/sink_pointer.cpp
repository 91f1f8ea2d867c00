#include "actors/message/sink_pointer.hpp"

namespace troupe::actors {

void CountedSink::drop() noexcept {
  if (count_.fetch_sub(1, std::memory_order_acq_rel) == 1) {
    delete this;
  }
}

}  // namespace troupe::actors
