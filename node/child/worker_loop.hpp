#pragma once

#include <atomic>
#include <deque>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "actors/actor_system.hpp"
#include "actors/observe/own_metrics.hpp"
#include "actors/scheduler/timer_thread.hpp"
#include "actors/scheduler/worker_pool.hpp"
#include "base/descriptor.hpp"
#include "base/mutex.hpp"
#include "node/child/worker_channel.hpp"
#include "node/hosting/kinds.hpp"

namespace troupe::node {

/// The process of a worker with SpawnOptions::own_process: a small actor system with one actor of
/// the program's class, which gets its messages from a ProcessWorker in the node.
///
/// The thread that has called host() reads a request, runs the actor and writes the answer, so a
/// job changes threads only between the processes. Other threads run timers and the actor's
/// children, and turn SIGTERM into the job's stop token.
///
/// It ends the process when the node closes the channel, after SIGTERM, and if the actor cannot
/// start. No destructor of the program runs then, because it could remove what the node still uses.
class WorkerLoop final : private actors::Scheduler {
 public:
  [[noreturn]] static void serve(const Kind& kind, const std::string& node);

 private:
  class Host;

  WorkerLoop(const Kind& kind, const std::string& node);

  void schedule(actors::Runnable& runnable) override;
  /// Returns whether another turn is due.
  bool run_turn();
  void wait(bool has_turn);
  void begin(const WorkerRequest& request);
  void begin_job(const WorkerRequest& request, base::ActorId number);
  void report();
  [[nodiscard]] std::vector<CountedMetric> new_metrics();
  void watch_progress();
  void send_for(const actors::detail::JobState& job, WorkerNews news);
  void await_stop_signal();
  void send(const WorkerNews& news) TROUPE_REQUIRES(job_mutex_);
  void wake() const;
  [[noreturn]] void end();

  const actors::ProtocolInfo protocol_;
  const std::thread::id thread_ = std::this_thread::get_id();
  const base::Descriptor bell_;
  base::Mutex mutex_;
  std::deque<actors::Runnable*> runnables_ TROUPE_GUARDED_BY(mutex_);
  actors::Envelope answer_ TROUPE_GUARDED_BY(mutex_);

  WorkerChannel channel_;
  /// Also held while sending, so that no progress follows the answer of its job.
  base::Mutex job_mutex_;
  std::shared_ptr<actors::detail::JobState> job_ TROUPE_GUARDED_BY(job_mutex_);
  std::atomic<base::TimePoint> times_out_at_{base::time_never};  ///< of that job
  bool watches_progress_ TROUPE_GUARDED_BY(job_mutex_) = false;

  base::SteadyClock clock_;
  actors::WorkerPool workers_{{.workers = 1}};
  actors::ActorSystem system_;
  actors::TimerThread timers_{system_.timers(), clock_};
  std::thread stop_thread_;
  std::shared_ptr<actors::detail::JobHost> host_;  ///< shared with the jobs
  actors::AnyRef actor_;
  actors::OwnMetrics::All told_metrics_;
  bool is_ready_ = false;
  std::atomic<bool> has_stopped_{false};
};

}  // namespace troupe::node
