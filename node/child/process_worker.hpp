#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>

#include "actors/activation.hpp"
#include "actors/actor.hpp"
#include "node/child/child_process.hpp"
#include "node/child/own_program.hpp"
#include "node/child/worker_channel.hpp"
#include "node/hosting/kinds.hpp"
#include "node/process/worker_stack.hpp"

namespace troupe::node {

/// The node's side of a worker with SpawnOptions::own_process. To its pool it is an ordinary worker
/// with a thread of its own. It passes each message on to a WorkerLoop in a child process, and
/// waits for the answer.
///
/// Owns that process, and replaces it when it ends, was stopped, or has reached a limit. No message
/// begins before the process is ready, so its start never counts against a time limit. If it cannot
/// start, this actor fails, and restarts with the pool's backoff.
class ProcessWorker final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<>;

  struct Setup {
    WorkerOrder order;
    actors::SpawnOptions options;
    std::stop_token node_stop;
  };

  /// Makes this class the workers of the kind. They keep its name and its messages.
  static void take_over(Kind& kind, WorkerOrder order, std::stop_token node_stop);

  explicit ProcessWorker(std::shared_ptr<const Setup> setup) : setup_(std::move(setup)) {}

  void on_start() override;
  void on_stop(actors::ExitReason reason) override;

 private:
  struct Process {
    std::unique_ptr<ChildProcess> child;
    WorkerChannel channel;
    std::unique_ptr<WorkerStack> stack;
    base::TimePoint started_at;
    std::uint64_t jobs = 0;
    bool is_ready = false;
    bool has_missed_request = false;  ///< it had ended before it read the last one
  };

  void begin_process();
  void await_ready();
  void end_process();
  void replace_process(std::string_view cause);
  void poll();
  void call_later(base::Duration delay, void (ProcessWorker::*function)());

  [[nodiscard]] actors::Handled handle(const actors::MessageBlock& message);
  [[nodiscard]] std::optional<WorkerNews> exchange(const actors::MessageBlock& message);
  [[nodiscard]] std::optional<WorkerNews> next_news(base::TimePoint began, base::TimePoint until);
  void answer(WorkerNews news, std::uint32_t type_id);
  void answer_for_ended_process(std::uint32_t type_id);
  [[nodiscard]] std::string await_end();
  void replace_if_used_up();

  const actors::Activation own_{*this};
  const std::shared_ptr<const Setup> setup_;
  /// Timers outlive a restart, and must not call the object before it.
  const std::shared_ptr<ProcessWorker*> self_ = std::make_shared<ProcessWorker*>(this);
  std::unique_ptr<Process> process_;
  std::function<void()> release_messages_;
  bool has_told_slow_start_ = false;
};

}  // namespace troupe::node
