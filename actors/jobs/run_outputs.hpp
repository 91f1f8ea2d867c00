#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/state/job_context.hpp"

namespace troupe::actors {

/// A host that also hears what the child processes of its jobs do. Thread-safe.
class ProcessHost : public detail::JobHost {
 public:
  /// Null for no job, and for one that nobody watches.
  [[nodiscard]] static ProcessHost* of(const detail::JobState* job) {
    return job != nullptr ? dynamic_cast<ProcessHost*>(job->host.get()) : nullptr;
  }

  virtual void on_output(const detail::JobState& job, std::string_view part) = 0;
  virtual void on_processor_use(const detail::JobState& job) = 0;
  /// A program has exited, and the rest of its group gets its grace; or that wait is over. The job
  /// gets this time back at its limit, so a helper in the background cannot make it time out.
  virtual void on_grace(const detail::JobState& job, bool begins) = 0;
  /// Until its time limit, without the time that it gets back. Empty without a limit.
  [[nodiscard]] virtual std::optional<base::Duration> time_left(const detail::JobState& job) = 0;
};

/// A position in the output of one job on one node.
struct OutputPlace {
  std::uint64_t serial = 0;  ///< of the run. It grows from run to run
  std::uint64_t offset = 0;
  TROUPE_MESSAGE(OutputPlace, serial, offset)
};

/// The output of one run, from some position up to its present end.
struct RunOutput {
  OutputPlace start{};
  base::Bytes bytes{};
  std::uint32_t attempt = 0;
  std::string receiver{};
  std::uint32_t type_id = 0;
  base::Duration age{};  ///< since it began
  bool has_ended = false;
  bool has_process = false;  ///< now
  TROUPE_MESSAGE(RunOutput, start, bytes, attempt, receiver, type_id, age, has_ended, has_process)
};

/// The ends of what the runs of one node have printed. That of an ended run stays for a while, so
/// that a reader gets its last words.
///
/// Not thread-safe. The open runs share one budget, and the ended ones another. Each drops its
/// oldest bytes first, which a reader can tell by the offsets.
class RunOutputs {
 public:
  static constexpr std::size_t run_bytes_max = std::size_t{256} << 10U;
  static constexpr std::size_t open_bytes_max = std::size_t{4} << 20U;
  static constexpr std::size_t ended_bytes_max = std::size_t{1} << 20U;
  static constexpr std::size_t ended_runs_max = 256;
  /// Longer than a reader waits for a batch whose node has died.
  static constexpr base::Duration ended_kept = std::chrono::minutes{5};

  struct Origin {
    std::string job{};  ///< its id
    std::uint32_t attempt = 0;
    std::string receiver{};
    std::uint32_t type_id = 0;
    base::TimePoint began{};
  };

  explicit RunOutputs(const base::Clock& clock) : clock_(clock) {}

  /// Without effect if the run is open.
  void open(std::uint64_t run, Origin origin);
  /// Requires an open run.
  void add(std::uint64_t run, std::string_view part);
  /// Without effect unless the run is open.
  void end(std::uint64_t run);
  void drop_old();
  /// The run of that position, if it is kept, and the later ones of the job, in their order.
  [[nodiscard]] std::vector<RunOutput> read(std::string_view job, OutputPlace from);

 private:
  struct Tail {
    Origin origin;
    std::uint64_t serial = 0;
    std::deque<char> bytes{};
    std::uint64_t dropped = 0;
    base::TimePoint ended_at = base::time_never;
    bool has_reader = false;

    void keep_last(std::size_t count);
  };

  /// A power of two, so that it seldom changes.
  [[nodiscard]] std::size_t share() const;

  const base::Clock& clock_;
  std::map<std::uint64_t, Tail> open_;
  std::deque<Tail> ended_;  ///< the oldest first
  std::size_t ended_bytes_ = 0;
  std::uint64_t last_serial_ = 0;
};

}  // namespace troupe::actors
