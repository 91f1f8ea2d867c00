// actors-stress --messages N --seed S [--actors A] [--workers W] [--steps 1] [--stall_s T]
//
// Runs a crowd of actors that stop, crash, restart, ask and give up at random, until they have
// handled N messages. It checks that the ledger adds up, that the messages between two actors
// arrive in order, and that each ask ends once. Exits with 1 and names the error; also if nothing
// happens for T seconds.
//
// The seed decides the random choices. With threads it does not decide their timing, so that runs
// with the same seed differ. With --steps 1 there is one thread and a simulated clock, and a run
// repeats exactly.
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <memory>
#include <string_view>
#include <thread>
#include <utility>

#include "actors/patterns/ask_future.hpp"
#include "actors/scheduler/step_scheduler.hpp"
#include "actors/scheduler/timer_thread.hpp"
#include "actors/scheduler/worker_pool.hpp"
#include "actors/stress/world.hpp"
#include "base/log.hpp"
#include "base/wake_signal.hpp"

namespace troupe::actors::stress {
namespace {

using Condition = std::function<bool()>;

struct Feed {
  TROUPE_MESSAGE(Feed)
};

/// Keeps many messages under way, and stops and kills actors.
class Feeder final : public Actor {
 public:
  using Protocol = actors::Protocol<Feed>;
  explicit Feeder(World* world) : world_(*world) {}

  void on_start() override {
    life_ = world_.next_life();
    every(1ms, Feed{});
  }
  void on(const Feed&) {
    if (world_.is_over()) {
      return;
    }
    const std::uint64_t wanted = 5 * world_.options.actors;
    for (std::uint64_t i = system().ledger().in_flight; i < wanted; ++i) {
      const std::uint32_t to = world_.any_place(random());
      (void)world_.at(to).tell(Work{stamp_for(to), {}});
    }
    const std::uint32_t to = world_.any_place(random());
    ask(world_.at(to), stamp_for(to));
    for (const auto& pool : world_.pools) {
      (void)pool.tell(Work{});
      ask(pool, {});
    }
    if (random().chance(0.3)) {
      (void)world_.anyone(random()).tell(Fail{});
    }
    if (random().chance(0.2)) {
      stop(world_.anyone(random()));
    }
    if (random().chance(0.05)) {
      system().stop(world_.anyone(random()), ExitReason::killed, "as the dice say");
    }
    if (random().chance(0.05)) {
      system().hand_over(world_.anyone(random()), world_.anyone(random()));
    }
  }

 private:
  template <class T>
  void ask(const ActorRef<T>& actor, const Stamp& stamp) {
    const auto question = std::make_shared<Question>(world_.evidence, Question::Asker::is_told);
    actor.ask(Query{stamp, question->number()}, 20ms)
        .then([question](const AskResult<std::uint64_t>& result) { question->end(result); });
  }
  Stamp stamp_for(std::uint32_t place) {
    return {static_cast<std::uint32_t>(world_.places.size()), life_, place, ++sent_};
  }

  World& world_;
  std::uint32_t life_ = 0;
  std::uint32_t sent_ = 0;
};

/// Runs on a plain thread: tells, asks and waits for replies.
void ask_around(World& world, std::uint32_t thread) {
  base::Random random{~world.options.seed + thread};
  const auto me = static_cast<std::uint32_t>(world.places.size()) + thread;
  const std::uint32_t life = world.next_life();
  for (std::uint32_t sent = 1; !world.is_over(); ++sent) {
    const std::uint32_t to = world.any_place(random);
    const Stamp stamp{me, life, to, sent};
    const std::uint64_t dice = random.below(10);
    if (dice < 7) {
      (void)world.at(to).tell(Work{stamp, {}});
      continue;
    }
    Question question{world.evidence, Question::Asker::is_told};
    auto asked = world.at(to).ask(Query{stamp, question.number()}, 20ms);
    question.end(dice < 9 ? asked.get() : asked.to_future().get());
  }
}

/// The actors of a run, and its checks. Its caller provides the clock and the threads.
struct Run {
  /// Lets the actors run for a while, and returns for how long. May return early if the condition
  /// is true.
  using Proceed = std::function<base::Duration(const Condition&)>;

  Run(const StressOptions& options, const base::Clock& clock, Scheduler& scheduler)
      : world(options),
        system({.seed = options.seed, .own_threads = world.has_threads()}, clock, scheduler) {}

  /// Waits until enough messages were handled. Then stops the crowd, and then the rest.
  void play(const Proceed& proceed) {
    const auto expect = [&](std::string_view what, const Condition& condition) {
      if (!await(proceed, condition)) {
        fmt::print(
            "WRONG: nothing goes on, and this does not come true: {}\n"
            "open: {} asks ({} requests), {} actors\n",
            what, world.evidence.open_asks(), system.requests().open_count(), system.actor_count());
        print();
        std::fflush(stdout);
        std::_Exit(1);  // blocked threads cannot be joined
      }
    };
    expect("messages are handled", [&] { return world.is_over(); });
    system.stop(feeder);
    for (const AnyRef& root : planted) {
      system.stop(root);
    }
    auto stopped = std::make_shared<std::atomic<bool>>(false);
    system.stop_all([stopped] { *stopped = true; });
    expect("all actors end", [&] { return stopped->load(); });
    expect("no actor is left", [&] { return system.actor_count() == 0; });
    expect("asks end", [&] { return world.evidence.open_asks() == 0; });
    expect("timers are done", [&] { return system.timers().size() == 0; });
  }

