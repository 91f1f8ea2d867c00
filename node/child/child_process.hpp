#pragma once

#include <sys/types.h>

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "actors/state/job_context.hpp"
#include "base/clock.hpp"
#include "base/errors.hpp"
#include "node/child/descriptor.hpp"
#include "node/child/launch.hpp"
#include "node/child/output_end.hpp"

namespace troupe::node {

/// A child process with all that it starts: its process group.
///
/// The child gets none of this process's descriptors and signal handlers. When it ends, the rest of
/// its group is killed. So is the whole group when this object or this process ends, also by
/// `kill -9`; see GroupKeeper.
///
/// Not thread-safe, except for stop(). It has no thread: output is read, and limits are kept, only
/// within wait(). The thread that has started the child must outlive it.
class ChildProcess {
 public:
  enum class Stream : std::uint8_t { output, errors };

  struct Options {
    /// Its `descriptors` get the numbers from 3 on. The first three are made here.
    Launch launch{};
    std::string_view input{};                        ///< all of its standard input
    base::Duration grace = std::chrono::seconds{1};  ///< between SIGTERM and SIGKILL
    std::uint64_t memory_bytes_max = 0;              ///< see memory_of_tree(). 0: no bound
    std::size_t output_bytes_max = 4'096;            ///< of output_end()
    /// Gets all output, in parts.
    std::function<void(Stream, std::string_view)> on_output{};
  };

  struct End {
    int exit_code = 0;  ///< after a signal, 128 and its number. -1: this program has lost it
    int signal = 0;
    int start_error = 0;  ///< an errno, if the program never began
    /// Not 0: it was killed for having more memory than this.
    std::uint64_t passed_memory_bytes = 0;

    /// Follows a subject: "exited with 3", "was ended by SIGSEGV".
    [[nodiscard]] std::string text() const;
  };

  /// While it lives, a stop of the job or of the node stops the child, and the job gets its output.
  class Obedience {
   public:
    Obedience(ChildProcess& child, const actors::JobContext& job, const std::stop_token& node = {});
    ~Obedience();
    Obedience(const Obedience&) = delete;
    Obedience& operator=(const Obedience&) = delete;

   private:
    struct Stop {
      ChildProcess* child;
      void operator()() const { child->stop(); }
    };
    ChildProcess& child_;
    actors::detail::JobState* job_;
    std::stop_callback<Stop> on_job_;
    std::stop_callback<Stop> on_node_;
  };

  /// Fails with unavailable or limit_exceeded if the system has no room. A program that cannot be
  /// run is no failure here: it ends with a `start_error`. The clock must outlive the child.
  [[nodiscard]] static base::Result<std::unique_ptr<ChildProcess>> start(Options options,
                                                                         const base::Clock& clock);
  /// Kills the group, and waits for the child.
  ~ChildProcess();
  ChildProcess(const ChildProcess&) = delete;
  ChildProcess& operator=(const ChildProcess&) = delete;

  enum class Event : std::uint8_t { ended, ready, time_over };
  /// Blocks until the child has ended, `descriptor` has one of the `events` of poll(), or the time
  /// has come. A descriptor that is ready comes before the end.
  ///
  /// A caller that waits many times for one job gives the time at which that `began`. Otherwise a
  /// child that keeps the descriptor ready would escape its bound of memory.
  Event wait(base::TimePoint until = base::time_never, int descriptor = -1, short events = 0,
             base::TimePoint began = base::time_never);
  /// Thread-safe. wait() sends SIGTERM to the group, and SIGKILL to what is left after the grace.
  void stop();
  /// Whether the child has passed its bound of memory. Looks only if it may have since the last
  /// look. wait() does that by itself, and kills the group then.
  [[nodiscard]] bool has_too_much_memory();
  void forget_output() { output_end_.clear(); }

  [[nodiscard]] pid_t id() const { return id_; }
  [[nodiscard]] bool was_stopped() const { return was_stopped_; }
  /// Valid once wait() has returned `ended`.
  [[nodiscard]] const End& end() const { return end_; }
  /// Both streams, in the order in which they were read.
  [[nodiscard]] std::string_view output_end() const { return output_end_.text(); }

 private:
  enum class Stage : std::uint8_t { running, terminated, killed };

  ChildProcess(Options& options, const base::Clock& clock);
  [[nodiscard]] base::Result<void> begin(Launch what, std::string_view input);
  void keep_limits(base::TimePoint now, base::TimePoint memory_due);
  void plan_memory_look(std::uint64_t used);
  void find_other_groups();
  void signal_group(int signal) const;
  void kill_group();
  void read_output(Stream stream);
  [[nodiscard]] bool has_leader_ended() const;
  void reap_leader();
  [[nodiscard]] bool is_group_over();
  void finish();

  const base::Clock& clock_;
  const base::Duration grace_;
  const std::uint64_t memory_bytes_max_;
  const std::function<void(Stream, std::string_view)> on_output_;
  OutputEnd output_end_;
  actors::detail::JobState* job_ = nullptr;  ///< see Obedience
  GroupPlace* place_ = nullptr;
  pid_t id_ = 0;
  std::vector<pid_t> other_groups_;  ///< of its descendants, when it was stopped
  Descriptor process_;               ///< a pidfd, unless the kernel has none
  Descriptor bell_;                  ///< of stop()
  std::array<Descriptor, 2> streams_;
  std::atomic<bool> was_stopped_{false};
  Stage stage_ = Stage::running;
  bool is_reaped_ = false;
  bool has_ended_ = false;
  base::TimePoint kill_at_ = base::time_never;
  base::TimePoint memory_look_at_ = base::time_never;
  End end_;
};

}  // namespace troupe::node
