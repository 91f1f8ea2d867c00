#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <vector>

namespace troupe::bench {

/// One run of the `troupe` beside this program.
///
/// Not thread-safe. It does not fork, which would stall a large node in this process. If the
/// command fails, the program ends.
class RunningCommand {
 public:
  explicit RunningCommand(std::vector<std::string> words);
  ~RunningCommand();
  RunningCommand(const RunningCommand&) = delete;
  RunningCommand& operator=(const RunningCommand&) = delete;

  /// Does not block.
  [[nodiscard]] bool has_ended();
  [[nodiscard]] std::int64_t printed_lines() const;

 private:
  const int output_;
  pid_t pid_ = 0;  ///< 0 after its end
};

}  // namespace troupe::bench
