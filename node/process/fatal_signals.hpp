#pragma once

namespace troupe::node {

/// Called on a thread that is about to end its process, perhaps in a signal handler. `signal` is 0
/// for exit(). A thread may report one end several times.
using OnProcessEnd = void (*)(int signal, const char* cause);

/// Reports faults, abort() and exit() from now on. Afterwards each signal does what it did before:
/// it calls the program's handler, or dumps the core. Signals that were sent by kill() are not
/// reported, nor those of a forked child. Only the first call counts.
void catch_fatal_signals(OnProcessEnd report);

/// The program's own handler has saved the process from this signal. From now on it runs first.
void note_recovery(int signal);

}  // namespace troupe::node
