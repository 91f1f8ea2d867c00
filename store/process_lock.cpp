#include "store/process_lock.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>

#include "store/local_folder.hpp"

namespace troupe::store {

// flock() and not fcntl(): the latter's locks vanish when any descriptor of the file is closed.

base::Result<ProcessLock> ProcessLock::take(const std::string& path) {
  return take(path, LOCK_EX | LOCK_NB);
}

base::Result<ProcessLock> ProcessLock::wait_for(const std::string& path) {
  return take(path, LOCK_EX);
}

base::Result<ProcessLock> ProcessLock::take(const std::string& path, int how) {
  const int file = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (file < 0) {
    return system_error(path);
  }
  ProcessLock lock{file};
  if (TEMP_FAILURE_RETRY(flock(file, how)) != 0) {
    return errno == EWOULDBLOCK
               ? base::Error{base::Errc::already_exists, path + " is locked by another process"}
               : system_error(path);
  }
  return lock;
}

ProcessLock::~ProcessLock() {
  if (file_ >= 0) {
    ::close(file_);
  }
}

bool is_owner_dead(const std::string& path) {
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) {
    return false;
  }
  // A shared lock, so that two processes may look at the same time.
  const bool is_free = flock(file, LOCK_SH | LOCK_NB) == 0;
  ::close(file);
  return is_free;
}

}  // namespace troupe::store
