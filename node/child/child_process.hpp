#pragma once

#include <sys/types.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "actors/state/job_context.hpp"
#include "base/cgroup.hpp"
#include "base/clock.hpp"
#include "base/descriptor.hpp"
#include "base/errors.hpp"
#include "node/child/launch.hpp"
#include "node/child/output_end.hpp"

namespace troupe::node {

/// A child process with all that it starts: its process group.
///
/// The child gets none of this process's descriptors and signal handlers. It has ended when the
/// last process of its group has; see Rest. The whole group is killed when this object or this
/// process ends, also by `kill -9`; see GroupKeeper.
///
/// Not thread-safe, except for stop(). It has no thread: output is read, and limits are kept, only
/// within wait(). The thread that has started the child must outlive it.
class ChildProcess {
 public:
  enum class Stream : std::uint8_t { output, errors };
  /// What becomes of the other processes when the leader exits. A shell exits before the `gzip` of
  /// `tool > >(gzip > file)` has written its file.
  enum class Rest : std::uint8_t {
    gets_grace,  ///< to end by itself, and to close the output. Then it is killed
    is_awaited,  ///< the same, for any time
    is_killed,
  };
  /// For the options of a pool, or those of run_program().
  [[nodiscard]] static Rest rest_of(const auto& options) {
    if (options.waits_for_group) {
      return Rest::is_awaited;
    }
    return options.kills_group_at_exit ? Rest::is_killed : Rest::gets_grace;
  }

  struct Options {
    /// Its `descriptors` get the numbers from 3 on. The first three are made here.
    Launch launch{};
    std::string_view input{};                        ///< all of its standard input
    base::Duration grace = std::chrono::seconds{1};  ///< between SIGTERM and SIGKILL
    std::uint64_t memory_bytes_max = 0;              ///< 0: no bound
    std::size_t output_bytes_max = 4'096;            ///< of output_end()
    /// Gets all output, in parts.
    std::function<void(Stream, std::string_view)> on_output{};
    Rest rest = Rest::gets_grace;
    /// The grace of the rest ends by then, and by the time limit of the child's job.
    base::TimePoint rest_until = base::time_never;
  };

  struct End {
    int exit_code = 0;  ///< after a signal, 128 and its number. -1: this program has lost it
    int signal = 0;
    int start_error = 0;  ///< an errno, if the program never began
    /// Not 0: it was killed for having more memory than this.
    std::uint64_t passed_memory_bytes = 0;
    /// What was still at work when the grace after the leader's exit was over.
    enum class CutOff : std::uint8_t { nothing, group, output } cut_off = CutOff::nothing;
    base::Duration grace{};
    bool is_oom_kill = false;   ///< the kernel has killed it for lack of memory
    bool is_grace_cut = false;  ///< by a time limit

    /// Whether the program never began, because the system had no room for it.
    [[nodiscard]] bool is_shortage() const;
    /// Follows a subject: "exited with 3", "was ended by SIGSEGV".
    [[nodiscard]] std::string text() const;
  };

  /// While it lives, the job's sender does not learn that the run was stopped. It is made before
  /// the child gets the work, so that no stop falls between the two. The job must outlive it.
  class RunHold {
   public:
    explicit RunHold(const actors::JobContext& job);
    ~RunHold();
    RunHold(const RunHold&) = delete;
    RunHold& operator=(const RunHold&) = delete;

    /// The run is stopped already, so no child may work for it.
    [[nodiscard]] bool is_refused() const { return is_refused_; }

   private:
    actors::detail::JobState* job_;
    bool is_refused_;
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
  /// poll. wait() does that by itself, and kills the group then.
  [[nodiscard]] bool has_too_much_memory();
  /// The job's host hears of the child's output and its use of the processor. The job must outlive
  /// each wait(). An Obedience does this too.
  void show_as(const actors::JobContext& job);
  void forget_output() {
    output_end_.clear();
    errors_end_.clear();
  }

  [[nodiscard]] pid_t id() const { return id_; }
  [[nodiscard]] bool was_stopped() const { return was_stopped_; }
  /// Valid once wait() has returned `ended`.
  [[nodiscard]] const End& end() const { return end_; }
  /// Both streams, in the order in which they were read.
  [[nodiscard]] std::string_view output_end() const { return output_end_.text(); }
  /// Only this may be quoted in an error: a key that sees errors may have no right to the output.
  [[nodiscard]] std::string_view errors_end() const { return errors_end_.text(); }

 private:
  enum class Stage : std::uint8_t { running, terminated, killed };

  ChildProcess(Options options, const base::Clock& clock);
  [[nodiscard]] base::Result<void> begin();
  void keep_limits(base::TimePoint now, base::TimePoint memory_due);
  void poll_processor(base::TimePoint now);
  void plan_memory_poll(std::uint64_t used, base::Duration cost);
  [[nodiscard]] base::TimePoint next_end_poll(base::TimePoint now) const;
  [[nodiscard]] std::vector<pid_t> processes() const;
  void on_leader_ended();
  void begin_grace();
  void note_cut_off();
  void find_other_groups();
  void signal_group(int signal) const;
  void kill_group();
  void read_output(Stream stream);
  [[nodiscard]] bool has_leader_ended() const;
  int reap_leader();
  [[nodiscard]] bool is_group_over();
  [[nodiscard]] std::vector<pid_t> reap_groups();
  void finish();

  const base::Clock& clock_;
  Options options_;
  const base::Duration grace_ =
      std::clamp<base::Duration>(options_.grace, {}, std::chrono::hours{24});
  OutputEnd output_end_{options_.output_bytes_max};
  OutputEnd errors_end_{4'096};
  actors::detail::JobState* job_ = nullptr;  ///< see Obedience
  const actors::detail::JobState* shown_job_ = nullptr;
  base::TimePoint processor_poll_at_ = base::time_never;
  std::optional<base::Duration> processor_time_;  ///< at the last poll
  GroupSlot* group_slot_ = nullptr;
  pid_t id_ = 0;
  std::vector<pid_t> other_groups_;  ///< of its descendants, when it was stopped
  std::vector<pid_t> survivors_;     ///< of all these groups, when they were last searched
  base::Descriptor process_;         ///< a pidfd, unless the kernel has none
  base::Descriptor bell_;            ///< of stop()
  std::array<base::Descriptor, 2> streams_;
  std::atomic<bool> was_stopped_{false};
  Stage stage_ = Stage::running;
  bool is_reaped_ = false;
  bool is_own_group_over_ = false;  ///< so its number may be that of another process
  bool has_ended_ = false;
  bool has_told_grace_ = false;
  base::TimePoint last_change_at_{};  ///< after which an end is likely
  base::TimePoint kill_at_ = base::time_never;
  base::TimePoint memory_poll_at_ = base::time_never;
  base::OomWatch oom_;
  End end_;
};

}  // namespace troupe::node
