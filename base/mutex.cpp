#include "base/mutex.hpp"

namespace troupe::base {

namespace {

/// The backoff before each attempt. A shorter one lets two busy threads take the lock in turns, and
/// each turn moves the guarded data to the other core.
constexpr int pauses_min = 16;
constexpr int pauses_max = 64;

}  // namespace

void Mutex::lock_after_others() {
  for (int pauses = pauses_min; pauses <= pauses_max; pauses *= 2) {
    for (int i = 0; i < pauses; ++i) {
      pause_briefly();
    }
    if (mutex_.try_lock()) {
      return;
    }
  }
  mutex_.lock();
}

}  // namespace troupe::base
