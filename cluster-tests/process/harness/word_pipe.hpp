#pragma once

#include <string>
#include <thread>

namespace troupe::cluster_tests {

/// A named pipe with the lines {"text": "word 0"}, {"text": "word 1"}, … for `ask --each-line`.
/// They go on until end(), so a fault meets the command at work, however fast the nodes are.
///
/// Owned by one thread. Aborts if the pipe cannot be made.
class WordPipe {
 public:
  explicit WordPipe(std::string path);
  ~WordPipe();
  WordPipe(const WordPipe&) = delete;
  WordPipe& operator=(const WordPipe&) = delete;

  [[nodiscard]] const std::string& path() const { return path_; }

  /// Adds a last line and closes the pipe, which its reader must have opened. Does not wait for the
  /// reader. Returns what an echo answers to all lines.
  std::string end();

 private:
  /// False if the pipe is full.
  bool write_line();

  std::string path_;
  int pipe_ = -1;
  int lines_ = 0;
  std::jthread writer_;
};

}  // namespace troupe::cluster_tests
