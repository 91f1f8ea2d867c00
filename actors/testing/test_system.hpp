#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "actors/actor_system.hpp"
#include "actors/scheduler/step_scheduler.hpp"
#include "actors/system/simulation.hpp"
#include "actors/testing/failure.hpp"
#include "actors/testing/test_names.hpp"
#include "base/clock.hpp"

namespace troupe::testing {

using actors::BlockingDelays;

class Probe;
namespace detail {
class PostMortem;
class UnexpectedExceptions;
}  // namespace detail

struct TestSystemOptions {
  /// Decides the order and length of all turns, and seeds the actors' random numbers.
  std::uint64_t seed = seed_or(1);
  /// How many turns one call may run. If that is not enough, the test fails: some actors keep each
  /// other busy forever.
  std::size_t turns_max = 1'000'000;
  /// How long the actors may take to stop at the end of the test.
  base::Duration stop_timeout = std::chrono::minutes{10};
  /// The date at which wall_now() begins. By default, 1970.
  base::WallTime calendar{};
};

/// An actor system for tests. It has one thread, a clock that the test advances, and a scheduler
/// whose choices follow from the seed. So the same seed repeats a failure. Actors run only during
/// its calls and while the test waits for them, as in get(). Waiting takes no real time.
///
/// Not thread-safe. It must outlive all use of its references and probes. A failed expectation
/// throws Failure.
///
/// The destructor, or finish(), stops all actors. Then it checks that none is left, that none has
/// thrown an unexpected exception, that no message and no ask is under way, and that the ledger adds
/// up.
class TestSystem {
 public:
  explicit TestSystem(TestSystemOptions options = {});
  /// Calls finish(), unless the test already fails with an exception. Prints the seed of a failed
  /// test.
  ~TestSystem();
  TestSystem(const TestSystem&) = delete;
  TestSystem& operator=(const TestSystem&) = delete;

  /// Spawns an actor, which starts when the system runs next. Other actors find it by its name.
  template <class A, class... Args>
  actors::ActorRef<A> spawn(actors::SpawnOptions options = {}, Args... args) {
    names_.note_use();
    const std::string name = options.name;
    if (const auto checked = names_.check_spawn(name); !checked.ok()) {
      fail("spawn: " + checked.error().text());
    }
    if (!name.empty() && options.epoch == 0) {
      options.epoch = 1;  // as on a node, so that self() has the name
    }
    auto spawned = system_.spawn<A>(std::move(options), std::move(args)...);
    if (!spawned.ok()) {
      fail("spawn: " + spawned.error().text());
    }
    return actors::ActorRef<A>{names_.set_spawned(name, spawned.value())};
  }
  /// Lets the actors under test find actors by name, as Node::host() does. find() starts them.
  /// As on a node, it throws after the first spawn(), find() or publish().
  template <class A, class... Given>
  void host(const std::string& names, actors::SpawnOptions options = {}, Given... given) {
    names_.host(names, {&actors::actor_type<A>(), std::move(options),
                        actors::detail::factory_of<A>(given...)});
  }
  /// The actor or probe with this name, as the actors under test find it.
  template <class A, class... Key>
  [[nodiscard]] actors::ActorRef<A> find(const std::string& name, const Key&... key) {
    names_.note_use();
    return names_.find<A>(name, key...);
  }
  /// Publishes a message to a topic, as a node does.
  template <base::Message M>
  void publish(const std::string& topic, M message) {
    names_.note_use();
    if (names_.publish(topic, std::move(message)) != base::Outcome::accepted) {
      fail("the topic '" + topic + "' has no room");
    }
  }
  /// Spawns an actor that keeps every message for the test. Other actors find it by its name.
  [[nodiscard]] Probe probe(std::string name = "probe");
  /// Tells an actor to stop, and runs until no actor is runnable.
  void stop(const actors::AnyRef& actor, actors::ExitReason reason = actors::ExitReason::stopped);

  /// Asks, and runs until the result is there. Advances the clock as far as necessary.
  template <class T, base::Message M>
  actors::AskResult<actors::ReplyOf<M>> ask(const actors::ActorRef<T>& actor, M message,
                                            base::WaitTime timeout = std::chrono::seconds{5}) {
    auto pending = actor.ask(std::move(message), timeout);
    if (!advance_until([&] { return pending.is_ready(); }, base::later(now(), timeout))) {
      fail("an ask has not ended by its deadline");
    }
    return pending.get();
  }

  /// Runs one turn of one actor, chosen by the seed. Returns false if no actor is runnable.
  bool step() { return scheduler_.step(); }
  /// Runs until no actor is runnable. The clock does not advance.
  void run_until_idle();
  /// Advances the clock. Each timer runs at its time, followed by the actors that it makes
  /// runnable.
  void advance(base::Duration by);
  /// Advances the clock to the next timer, and runs. Returns false if no timer is due by `end`.
  bool advance_to_next_timer(base::TimePoint end);

  /// From now on, actors may throw exceptions whose what() contains this text. Any other one fails
  /// the test at its end. A Refusal of a message needs no such call.
  void allow_exception(std::string text);

  /// Sets how long later calls of blocking() take before and after their function runs:
  /// `set_blocking_delays({.after = 1min})`. Without an argument, the seed chooses again: a few
  /// milliseconds, and no timeout.
  void set_blocking_delays(const BlockingDelays& delays);
  void set_blocking_delays();

  [[nodiscard]] base::TimePoint now() const { return clock_.now(); }
  [[nodiscard]] std::uint64_t seed() const { return options_.seed; }
  [[nodiscard]] actors::ActorSystem& system() { return system_; }
  [[nodiscard]] base::ManualClock& clock() { return clock_; }
  [[nodiscard]] actors::StepScheduler& scheduler() { return scheduler_; }

  /// Makes the final checks now. The system cannot be used afterwards. May be called several times.
  void finish();
  /// Throws Failure with the text, the last dead letters, and how to replay the test.
  [[noreturn]] void fail(std::string_view text) const;

 private:
  friend class Probe;
  class Waits;

  /// Runs the actors, and goes from timer to timer. Returns false if no further one is due by
  /// `end`.
  bool advance_until(const std::function<bool()>& condition, base::TimePoint end);
  void print_seed() const;

  TestSystemOptions options_;
  std::unique_ptr<detail::PostMortem> post_mortem_;
  base::ManualClock clock_;
  actors::StepScheduler scheduler_;
  TestNames names_{system_};
  actors::ActorSystem system_;
  std::unique_ptr<detail::UnexpectedExceptions> unexpected_;
  std::unique_ptr<Waits> waits_;
  int exceptions_;
  mutable bool has_thrown_ = false;
  bool is_finished_ = false;
};

}  // namespace troupe::testing
