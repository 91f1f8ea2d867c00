#include "actors/patterns/pipeline.hpp"

#include <exception>
#include <ranges>
#include <stdexcept>

#include "actors/system/simulation.hpp"

namespace troupe::actors {

namespace detail {

namespace {

/// The result of a sink, and no exception of the program.
struct LostValue : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// Tells the stage when a worker ends. It is made before the worker's actor. So the pipeline also
/// ends if that actor is stopped or never starts. Shared by the actor and its maker; used by one
/// thread at a time.
struct StagePresence {
  ~StagePresence() {
    if (!is_over) {
      stage->report->state->fail(stage->stop_error);
      end();
    }
  }

  /// Reports that the worker has ended in order: no value is left, or the pipeline has failed.
  void end() {
    is_over = true;
    if (stage->running.fetch_sub(1, std::memory_order_acq_rel) == 1) {
      stage->close();
    }
  }

  const std::shared_ptr<Stage> stage;
  bool is_over = false;
};

struct BeginStage {
  TROUPE_MESSAGE(BeginStage)
};

/// The actor of one worker. It ends when its task has returned or thrown.
class StageWorker final : public Actor {
 public:
  using Protocol = actors::Protocol<BeginStage>;
  explicit StageWorker(std::shared_ptr<StagePresence> presence) : presence_(std::move(presence)) {}

  Task<> on(BeginStage) {
    Stage& stage = *presence_->stage;
    PipelineState& state = *stage.report->state;
    try {
      co_await stage.work(stage);
    } catch (const LostValue& loss) {
      state.fail(stage.who + ": " + loss.what());
    } catch (const std::exception& exception) {
      Simulation::note_exception({}, exception.what());  // nobody may await the run's end
      state.fail(stage.who + ": " + exception.what());
    } catch (...) {
      Simulation::note_exception({}, text_of_exception());
      state.fail(stage.who + ": it threw something");
    }
    presence_->end();
    stop();
  }

 private:
  std::shared_ptr<StagePresence> presence_;
};

}  // namespace

void PipelineState::fail(std::string error) {
  std::vector<std::function<void()>> closers;
  {
    base::MutexLock lock{mutex_};
    if (is_failed_.exchange(true, std::memory_order_acq_rel)) {
      return;
    }
    error_ = std::move(error);
    closers.swap(closers_);
  }
  for (const auto& close : closers) {
    close();
  }
}

void PipelineState::on_failure(std::function<void()> close) {
  if (base::MutexLock lock{mutex_}; !is_failed()) {
    closers_.push_back(std::move(close));
    return;
  }
  close();
}

std::string PipelineState::error() const {
  base::MutexLock lock{mutex_};
  return error_;
}

PipelineReport::~PipelineReport() {
  (void)end.try_send(PipelineEnd{count.load(), state->error()});
  end.close();  // a second call of end() must not wait
}

void throw_loss(const std::string& why) {
  throw LostValue{why};
}

void Stage::close() const {
  close_channel();
  next_number.close();
  for (const Channel<bool>& turn : turns) {
    turn.close();
  }
}

Stage& PipelinePlan::add(StageOptions options, std::function<Task<>(Stage&)> work,
                         std::function<void()> close_channel) {
  const auto stage = std::make_shared<Stage>(report, std::move(options), std::move(work),
                                             std::move(close_channel));
  if (stage->options.workers > 1 && stage->options.keeps_order) {
    (void)stage->next_number.try_send(0);
    for (std::uint32_t i = 0; i < stage->options.workers; ++i) {
      stage->turns.emplace_back(1);
    }
    (void)stage->turns.front().try_send(true);
  }
  state->has_own_schedulers |= stage->options.scheduler != nullptr;
  // Weak, because the stage owns the state. A destroyed stage has closed its channels.
  state->on_failure([failing = std::weak_ptr{stage}] {
    if (const auto open = failing.lock()) {
      open->close();
    }
  });
  return *stages.emplace_back(stage);
}

void PipelinePlan::check_unused() const {
  if (report == nullptr) {
    throw std::logic_error{"this Pipeline was used before: go on with the one that then() returns"};
  }
}

base::Result<void> PipelinePlan::start() {
  // The Pipeline may live on in a variable, and must not keep the report back.
  report.reset();
  const auto all = std::exchange(stages, {});
  for (const std::shared_ptr<Stage>& stage : std::views::reverse(all)) {
    for (std::uint32_t i = 0; i < stage->options.workers; ++i) {
      // It outlives the spawn: if that fails, its error is the one to report.
      const auto presence = std::make_shared<StagePresence>(stage);
      const auto spawned =
          system->spawn_any(actor_type<StageWorker>(), make_maker<StageWorker>(presence),
                            {.name = stage->options.name,
                             .restart = {.restart = Restart::temporary},
                             .scheduler = stage->options.scheduler},
                            parent);
      if (!spawned.ok()) {
        state->fail("it could not be started: " + spawned.error().text());
        return spawned.error();
      }
      // If the actor has ended already, its presence has reported that.
      (void)ActorRef<StageWorker>{spawned.value()}.tell(BeginStage{});
    }
  }
  return {};
}

PipelinePlan plan_in(ActorSystem& system) {
  PipelinePlan plan;
  plan.system = &system;
  plan.state->requests = &system.requests();
  return plan;
}

PipelinePlan plan_in(Actor& parent) {
  ActorCell& cell = cell_of(parent);
  PipelinePlan plan = plan_in(cell.system().handle());
  plan.parent = &cell;
  return plan;
}

}  // namespace detail

PipelineEnd PipelineRun::wait() const {
  const PendingRequests* const requests = state_->requests;
  Simulation* const simulation = Simulation::current() != nullptr && requests != nullptr && requests->exists()
                                     ? Simulation::of(requests->system())
                                     : nullptr;
  if (simulation != nullptr && !state_->has_own_schedulers && ActorCell::current() == nullptr) {
    const auto has_ended = [this] { return end_.is_closed(); };
    const base::Result<void> waited = simulation->wait(requests->system(), "wait() of a pipeline",
                                                       has_ended, base::Duration::max());
    // The end of a system has ended its stages.
    if (!waited.ok() && waited.error().code != base::Errc::closed) {
      throw std::logic_error{waited.error().context};
    }
  }
  std::optional<PipelineEnd> end = end_.receive_blocking();
  return end ? std::move(*end) : PipelineEnd{0, "its end was taken already"};
}

}  // namespace troupe::actors
