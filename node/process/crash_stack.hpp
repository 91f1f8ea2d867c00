#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

namespace troupe::node {

/// The calls that have led a thread to its end. Plain data, which another process of the same
/// program can read. Not thread-safe.
class CrashStack {
 public:
  static constexpr std::size_t frames_max = 64;

  /// Call it once before any capture(), which must not be the first to use the unwinder.
  static void prepare();
  /// For the handler of SIGSEGV and SIGBUS: if capture() has run into a broken stack on this
  /// thread, it goes on there with the frames that it has. Otherwise it returns.
  static void leave_broken_walk();

  /// Takes this thread's stack: from the interrupted code on, or with a null `signal_context` from
  /// the caller on. Safe in a signal handler.
  void capture(void* signal_context);
  /// Writes the files and addresses, without names. Safe in a signal handler.
  void write_plain(int descriptor) const;

  [[nodiscard]] bool is_empty() const { return count_ == 0; }
  /// For each frame a line break and `#0 FUNCTION (FILE+0x1a2b)`. It reads the names from the
  /// files.
  [[nodiscard]] std::string text() const;
  /// Writes text() as one event of the log.
  void log() const;

 private:
  static constexpr std::size_t files_max = 12;
  using Path = std::array<char, 512>;
  struct Frame {
    std::uintptr_t address = 0;    ///< as addr2line takes it
    std::size_t file = files_max;  ///< that value: none
  };
  struct Walk;

  void walk(bool begins_at_signal);
  void add(std::uintptr_t address);
  [[nodiscard]] const char* path_of(const Frame& frame) const;

  std::size_t count_ = 0;
  std::size_t file_count_ = 0;
  std::array<Frame, frames_max> frames_{};
  std::array<Path, files_max> files_{};  ///< an empty path is the program
};

}  // namespace troupe::node
