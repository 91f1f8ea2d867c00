#include "actors/actor_system.hpp"

#include <utility>

#include "actors/cell/cell_parts.hpp"
#include "actors/cell/turn_clock.hpp"
#include "actors/host_rules.hpp"
#include "actors/pool/pool.hpp"
#include "actors/rules/process_rule.hpp"
#include "actors/scheduler/blocking_threads.hpp"
#include "actors/scheduler/own_thread.hpp"
#include "actors/system/blocking_calls.hpp"
#include "actors/system/observer.hpp"
#include "actors/system/simulated_blocking.hpp"
#include "base/log.hpp"

namespace troupe::actors {

namespace {

/// The parent of all actors that no actor has spawned.
class Root final : public Actor {
 public:
  using Protocol = actors::Protocol<>;
};

void end_unused(Scheduler* scheduler) {
  if (auto* own_thread = dynamic_cast<OwnThread*>(scheduler)) {
    own_thread->end();
  }
}

/// Apart, so that a right spawn pays nothing for these texts.
[[gnu::cold, gnu::noinline]] base::Result<AnyRef> wrong_spawn(ActorCell* parent, const SpawnOptions& options) {
  TROUPE_RETURN_IF_ERROR(check_spawn(options));
  if (parent->has_group()) {
    return base::Error{base::Errc::invalid_argument,
                       "the strategy of '" + std::string{parent->label()} +
                           "' would not cover a spawned child: host() it below that name, and start() it"};
  }
  return base::Error{base::Errc::invalid_argument,
                     "nothing of the child '" + options.name +
                         "' would be stored, because the name of a child is only a label: host() the name, and "
                         "find() or start() it. Leave the name out if TROUPE_STATE is only to outlive exceptions"};
}

}  // namespace

ActorSystem::ActorSystem(ActorSystemOptions options, const base::Clock& clock, Scheduler& scheduler)
    : has_own_threads_(options.own_threads),
      own_threads_(std::make_unique<OwnThreads>(scheduler)),
      core_(*this, {std::move(options.node), options.seed, [this] { root_ended(); }}, clock,
            scheduler),
      blocking_calls_(std::make_unique<BlockingCalls>(
          core_,
          has_own_threads_ ? std::make_unique<BlockingThreads>() : simulated_blocking(core_))) {
  core_.start_root(actor_type<Root>(), make_maker<Root>());
}

void ActorSystem::abandon() {
  is_stopping_.store(true, std::memory_order_release);
  blocking_calls_->close();  // an actor with its own thread may wait for one in get()
  own_threads_->stop();  // before the scheduler, because they may wait for actors on other threads
  core_.scheduler().stop();
  core_.abandon();
}

ActorSystem::~ActorSystem() {
  core().blocked_sends().close();
  abandon();
  if (const LedgerSnapshot books = ledger(); has_ended_ && !books.is_balanced()) {
#ifdef NDEBUG
    base::log(base::LogLevel::error, "actors", "the books do not add up: {}", books.text());
#else
    TROUPE_CHECK(books.is_balanced(), books.text());
#endif
  }
}

base::Result<AnyRef> ActorSystem::spawn_checked(const ActorType& type, MakerPtr maker,
                                                SpawnOptions&& options, ActorCell* parent) {
  if (why_no_spawn(options) != nullptr ||
      (parent != nullptr && (parent->has_group() || (type.state != nullptr && !options.name.empty()))))
      [[unlikely]] {
    return wrong_spawn(parent, options);
  }
  return spawn_any(type, std::move(maker), std::move(options), parent);
}

base::Result<AnyRef> ActorSystem::spawn_any(const ActorType& type, ActorFactory factory,
                                            SpawnOptions options, ActorCell* parent) {
  return spawn_any(type, MakerPtr{new detail::FunctionMaker{std::move(factory)}},
                   std::move(options), parent);
}

base::Result<AnyRef> ActorSystem::spawn_any(const ActorType& type, MakerPtr&& maker,
                                            SpawnOptions&& options, ActorCell* parent) {
  if (is_stopping_.load(std::memory_order_acquire)) {
    return base::Error{base::Errc::closed, "the actor system is stopping"};
  }
  if (options.own_process) {
    return base::Error{base::Errc::invalid_argument, std::string{process_rule::no_spawn}};
  }
  if (options.workers > 0) {
    maker = detail::pool_maker(type, std::move(maker), options);
    return spawn_any(detail::pool_type(type), std::move(maker), std::move(options), parent);
  }
  if (parent != nullptr) {
    if (!parent->is_running()) {
      return base::Error{base::Errc::closed, "the actor that spawns is ending"};
    }
    parent->family().collect();
    TurnClock::charge();
  }
  Scheduler* scheduler = scheduler_for(options);
  if (scheduler == nullptr) {
    return base::Error{base::Errc::limit_exceeded, "the process gets no thread for the actor"};
  }
  ActorCell* child = core_.cells().take();
  if (child == nullptr) {
    end_unused(scheduler);
    return base::Error{base::Errc::limit_exceeded,
                       std::to_string(actors_max) + " actors live in this process"};
  }
  ActorCell& supervisor = parent != nullptr ? *parent : core_.root();
  const base::ActorId id =
      child->begin_life(type, std::move(maker), options, &supervisor, *scheduler);
  if (!has_own_threads_ && options.own_thread && scheduler == &core_.scheduler()) {
    child->parts().lacks_own_thread = true;
  }
  // On a node, the child of such a worker would run in the worker's process.
  if (!has_own_threads_ && parent != nullptr && parent->parts().lacks_own_process) {
    child->parts().lacks_own_process = true;
  }
  if (parent != nullptr) {
    parent->family().add(*child);
  } else if (!supervisor.family().adopt(*child)) {
    child->cancel_life();
    end_unused(scheduler);
    return base::Error{base::Errc::closed, "the actor system has stopped"};
  }
  core_.ledger().count_spawned(type.kind);
  scheduler->schedule(*child);
  return AnyRef{*child, id};
}

/// Returns null if the actor needs a thread of its own and there is none.
Scheduler* ActorSystem::scheduler_for(SpawnOptions& options) {
  if (!options.own_thread || !has_own_threads_) {
    return options.scheduler != nullptr ? options.scheduler : &core_.scheduler();
  }
  OwnThread* thread = own_threads_->take();
  if (thread != nullptr) {
    options.on_exit = [thread, hook = std::move(options.on_exit)](ExitReason reason,
                                                                  std::function<void()> proceed) {
      thread->end();
      if (hook) {
        hook(reason, std::move(proceed));
      } else {
        proceed();
      }
    };
  }
  return thread;
}

void ActorSystem::root_ended() {
  blocking_calls_->close();
  std::vector<std::function<void()>> stopped;
  {
    base::MutexLock lock{mutex_};
    stopped.swap(stopped_);
    has_ended_ = true;
  }
  for (const auto& done : stopped) {
    ActorCell::call_outside(done);
  }
}

void ActorSystem::hand_over(const AnyRef& actor, const AnyRef& successor) {
  if (actor) {
    (void)actor.sink()->deliver(control_envelope(
        Control::stop, actor.id(), StopOrder{ExitReason::stopped, "it is moved", successor}));
  }
}

void ActorSystem::hand_over_when_free(const AnyRef& actor, const AnyRef& successor) {
  if (actor) {
    (void)actor.sink()->deliver(control_envelope(Control::move, actor.id(), MoveOrder{successor}));
  }
}

void ActorSystem::stop_all(std::function<void()> done) {
  is_stopping_.store(true, std::memory_order_release);
  {
    base::MutexLock lock{mutex_};
    if (!has_ended_) {
      stopped_.push_back(std::move(done));
      done = nullptr;
    }
  }
  if (done) {
    done();
    return;
  }
  core_.lease().close();
  stop(core_.root().ref());
}

void ActorSystem::run_in_turn(base::ActorId actor, std::function<void()> function) {
  (void)ref_of(actor).deliver(control_envelope(Control::stored, actor, Call{std::move(function)}));
}

base::ActorId ActorSystem::parent_of(base::ActorId id) {
  ActorCell* const cell = cell_of(id);
  const std::uint32_t parent = cell != nullptr ? cell->links().parent.load() : ChildLinks::none;
  return parent < ChildLinks::ended ? core_.cell(parent).id() : base::ActorId{};
}

bool ActorSystem::call(const AnyRef& actor, std::function<void()> function) {
  ActorCell* cell = actor ? actor.sink()->local_cell() : nullptr;
  if (cell == nullptr || cell->id() != actor.id()) {
    return false;
  }
  cell->push_control(control_envelope(Control::call, actor.id(), Call{std::move(function)}));
  return true;
}

LedgerSnapshot ActorSystem::ledger() const {
  LedgerSnapshot snapshot = core_.ledger().snapshot();
  snapshot.in_flight = 0;
  core_.cells().visit([&](const ActorCell& cell) { snapshot.in_flight += cell.queued(); });
  return snapshot;
}

}  // namespace troupe::actors
