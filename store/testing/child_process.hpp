#pragma once

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <functional>

#include "base/check.hpp"

namespace troupe::store::testing {

/// A process that runs a function until it is killed, at the latest by the destructor.
class ChildProcess {
 public:
  /// Sends one character to the parent.
  using Report = std::function<void(char)>;

  explicit ChildProcess(const std::function<void(const Report&)>& run) {
    int ends[2];
    TROUPE_CHECK(pipe(ends) == 0, "no pipe");
    id_ = fork();
    if (id_ == 0) {
      close(ends[0]);
      run([&](char c) { (void)!write(ends[1], &c, 1); });
      _exit(0);
    }
    close(ends[1]);
    reports_ = ends[0];
  }
  ~ChildProcess() {
    kill();
    close(reports_);
  }
  ChildProcess(const ChildProcess&) = delete;
  ChildProcess& operator=(const ChildProcess&) = delete;

  [[noreturn]] static void wait_for_ever() {
    for (;;) {
      pause();
    }
  }

  /// Waits for the next report; 0 once the process has ended.
  [[nodiscard]] char next_report() const {
    char c = 0;
    return read(reports_, &c, 1) == 1 ? c : '\0';
  }
  /// Returns once the process stands still.
  void freeze() const {
    ::kill(id_, SIGSTOP);
    wait_until_frozen();
  }
  /// For a process that freezes itself.
  void wait_until_frozen() const {
    int status = 0;
    waitpid(id_, &status, WUNTRACED);
  }
  void thaw() const { ::kill(id_, SIGCONT); }
  /// Returns once the process is gone.
  void kill() {
    if (id_ > 0) {
      stop(SIGKILL);
    }
  }
  /// Sends the signal and waits until the process has ended.
  void stop(int signal) {
    ::kill(id_, signal);
    join();
  }
  /// Waits until the function has returned.
  void join() {
    waitpid(id_, nullptr, 0);
    id_ = 0;
  }

 private:
  pid_t id_ = 0;
  int reports_ = -1;
};

}  // namespace troupe::store::testing
