#include "base/thread_name.hpp"

#include <pthread.h>
#include <sys/prctl.h>

#include <array>

namespace troupe::base {

namespace {

using ThreadName = std::array<char, 16>;

/// What the first named thread had inherited. Later ones may inherit a name of ours.
ThreadName program_thread_name{};
thread_local ThreadName given_thread_name{};

ThreadName present_thread_name() {
  ThreadName name{};
  (void)::prctl(PR_GET_NAME, name.data());
  return name;
}

/// The forking thread becomes the child's main thread, by whose name `ps` and `pkill` find it.
void restore_name_in_child() {
  if (present_thread_name() == given_thread_name) {  // a name that the user has set stays
    (void)::prctl(PR_SET_NAME, program_thread_name.data());
  }
}

}  // namespace

void name_this_thread(std::string_view name) {
  // Unlike the guard of a static, pthread_once() survives a fork() by another thread.
  static pthread_once_t once = PTHREAD_ONCE_INIT;
  (void)::pthread_once(&once, [] {
    program_thread_name = present_thread_name();
    (void)::pthread_atfork(nullptr, nullptr, &restore_name_in_child);
  });
  given_thread_name = {};
  name.copy(given_thread_name.data(), given_thread_name.size() - 1);
  (void)::pthread_setname_np(::pthread_self(), given_thread_name.data());
}

}  // namespace troupe::base
