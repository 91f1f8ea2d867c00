#include "store/process_lock.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>

#include "store/local_folder.hpp"

namespace troupe::store {

// flock() and not fcntl(): the latter's locks vanish when any descriptor of the file is closed.

base::Result<ProcessLock> ProcessLock::take(const std::string& path, IfHeld if_held) {
  const int how = if_held == IfHeld::wait ? LOCK_EX : LOCK_EX | LOCK_NB;
  base::Descriptor file{::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600)};
  if (file && TEMP_FAILURE_RETRY(flock(file.number(), how)) == 0) {
    return ProcessLock{std::move(file)};
  }
  return file && errno == EWOULDBLOCK
             ? base::Error{base::Errc::already_exists, path + " is locked by another process"}
             : system_error(path);
}

bool is_owner_dead(const std::string& path) {
  const base::Descriptor file = open_to_read(path);
  // A shared lock, so that two processes may look at the same time.
  return file && flock(file.number(), LOCK_SH | LOCK_NB) == 0;
}

}  // namespace troupe::store
