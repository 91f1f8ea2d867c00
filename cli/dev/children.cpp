#include "cli/dev/children.hpp"

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <asio/io_context.hpp>
#include <asio/signal_set.hpp>
#include <cerrno>
#include <csignal>
#include <cstring>

namespace troupe::cli {

namespace {

constexpr int signals_caught[] = {SIGINT, SIGTERM, SIGHUP, SIGCHLD};

std::string how_ended(int status) {
  return WIFSIGNALED(status) ? "signal " + std::to_string(WTERMSIG(status))
                             : "exit code " + std::to_string(WEXITSTATUS(status));
}

/// Runs in the new process. Only async-signal-safe calls are allowed here.
[[noreturn]] void become(char* const* words, pid_t parent) {
  // In its own process group it does not get ctrl-c. The parent forwards it.
  setpgid(0, 0);
  prctl(PR_SET_PDEATHSIG, SIGTERM);
  if (getppid() != parent) {
    _exit(0);
  }
  // Until exec the handlers of the parent are still active here, and would report signals to it.
  for (const int caught : signals_caught) {
    std::signal(caught, SIG_DFL);
  }
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, nullptr);
  execv(words[0], words);
  _exit(127);
}

}  // namespace

struct Children::Signals {
  asio::io_context io;
  asio::signal_set set{io};
};

Children::Children() : signals_(std::make_unique<Signals>()) {
  for (const int caught : signals_caught) {
    signals_->set.add(caught);
  }
  expect_signal();
}

Children::~Children() {
  for (const auto& [pid, name] : running_) {
    kill(pid, SIGKILL);
  }
  for (const auto& [pid, name] : running_) {
    waitpid(pid, nullptr, 0);
  }
}

base::Result<void> Children::start(const ChildCommand& command) {
  if (access(command.words.at(0).c_str(), X_OK) != 0) {
    return base::Error{base::Errc::not_found, command.words[0] + ": " + std::strerror(errno)};
  }
  std::vector<char*> words;
  for (const auto& word : command.words) {
    words.push_back(const_cast<char*>(word.c_str()));  // execv's signature predates const
  }
  words.push_back(nullptr);
  const pid_t parent = getpid();
  sigset_t all{};
  sigset_t before{};
  sigfillset(&all);
  sigprocmask(SIG_SETMASK, &all, &before);
  const pid_t pid = fork();
  if (pid == 0) {
    become(words.data(), parent);
  }
  sigprocmask(SIG_SETMASK, &before, nullptr);
  if (pid < 0) {
    return base::Error{base::Errc::unavailable, std::strerror(errno)};
  }
  running_[pid] = command.name;
  return {};
}

void Children::poll() {
  signals_->io.poll();
}

void Children::wait() {
  signals_->io.run_one();
  poll();
}

void Children::stop() {
  for (const auto& [pid, name] : running_) {
    kill(pid, stop_requested_ ? SIGKILL : SIGTERM);
  }
  stop_requested_ = true;
}

void Children::expect_signal() {
  signals_->set.async_wait([this](const asio::error_code& error, int signal) {
    if (error) {
      return;
    }
    if (signal == SIGCHLD) {
      reap();
    } else {
      stop();
    }
    expect_signal();
  });
}

void Children::reap() {
  std::erase_if(running_, [this](const auto& child) {
    int status = 0;
    const bool has_ended = waitpid(child.first, &status, WNOHANG) == child.first;
    if (has_ended) {
      ended_.push_back({child.second, how_ended(status)});
    }
    return has_ended;
  });
}

}  // namespace troupe::cli
