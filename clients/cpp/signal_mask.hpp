#pragma once

#include <array>
#include <cstdint>
#include <functional>

namespace troupe::clients {

/// The signals that a thread of the program blocks.
///
/// A client's threads block nearly all signals, and a child process inherits that however it is
/// started. So a callback runs with the mask of the thread that has given it. Thread-safe.
class SignalMask {
 public:
  [[nodiscard]] static SignalMask of_this_thread();
  [[nodiscard]] static SignalMask all_but_faults();

  /// This thread has the mask until the function returns or throws.
  void apply_during(const std::function<void()>& function) const;

 private:
  /// The part of a sigset_t that Linux uses. <signal.h> would bring its names to each program.
  std::array<std::uint64_t, 2> blocked_{};
};

}  // namespace troupe::clients
