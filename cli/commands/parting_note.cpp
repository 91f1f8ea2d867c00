#include "cli/commands/parting_note.hpp"

#include <unistd.h>

#include <atomic>

namespace troupe::cli {

namespace {

constexpr std::array<int, 4> parting_signals{SIGINT, SIGTERM, SIGHUP, SIGPIPE};

/// A handler of signals has no arguments of ours, and may run on any thread.
struct Parting {
  static constexpr int is_idle = 0;
  static constexpr int is_renewing = -1;

  /// Else the number of the signal that has come. Only the thread that leaves is_idle uses the
  /// text.
  std::atomic<int> state{is_idle};
  std::array<char, 4'096> text{};
  std::size_t size = 0;
};
Parting parting_state;  // NOLINT(cppcoreguidelines-avoid-non-const-global-variables)

void end_by_signal(int signal) {
  (void)std::signal(signal, SIG_DFL);
  sigset_t own{};
  sigemptyset(&own);
  sigaddset(&own, signal);
  pthread_sigmask(SIG_UNBLOCK, &own, nullptr);
  (void)std::raise(signal);
  // The first process of a container outlives its own signal.
  constexpr int code_of_signals = 128;
  ::_exit(code_of_signals + signal);
}

void part_by_signal(int signal) {
  [[maybe_unused]] const auto written =
      ::write(STDERR_FILENO, parting_state.text.data(), parting_state.size);
  end_by_signal(signal);
}

void on_parting_signal(int signal) {
  const int before = parting_state.state.exchange(signal);
  if (before == Parting::is_idle) {
    part_by_signal(signal);
  } else if (before != Parting::is_renewing) {
    end_by_signal(signal);
  }
}

}  // namespace

PartingNote::PartingNote(ClosedPipe closed_pipe) {
  parting_state.size = 0;
  struct sigaction action{};
  action.sa_handler = on_parting_signal;
  action.sa_flags = SA_RESTART;
  for (std::size_t at = 0; at < parting_signals.size(); ++at) {
    sigaction(parting_signals.at(at), nullptr, &former_.at(at));
    const bool parts = parting_signals.at(at) != SIGPIPE || closed_pipe == ClosedPipe::parts;
    if (parts && former_.at(at).sa_handler != SIG_IGN) {  // as for a job in the background
      sigaction(parting_signals.at(at), &action, nullptr);
    }
  }
}

PartingNote::~PartingNote() {
  for (std::size_t at = 0; at < parting_signals.size(); ++at) {
    sigaction(parting_signals.at(at), &former_.at(at), nullptr);
  }
}

// NOLINTNEXTLINE(readability-convert-member-functions-to-static): it needs the handlers
void PartingNote::renew(const std::function<std::string()>& step) const {
  int state = Parting::is_idle;
  while (!parting_state.state.compare_exchange_strong(state, Parting::is_renewing)) {
    pause();  // another thread is ending the program
    state = Parting::is_idle;
  }
  parting_state.size = step().copy(parting_state.text.data(), parting_state.text.size());
  state = Parting::is_renewing;
  if (!parting_state.state.compare_exchange_strong(state, Parting::is_idle)) {
    part_by_signal(state);
  }
}

}  // namespace troupe::cli
