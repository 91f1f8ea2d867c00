#pragma once

namespace troupe::actors {

/// Prepares this thread for a handler that ends the process. The thread gets a stack for signals,
/// because its own may have overflowed.
void guard_this_thread();

/// The function is called when a guarded thread ends or calls exit(), before any static object is
/// destroyed.
void call_at_end_of_guarded_threads(void (*function)());

}  // namespace troupe::actors
