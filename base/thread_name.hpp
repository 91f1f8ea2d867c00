#pragma once

#include <string_view>

namespace troupe::base {

/// Gives the calling thread the name that `top -H` and gdb show. The system keeps 15 bytes of it.
///
/// Call it only on a thread that Troupe has started: the main thread's name is that of the process.
/// A child that this thread makes with fork() gets the program's name back.
void name_this_thread(std::string_view name);

}  // namespace troupe::base
