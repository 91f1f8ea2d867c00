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

/// Blocks and discards the signals that a write may send to its own thread.
class NoSignalsOfWriting {
 public:
  NoSignalsOfWriting() {
    ::sigemptyset(&signals_);
    ::sigaddset(&signals_, SIGPIPE);
    ::sigaddset(&signals_, SIGXFSZ);
    ::pthread_sigmask(SIG_BLOCK, &signals_, &before_);
  }
  ~NoSignalsOfWriting() {
    if (has_failed_) {
      constexpr timespec at_once{};
      ::sigtimedwait(&signals_, nullptr, &at_once);
    }
    ::pthread_sigmask(SIG_SETMASK, &before_, nullptr);
  }
  NoSignalsOfWriting(const NoSignalsOfWriting&) = delete;
  NoSignalsOfWriting& operator=(const NoSignalsOfWriting&) = delete;

  void note_failure() { has_failed_ = true; }

 private:
  sigset_t signals_{};
  sigset_t before_{};
  bool has_failed_ = false;
};

bool takes_more(int descriptor, bool waits) {
  pollfd asked{.fd = descriptor, .events = POLLOUT, .revents = 0};
  return TEMP_FAILURE_RETRY(::poll(&asked, 1, waits ? -1 : 0)) == 1 &&
         (asked.revents & (POLLERR | POLLNVAL)) == 0;
}

}  // namespace

bool LineWriter::write(std::string_view line) {
  NoSignalsOfWriting signals;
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
        signals.note_failure();
        return false;
      }
      is_within_line_ = true;
      text.remove_prefix(static_cast<std::size_t>(written));
    }
    is_within_line_ = false;
    return true;
  };
  return (!is_within_line_ || put("\n")) && put(line);
}

}  // namespace troupe::base
