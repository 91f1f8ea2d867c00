#include "base/mutex.hpp"

namespace troupe::base {

namespace {

/// Pauses before a look: twice as many each time. An owner that locks again and again keeps its
/// cache lines meanwhile. With an earlier look, two threads would take turns and pass them on.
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
