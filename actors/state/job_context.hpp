#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>

#include "actors/message/used_enums.hpp"
#include "actors/state/stored_value.hpp"
#include "base/clock.hpp"
#include "base/mutex.hpp"
#include "base/trace_context.hpp"
#include "base/wire/message.hpp"

namespace troupe::clients {
class JobClient;
}

namespace troupe::actors {

class JobContext;

namespace detail {

struct JobState;

/// How the jobs of a process reach their cluster as a client.
struct ClusterAccess {
  std::string server{};  ///< HOST:PORT of their node. Empty: it has none, as in a test
  std::string cluster{};
  std::string keys{};  ///< see ClientOptions
  base::Mutex mutex{};
  /// What the first JobContext::client() has connected, for all later ones.
  std::shared_ptr<void> connection TROUPE_GUARDED_BY(mutex){};
};

/// What a node, or its child process, does for the handlers of its jobs. Thread-safe. It stays
/// valid after its node has ended.
class JobHost {
 public:
  virtual ~JobHost() = default;
  /// The job has a new checkpoint. Called outside of its lock.
  virtual void on_checkpoint(const JobState& job) = 0;
  /// Null if jobs cannot reach the cluster from here.
  [[nodiscard]] virtual std::shared_ptr<ClusterAccess> access() const = 0;
};

/// What a job's handler shares with the node that watches its run.
struct JobState {
  static constexpr std::size_t checkpoint_bytes_max = std::size_t{64} << 10U;

  struct Checkpoint {
    std::uint64_t number = 0;  ///< changes with each one. 0: it is that of an earlier attempt
    base::Bytes value{};       ///< MessagePack, with structs as maps by field name. Empty: none
  };

  std::stop_source stop{};
  std::atomic<std::uint64_t> done{0};
  std::atomic<std::uint64_t> total{0};
  std::uint32_t attempt = 1;
  std::string key{};
  std::atomic<bool> keeps_place{false};  ///< after a stop; see RunStep
  /// While the handler waits for a child process: how long that may take to end after a stop.
  std::atomic<base::Duration> process_stop_time{base::Duration{}};
  std::string id{};
  std::shared_ptr<JobHost> host{};
  std::uint64_t run = 0;  ///< for `host`
  /// After a stop: its node cannot wait for the rest of the grace of its child processes.
  std::atomic<bool> is_grace_over{false};
  /// The span of its handler, for JobContext::client() on any thread. Set before the handler
  /// begins.
  base::TraceContext trace{};

  /// Tells `host`. Throws std::length_error above `checkpoint_bytes_max`.
  void set_checkpoint(base::Bytes value);
  /// Before the handler begins.
  void inherit_checkpoint(base::Bytes value);
  [[nodiscard]] Checkpoint checkpoint() const;
  [[nodiscard]] std::uint64_t checkpoint_number() const;

  /// The job's child processes have printed this. Only the end is kept, for the job's history.
  void add_output(std::string_view part);
  [[nodiscard]] std::string output() const;

  /// Before a child process begins to work for the job. False: the run is stopped, so none may.
  [[nodiscard]] bool add_process();
  void remove_process();
  /// From now on add_process() fails. Returns whether a process is still at work.
  bool close_to_processes();

 private:
  mutable base::Mutex mutex_;
  std::string output_ TROUPE_GUARDED_BY(mutex_);
  Checkpoint checkpoint_ TROUPE_GUARDED_BY(mutex_);
  std::uint32_t processes_ TROUPE_GUARDED_BY(mutex_) = 0;
  bool takes_processes_ TROUPE_GUARDED_BY(mutex_) = true;
};

/// Null if the message is no job.
[[nodiscard]] JobState* state_of_job(const JobContext& job);

}  // namespace detail

/// The optional second parameter of a handler that runs jobs of Actor::deliver():
///
///   Picture on(const Render& m, troupe::JobContext job);
///
/// Thread-safe, and cheap to copy. For a message that is no job, no stop is ever requested.
class JobContext {
 public:
  JobContext() = default;
  explicit JobContext(std::shared_ptr<detail::JobState> state) : state_(std::move(state)) {}

  /// Whether the job was cancelled, or its time limit is over. Its result will be dropped.
  [[nodiscard]] bool stop_requested() const { return state_ && state_->stop.stop_requested(); }
  /// The same for code that waits. A std::stop_callback runs on a thread of the node, and must not
  /// block.
  [[nodiscard]] std::stop_token stop_token() const {
    return state_ ? state_->stop.get_token() : std::stop_token{};
  }
  /// For `troupe work` and the dashboard. It takes no lock, and sends nothing.
  void progress(std::uint64_t done, std::uint64_t total) const {
    if (state_) {
      state_->total.store(total, std::memory_order_relaxed);
      state_->done.store(done, std::memory_order_relaxed);
    }
  }
  /// From 1.
  [[nodiscard]] std::uint32_t attempt() const { return state_ ? state_->attempt : 1; }
  /// See DeliveryOptions::key.
  [[nodiscard]] std::string key() const { return state_ ? state_->key : std::string{}; }
  /// As `troupe work show` takes it: "BATCH/INDEX" for the job of a batch. It is the same in each
  /// attempt. Empty if the message is no job.
  [[nodiscard]] std::string id() const { return state_ ? state_->id : std::string{}; }

  /// Stores a value with the job, so that its next attempt can go on from there. It does not wait
  /// for the store: the death of a node may lose the values of the last moments. After
  /// stop_requested(), and for a message that is no job, nothing is stored.
  ///
  /// Throws std::length_error if the encoded value takes more than 64 KiB.
  template <base::Serialisable T>
  void checkpoint(const T& value) const {
    static_cast<void>(&detail::UseOf<T, UsedType::As::checkpoint>::entry);
    if (state_) {
      state_->set_checkpoint(base::to_wire_by_name(value));
    }
  }
  /// The last checkpoint of this attempt or of an earlier one. Empty if there is none, or if it is
  /// no T, as after a change of the program.
  template <base::Serialisable T>
  [[nodiscard]] std::optional<T> last_checkpoint() const {
    static_cast<void>(&detail::UseOf<T, UsedType::As::checkpoint>::entry);
    const base::Bytes bytes = state_ ? state_->checkpoint().value : base::Bytes{};
    base::WireReader in{bytes, nullptr, detail::stored_limits};  // it may be deeper than a message
    in.is_guarded = true;
    auto value = base::detail::read_whole<T>(in);
    return value.ok() ? std::optional<T>{std::move(value).value()} : std::nullopt;
  }

  /// A troupe::Client for the job's own cluster, to submit further jobs or to read results. It
  /// needs <troupe/client.hpp>, and blocks, so the pool needs `.own_thread` or `.own_process`.
  template <class C = clients::JobClient>
  [[nodiscard]] C client() const {
    return C{*this};
  }

 private:
  friend detail::JobState* detail::state_of_job(const JobContext& job);

  std::shared_ptr<detail::JobState> state_;
};

/// Thrown by the handler of a job, a delivery or a reminder that cannot do its work now. The
/// message comes again after the delay, which is cut to a year. The actor goes on, its stored
/// fields are rolled back, and no attempt is used. An ask fails with this text.
class RetryAfter : public std::runtime_error {
 public:
  explicit RetryAfter(base::WaitTime delay, std::string_view why = {});
};

}  // namespace troupe::actors
