#include "clients/cpp/signal_mask.hpp"

#include <csignal>
#include <cstring>

namespace troupe::clients {

SignalMask SignalMask::of_this_thread() {
  static_assert(sizeof(sigset_t) >= sizeof blocked_);
  sigset_t blocked{};
  pthread_sigmask(SIG_BLOCK, nullptr, &blocked);
  SignalMask mask;
  std::memcpy(mask.blocked_.data(), &blocked, sizeof blocked_);
  return mask;
}

SignalMask SignalMask::all_but_faults() {
  sigset_t blocked{};
  sigfillset(&blocked);
  for (const int fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT, SIGTRAP}) {
    sigdelset(&blocked, fault);
  }
  SignalMask mask;
  std::memcpy(mask.blocked_.data(), &blocked, sizeof blocked_);
  return mask;
}

void SignalMask::apply_during(const std::function<void()>& function) const {
  sigset_t blocked{};
  std::memcpy(&blocked, blocked_.data(), sizeof blocked_);
  sigset_t before{};
  pthread_sigmask(SIG_SETMASK, &blocked, &before);
  try {
    function();
  } catch (...) {
    pthread_sigmask(SIG_SETMASK, &before, nullptr);
    throw;
  }
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

}  // namespace troupe::clients
