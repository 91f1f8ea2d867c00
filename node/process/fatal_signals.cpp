#include "node/process/fatal_signals.hpp"

#include <pthread.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <mutex>

#include "actors/activation.hpp"
#include "actors/scheduler/thread_guard.hpp"
#include "node/process/crash_stack.hpp"

namespace troupe::node {

namespace {

struct FatalSignal {
  int number = 0;
  const char* name = nullptr;
  struct sigaction earlier{};
  std::atomic<bool> may_recover{false};
  std::atomic<bool> is_caught{false};
};

// __builtin_trap() raises SIGTRAP on ARM.
std::array<FatalSignal, 6> fatal_signals{{{SIGSEGV, "SIGSEGV"},
                                          {SIGABRT, "SIGABRT"},
                                          {SIGBUS, "SIGBUS"},
                                          {SIGFPE, "SIGFPE"},
                                          {SIGILL, "SIGILL"},
                                          {SIGTRAP, "SIGTRAP"}}};
std::atomic<OnProcessEnd> on_process_end{nullptr};
std::atomic<pid_t> catching_process{0};
constexpr std::array foreign_signals{SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2, SIGALRM};
/// By number: whether the threads of any node have begun with this signal blocked.
std::array<std::atomic<bool>, NSIG> blocked_at_start{};
/// The program's handler runs on this thread, for a fatal signal that came from outside.
constinit thread_local bool is_passing_foreign_signal = false;

/// A program may answer SIGTERM with exit() or abort(), on a thread that the kernel has chosen.
/// While the handler of a signal runs, that signal is blocked.
bool is_in_foreign_handler(const sigset_t& blocked) {
  return std::ranges::any_of(foreign_signals, [&](int signal) {
    return ::sigismember(&blocked, signal) == 1 &&
           !blocked_at_start[static_cast<std::size_t>(signal)];
  });
}

bool is_raised_by_this_thread(const siginfo_t* info, const void* context) {
  if (info == nullptr || context == nullptr) {
    return false;  // a later handler has called this one without them
  }
  return info->si_code > 0 ||
         (info->si_code == SI_TKILL && info->si_pid == ::getpid() &&
          !is_in_foreign_handler(static_cast<const ucontext_t*>(context)->uc_sigmask));
}

void report_end(const ProcessEnd& end) {
  if (::getpid() == catching_process && !is_passing_foreign_signal) {
    on_process_end.load()(end);
  }
}

void report_exit() {
  sigset_t blocked{};
  ::pthread_sigmask(SIG_BLOCK, nullptr, &blocked);
  if (!is_in_foreign_handler(blocked)) {
    report_end({.cause = "exit()"});
  }
}

/// A handler may end its program on purpose, with exit(0), in each run.
void report_failed_exit(int status, void* /*argument*/) {
  if (status != 0) {
    report_exit();
  }
}

/// exit() runs the destructors of its thread first, and then the newest function of on_exit(). Only
/// that one learns the status, and it comes before the program's static objects are destroyed.
void await_exit_status() {
  if (actors::Activation::current()) {
    (void)::on_exit(&report_failed_exit, nullptr);
  }
}

void pass_signal_on(const FatalSignal& fatal, siginfo_t* info, void* context) {
  const struct sigaction& earlier = fatal.earlier;
  if (earlier.sa_handler == SIG_DFL ||
      (static_cast<unsigned>(earlier.sa_flags) & SA_RESETHAND) != 0) {
    (void)std::signal(fatal.number, SIG_DFL);
  }
  if (earlier.sa_handler == SIG_DFL) {
    // It comes when this handler has returned, so the core shows the fault and its address.
    if (::syscall(SYS_rt_tgsigqueueinfo, ::getpid(), ::gettid(), fatal.number, info) != 0) {
      (void)std::raise(fatal.number);
    }
  } else if ((earlier.sa_flags & SA_SIGINFO) != 0) {
    earlier.sa_sigaction(fatal.number, info, context);
  } else {
    earlier.sa_handler(fatal.number);
  }
}

bool has_default_action(int signal) {
  struct sigaction now{};
  return ::sigaction(signal, nullptr, &now) == 0 && now.sa_handler == SIG_DFL;
}

void on_fatal_signal(int number, siginfo_t* info, void* context) {
  if (number == SIGSEGV || number == SIGBUS) {
    CrashStack::leave_broken_walk();
  }
  const int error_before = errno;
  const bool is_of_this_thread = is_raised_by_this_thread(info, context);
  for (const FatalSignal& fatal : fatal_signals) {
    if (fatal.number != number) {
      continue;
    }
    // The program's handler may never return.
    if (is_of_this_thread && !fatal.may_recover) {
      report_end({number, fatal.name, context, fatal.earlier.sa_handler == SIG_DFL});
    }
    errno = error_before;
    const bool was_foreign = is_passing_foreign_signal;
    is_passing_foreign_signal = was_foreign || !is_of_this_thread;
    pass_signal_on(fatal, info, context);
    is_passing_foreign_signal = was_foreign;
    if (is_of_this_thread && has_default_action(number)) {
      report_end({number, fatal.name, context, true});
    }
  }
  errno = error_before;
}

void catch_fatal_signal(FatalSignal& fatal) {
  if (fatal.is_caught.exchange(true)) {
    return;
  }
  ::sigaction(fatal.number, nullptr, &fatal.earlier);
  struct sigaction action = fatal.earlier;
  action.sa_sigaction = &on_fatal_signal;
  action.sa_flags = (action.sa_flags & (SA_NODEFER | SA_RESTART)) | SA_SIGINFO | SA_ONSTACK;
  if (fatal.earlier.sa_handler != SIG_IGN) {
    ::sigaction(fatal.number, &action, nullptr);
  }
}

/// A handler that the program has installed since stays, and may still call ours.
void release_fatal_signals_in_child() {
  for (FatalSignal& fatal : fatal_signals) {
    struct sigaction now{};
    if (::sigaction(fatal.number, nullptr, &now) == 0 && now.sa_sigaction == &on_fatal_signal) {
      ::sigaction(fatal.number, &fatal.earlier, nullptr);
      fatal.is_caught = false;
    }
  }
}

void begin_reports(OnProcessEnd report) {
  catching_process = ::getpid();
  sigset_t blocked{};
  ::pthread_sigmask(SIG_BLOCK, nullptr, &blocked);
  for (const int signal : foreign_signals) {
    if (::sigismember(&blocked, signal) == 1) {
      blocked_at_start[static_cast<std::size_t>(signal)] = true;
    }
  }
  static std::once_flag once;
  std::call_once(once, [report] {
    on_process_end = report;
    CrashStack::prepare();
    (void)::pthread_atfork(nullptr, nullptr, &release_fatal_signals_in_child);
  });
}

}  // namespace

void catch_unhandled_signals(OnProcessEnd report) {
  begin_reports(report);
  for (FatalSignal& fatal : fatal_signals) {
    if (has_default_action(fatal.number)) {
      catch_fatal_signal(fatal);
    }
  }
}

void catch_fatal_signals(OnProcessEnd report) {
  begin_reports(report);
  static std::once_flag once;
  std::call_once(once, [] {
    actors::call_at_end_of_guarded_threads(&await_exit_status);
    (void)::on_exit(&report_failed_exit, nullptr);  // for the threads of the user's own schedulers
    (void)std::at_quick_exit(&report_exit);
  });
  std::ranges::for_each(fatal_signals, catch_fatal_signal);
}

void note_recovery(int signal) {
  for (FatalSignal& fatal : fatal_signals) {
    if (fatal.number == signal) {
      fatal.may_recover = true;
    }
  }
}

}  // namespace troupe::node
