#pragma once

namespace troupe::node {

struct ProcessEnd {
  int signal = 0;  ///< 0 for exit()
  const char* cause = nullptr;
  void* context = nullptr;  ///< of the signal; see CrashStack::capture()
  /// It is a signal, and no handler of the program is left that could save the process.
  bool is_certain = false;
};

/// Called on a thread that is about to end its process, perhaps in a signal handler. A thread may
/// report one end several times.
using OnProcessEnd = void (*)(const ProcessEnd& end);

/// Reports faults, abort() and exit() from now on. Afterwards each signal does what it did before:
/// it calls the program's handler, or dumps the core. Signals that were sent by kill() are not
/// reported, nor those of a forked child. Only the first call counts.
void catch_fatal_signals(OnProcessEnd report);
/// The same, but leaves alone exit(), and each signal for which the program has a handler.
void catch_unhandled_signals(OnProcessEnd report);

/// The program's own handler has saved the process from this signal. From now on it runs first.
void note_recovery(int signal);

}  // namespace troupe::node
