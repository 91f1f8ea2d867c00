#pragma once

#include <string_view>

namespace troupe::base {

/// Writes lines to a file descriptor and never waits for its reader. The program gets no SIGPIPE
/// and no SIGXFSZ.
///
/// Not thread-safe. Does not own the descriptor.
class LineWriter {
 public:
  explicit LineWriter(int descriptor) : descriptor_(descriptor) {}

  /// `line` ends in a line feed. False if some of it was not written, because the reader is slow or
  /// gone, or the disk is full.
  [[nodiscard]] bool write(std::string_view line);
  /// From now on write() does wait for a slow reader.
  void wait_for_reader() { waits_ = true; }

 private:
  const int descriptor_;
  bool waits_ = false;
  bool is_within_line_ = false;
};

}  // namespace troupe::base
