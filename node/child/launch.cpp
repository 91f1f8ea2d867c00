#include "node/child/launch.hpp"

#include <fcntl.h>
#include <pthread.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <system_error>

// Between vfork() and execve() the child runs in its parent's memory. It allocates nothing there,
// and takes no lock. posix_spawn() would do the same, but cannot tell the keeper of the child
// before its program runs, so a node that is killed in that moment would leave the child's group
// behind.

namespace troupe::node {

namespace {

constexpr int exit_not_started = 127;

struct LaunchVectors {
  std::vector<char*> arguments;
  std::vector<char*> environment;
  int terminal = -1;
};

/// That of this process, or -1.
int controlling_terminal() {
  static const int terminal = ::open("/dev/tty", O_RDWR | O_CLOEXEC | O_NONBLOCK);
  return terminal;
}

std::vector<char*> pointers_to(std::vector<std::string>& texts) {
  std::vector<char*> pointers;
  pointers.reserve(texts.size() + 1);
  for (std::string& text : texts) {
    pointers.push_back(text.data());
  }
  pointers.push_back(nullptr);
  return pointers;
}

bool arrange_descriptors(std::vector<int>& descriptors) {
  const int count = static_cast<int>(descriptors.size());
  for (int& descriptor : descriptors) {
    if (descriptor < 0) {
      descriptor = ::open("/dev/null", O_RDWR);
    }
    // Or it could be overwritten before its turn.
    if (descriptor >= 0 && descriptor < count) {
      descriptor = ::fcntl(descriptor, F_DUPFD, count);
    }
    if (descriptor < 0) {
      return false;  // while errno still tells of the shortage
    }
  }
  int number = 0;
  for (const int descriptor : descriptors) {
    if (::dup2(descriptor, number++) < 0) {
      return false;
    }
  }
  ::closefrom(count);  // libraries open files without O_CLOEXEC
  return true;
}

/// execve() alone would keep the mask, and each signal that is ignored. It is enough for real-time
/// signals, which programs handle but do not ignore, and which no terminal sends before it.
void reset_all_signals() {
  constexpr int standard_signals_end = 32;
  struct sigaction action{};
  action.sa_handler = SIG_DFL;
  for (int number = 1; number < standard_signals_end; ++number) {
    (void)::sigaction(number, &action, nullptr);
  }
  sigset_t none{};
  ::sigemptyset(&none);
  ::pthread_sigmask(SIG_SETMASK, &none, nullptr);
}

void offer_to_memory_killer() {
  if (const int file = ::open("/proc/self/oom_score_adj", O_WRONLY); file >= 0) {
    [[maybe_unused]] const ssize_t written = ::write(file, "1000", 4);
    ::close(file);
  }
}

[[gnu::noinline]] void become_child(Launch& what, const LaunchVectors& vectors) {
  (void)::setpgid(0, 0);
  // A prompt for a password would freeze the child in silence. Without a terminal it fails.
  if (vectors.terminal >= 0) {
    (void)::ioctl(vectors.terminal, TIOCNOTTY);
  }
  if (what.group_slot != nullptr) {
    // While this process still holds the keeper's pipe open, so the keeper cannot miss it.
    what.group_slot->group = ::getpid();
    (void)::prctl(PR_SET_PDEATHSIG, SIGKILL);  // for the case that the keeper is killed too
    offer_to_memory_killer();
  }
  if (arrange_descriptors(what.descriptors) &&
      (what.folder.empty() || ::chdir(what.folder.c_str()) == 0)) {
    reset_all_signals();
    if (what.function != nullptr) {
      what.function();
    } else {
      ::execve(what.program.c_str(), vectors.arguments.data(), vectors.environment.data());
    }
  }
  if (what.group_slot != nullptr) {
    what.group_slot->start_error = errno;
  }
  ::syscall(SYS_exit_group, exit_not_started);  // sanitizers do work of their own in _exit()
}

[[gnu::noinline]] pid_t share_memory_until_exec(Launch& what, const LaunchVectors& vectors) {
  // NOLINTNEXTLINE(bugprone-unsafe-functions): see the head of this file
  const pid_t child = ::vfork();
  if (child == 0) {
    become_child(what, vectors);
    ::_exit(exit_not_started);
  }
  return child;
}

}  // namespace

base::Result<pid_t> launch(Launch what) {
  const LaunchVectors vectors{pointers_to(what.arguments), pointers_to(what.environment),
                              controlling_terminal()};
  // No handler of this process may run in the child.
  sigset_t all{};
  sigset_t before{};
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  const pid_t child = what.function == nullptr ? share_memory_until_exec(what, vectors) : ::fork();
  if (child == 0) {
    become_child(what, vectors);
  }
  const int error = errno;
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  if (child < 0) {
    errno = error;
    return error_of_system("the system makes no further process");
  }
  return child;
}

base::Error error_of_system(const std::string& what) {
  const int error = errno;
  return {base::Errc::unavailable, what + ": " + std::generic_category().message(error)};
}

}  // namespace troupe::node