  /// Call it when nothing is under way. Returns false if any check of the run has failed.
  bool check_end() {
    const LedgerSnapshot ledger = system.ledger();
    Findings& findings = world.evidence.findings;
    findings.check(ledger.is_balanced(), "the ledger does not add up at the end");
    findings.check(ledger.in_flight == 0, "messages are left in mailboxes");
    findings.check(system.requests().open_count() == 0, "requests are open at the end");
    print();
    return findings.text().empty();
  }

  /// Returns false if nothing happens any more.
  bool await(const Proceed& proceed, const Condition& condition) {
    std::uint64_t before = progress();
    for (base::Duration quiet{}; !condition();) {
      if (quiet > world.options.stall_s * 1s) {
        return false;
      }
      quiet += proceed(condition);
      world.evidence.check_ledger(system.ledger(), !world.has_threads());
      if (const std::uint64_t after = progress(); std::exchange(before, after) != after) {
        quiet = {};
      }
    }
    return true;
  }

  /// Changes as long as anything happens.
  [[nodiscard]] std::uint64_t progress() const {
    const LedgerSnapshot ledger = system.ledger();
    return ledger.sent + ledger.delivered + world.crashes - system.actor_count();
  }

  void print() const {
    const Evidence& evidence = world.evidence;
    fmt::print("{}\n{} crashes, {} asks: {} answered, {} not_run, {} may_have_run, {} refused\n",
               system.ledger().text(), world.crashes.load(), evidence.asks(), evidence.ended(0),
               evidence.ended(1), evidence.ended(2), evidence.ended(3));
    if (!world.has_threads()) {
      fmt::print("digest {:016x}\n", world.digest);
    }
    fmt::print("{}", evidence.findings.text());
  }

  World world;
  ActorSystem system;
  const std::vector<AnyRef> planted = plant(world, system);
  const AnyRef feeder = system.spawn<Feeder>({}, &world).value();
};

/// With worker threads and plain threads.
bool run_on_threads(const StressOptions& options) {
  const base::SteadyClock clock{};
  WorkerPool pool{{.workers = static_cast<std::uint32_t>(options.workers), .backlog_min = 2}};
  Run run{options, clock, pool};
  {
    const TimerThread timer{run.system.timers(), clock};
    pool.start();
    const std::jthread first{ask_around, std::ref(run.world), 1U};
    const std::jthread second{ask_around, std::ref(run.world), 2U};
    run.play([](const Condition&) -> base::Duration {
      constexpr base::Duration interval = 100ms;
      base::WakeSignal{}.wait_for(interval);
      return interval;  // not measured: if the machine pauses the process, that is not an error
    });
  }
  pool.stop();
  return run.check_end();
}

/// On this thread. The seed decides the order of the turns.
bool run_in_steps(const StressOptions& options) {
  constexpr std::uint64_t steps_a_look = 4'096;
  base::ManualClock clock;
  StepScheduler scheduler{base::Random{options.seed}};
  Run run{options, clock, scheduler};
  run.play([&](const Condition& condition) {
    const base::TimePoint began = clock.now();
    bool is_busy = true;
    for (std::uint64_t steps = 0; steps < steps_a_look && is_busy && !condition(); ++steps) {
      is_busy = scheduler.step();
      // Each turn takes a little time. If all actors wait, go on to the next timer.
      const base::TimePoint now = clock.now();
      const base::TimePoint due = std::min(run.system.timers().next_due(), now + 100ms);
      clock.set(is_busy ? now + 5us : std::max(now, due));
      run.system.timers().run_due(clock.now());
    }
    return clock.now() - began;
  });
  return run.check_end();
}

}  // namespace
}  // namespace troupe::actors::stress

int main(int argc, char** argv) {
  using namespace troupe::actors::stress;
  StressOptions options;
  if (const char* seed = std::getenv("TROUPE_SEED")) {
    options.seed = std::strtoull(seed, nullptr, 0);
  }
  for (int i = 1; i < argc; i += 2) {
    const std::string_view name = argv[i];
    std::uint64_t* option = name == "--messages"  ? &options.messages
                            : name == "--seed"    ? &options.seed
                            : name == "--actors"  ? &options.actors
                            : name == "--workers" ? &options.workers
                            : name == "--steps"   ? &options.steps
                            : name == "--stall_s" ? &options.stall_s
                                                  : nullptr;
    if (option == nullptr || i + 1 == argc) {
      std::fprintf(stderr, "unknown option, or no value: %s\n", argv[i]);
      return 2;
    }
    *option = std::strtoull(argv[i + 1], nullptr, 0);
  }
  troupe::base::Log::configure(troupe::base::LogLevel::off, troupe::base::LogFormat::text,
                               "stress");
  fmt::print("{}: {} --messages {} --seed {} --actors {} --workers {} --steps {}\n",
             options.steps != 0 ? "replay with" : "the same draws, in another interleaving",
             argv[0], options.messages, options.seed, options.actors, options.workers,
             options.steps);
  std::fflush(stdout);
  const bool is_right = options.steps != 0 ? run_in_steps(options) : run_on_threads(options);
  return is_right ? 0 : 1;
}
