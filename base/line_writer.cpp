#include "base/line_writer.hpp"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <ctime>

namespace troupe::base {

namespace {

bool takes_more(int descriptor, bool waits) {
  pollfd asked{.fd = descriptor, .events = POLLOUT, .revents = 0};
  return TEMP_FAILURE_RETRY(::poll(&asked, 1, waits ? -1 : 0)) == 1 &&
         (asked.revents & (POLLERR | POLLNVAL)) == 0;
}

}  // namespace

bool LineWriter::write(std::string_view line) {
  const auto put = [&](std::string_view text) {
    while (!text.empty()) {
      // A pipe accepts this many bytes at once, or none.
      const std::size_t size = std::min<std::size_t>(text.size(), PIPE_BUF);
      const ssize_t written =
          takes_more(descriptor_, waits_) ? ::write(descriptor_, text.data(), size) : 0;
      if (written < 0 && errno == EINTR) {
        continue;
      }
      if (written <= 0) {
        return false;
      }
      is_within_line_ = true;
      text.remove_prefix(static_cast<std::size_t>(written));
    }
    is_within_line_ = false;
    return true;
  };

  // A write that fails may send one of these signals to its own thread, which discards it.
  sigset_t signals{};
  sigset_t before{};
  ::sigemptyset(&signals);
  ::sigaddset(&signals, SIGPIPE);
  ::sigaddset(&signals, SIGXFSZ);
  ::pthread_sigmask(SIG_BLOCK, &signals, &before);
  const bool is_written = (!is_within_line_ || put("\n")) && put(line);
  if (!is_written) {
    constexpr timespec at_once{};
    ::sigtimedwait(&signals, nullptr, &at_once);
  }
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return is_written;
}

}  // namespace troupe::base
