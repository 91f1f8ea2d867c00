#include "actors/patterns/pipeline.hpp"

#include <exception>
#include <stdexcept>

#include "actors/system/simulation.hpp"

namespace troupe::actors {

namespace detail {

namespace {

/// The result of a sink, and no exception of the program.
struct LostValue : std::runtime_error {
  using std::runtime_error::runtime_error;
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

void PipelineState::fail_by_exception(const std::string& who) {
  try {
    throw;
  } catch (const LostValue& loss) {
    fail(who + ": " + loss.what());
  } catch (const std::exception& exception) {
    Simulation::note_exception({}, exception.what());  // nobody may await the run's end
    fail(who + ": " + exception.what());
  } catch (...) {
    Simulation::note_exception({}, text_of_exception());
    fail(who + ": it threw something");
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

void PipelinePlan::check_unused() const {
  if (report == nullptr) {
    throw std::logic_error{"this Pipeline was used before: go on with the one that then() returns"};
  }
}

base::Result<void> PipelinePlan::start() {
  // The Pipeline may live on in a variable, and must not keep the report back.
  report.reset();
  const auto all = std::exchange(starters, {});
  for (auto starter = all.rbegin(); starter != all.rend(); ++starter) {
    auto started = (*starter)();
    if (!started.ok()) {
      return started;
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
