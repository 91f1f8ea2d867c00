#pragma once

#include <pthread.h>

#include <csignal>
#include <initializer_list>

namespace troupe::base {

/// Blocks, on this thread and for a scope, the signals that a program may wait for. Threads that
/// begin meanwhile inherit the mask. Faults and the signals of profilers stay as they are.
class BlockedSignals {
 public:
  explicit BlockedSignals(bool blocks = true) : blocks_(blocks) {
    if (!blocks_) {
      return;
    }
    sigset_t blocked{};
    ::sigemptyset(&blocked);
    for (const int number : {SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2, SIGALRM, SIGCHLD,
                             SIGWINCH, SIGTSTP, SIGCONT, SIGIO}) {
      ::sigaddset(&blocked, number);
    }
    for (int number = SIGRTMIN; number <= SIGRTMAX; ++number) {
      ::sigaddset(&blocked, number);
    }
    ::pthread_sigmask(SIG_BLOCK, &blocked, &before_);
  }
  ~BlockedSignals() {
    if (blocks_) {
      ::pthread_sigmask(SIG_SETMASK, &before_, nullptr);
    }
  }
  BlockedSignals(const BlockedSignals&) = delete;
  BlockedSignals& operator=(const BlockedSignals&) = delete;

 private:
  const bool blocks_;
  sigset_t before_{};
};

}  // namespace troupe::base
