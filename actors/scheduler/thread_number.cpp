#include "actors/scheduler/thread_number.hpp"

#include <algorithm>
#include <array>

#include "base/mutex.hpp"

namespace troupe::actors::detail {

namespace {

constexpr std::uint32_t no_number = thread_numbers_max + 1;

struct Numbers {
  base::Mutex mutex;
  /// Indexed by number. The first place is not used.
  std::array<bool, thread_numbers_max + 1> taken TROUPE_GUARDED_BY(mutex){true};
};

/// Never destroyed, because threads may end after static objects.
Numbers& numbers() {
  static auto* all = new Numbers;
  return *all;
}

/// Returns the number when the thread ends.
struct Owner {
  ~Owner() {
    // Other objects of this thread may be destroyed later. They must not use the number.
    const std::uint32_t number = own_thread_number;
    own_thread_number = no_number;
    if (number != no_number) {
      base::MutexLock lock{numbers().mutex};
      numbers().taken[number] = false;
    }
  }
};

}  // namespace

std::uint32_t take_thread_number() {
  {
    base::MutexLock lock{numbers().mutex};
    auto& taken = numbers().taken;
    const auto free = std::find(taken.begin(), taken.end(), false);
    // If all numbers are taken, this is one more than the last.
    own_thread_number = static_cast<std::uint32_t>(free - taken.begin());
    if (own_thread_number != no_number) {
      *free = true;
    }
  }
  static thread_local const Owner owner;
  return own_thread_number;
}

}  // namespace troupe::actors::detail
