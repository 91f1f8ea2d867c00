#include "cluster-tests/process/harness/word_pipe.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <utility>

#include "base/check.hpp"

namespace troupe::cluster_tests {

WordPipe::WordPipe(std::string path) : path_{std::move(path)} {
  TROUPE_CHECK(::mkfifo(path_.c_str(), S_IRUSR | S_IWUSR) == 0, "the pipe's path is free");
  // As a reader too, so that a command that ends early causes no SIGPIPE.
  pipe_ = ::open(path_.c_str(), O_RDWR | O_NONBLOCK | O_CLOEXEC);
  TROUPE_CHECK(pipe_ >= 0, "the pipe opens");
  writer_ = std::jthread{[this](const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      if (!write_line()) {
        pollfd room{.fd = pipe_, .events = POLLOUT, .revents = 0};
        ::poll(&room, 1, 20);
      }
    }
  }};
}

WordPipe::~WordPipe() {
  if (writer_.joinable()) {
    end();
  }
}

std::string WordPipe::end() {
  writer_.request_stop();
  writer_.join();
  // The pipe may be full, and its reader gone.
  ::fcntl(pipe_, F_SETPIPE_SZ, 2 * ::fcntl(pipe_, F_GETPIPE_SZ));
  TROUPE_CHECK(write_line(), "the pipe has grown");
  ::close(pipe_);
  std::string words;
  for (int line = 0; line < lines_; ++line) {
    words += "word " + std::to_string(line) + "\n";
  }
  return words;
}

bool WordPipe::write_line() {
  const std::string line = R"({"text": "word )" + std::to_string(lines_) + "\"}\n";
  // A pipe takes so short a line whole or not at all.
  if (::write(pipe_, line.data(), line.size()) < 0) {
    return false;
  }
  ++lines_;
  return true;
}

}  // namespace troupe::cluster_tests
