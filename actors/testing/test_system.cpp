#include "actors/testing/test_system.hpp"

#include <algorithm>
#include <cstdio>
#include <exception>
#include <memory>

#include "actors/system/observer.hpp"
#include "actors/system/simulation.hpp"
#include "actors/testing/post_mortem.hpp"
#include "actors/testing/probe.hpp"
#include "actors/testing/unexpected_exceptions.hpp"

namespace troupe::testing {

namespace {

constexpr std::size_t losses_shown_max = 5;

}  // namespace

/// Lets the waits of the test run the system.
class TestSystem::Waits final : public actors::Simulation {
 public:
  explicit Waits(TestSystem& owner) : owner_(owner) { add(owner.system_.core()); }

 private:
  bool run_until(const std::function<bool()>& is_over, base::Duration limit) override {
    const base::TimePoint end = base::later(owner_.now(), limit);
    owner_.run_until_idle();
    for (std::size_t timers = 0; !is_over(); ++timers) {
      // A timer that repeats must not keep a wait without a timeout going for ever.
      if (end == base::time_never &&
          (timers == owner_.options_.turns_max || owner_.system_.timers().next_due() == end)) {
        return false;
      }
      if (!owner_.advance_to_next_timer(end)) {
        owner_.advance(std::max(end - owner_.now(), base::Duration{0}));
        return is_over();
      }
    }
    return true;
  }

  TestSystem& owner_;
};

TestSystem::TestSystem(TestSystemOptions options)
    : options_(options),
      post_mortem_(std::make_unique<detail::PostMortem>(options.seed)),
      clock_(options.calendar),
      scheduler_(base::Random{options.seed}),
      system_({.seed = options.seed, .own_threads = false}, clock_, scheduler_),
      unexpected_(std::make_unique<detail::UnexpectedExceptions>()),
      waits_(std::make_unique<Waits>(*this)),
      exceptions_(std::uncaught_exceptions()) {
  system_.set_names(&names_);
  system_.set_resolver(&names_);
  waits_->on_exception = [this](actors::Activation actor, std::string_view text) {
    unexpected_->note(actor ? actor.shown_name() : "a callback", text);
  };
}

TestSystem::~TestSystem() {
  if (std::uncaught_exceptions() > exceptions_) {
    names_.close();
    if (!has_thrown_) {
      print_seed();
    }
    return;
  }
  try {
    finish();
  } catch (const Failure& failure) {
    detail::report(failure.what());
    return;
  }
  if (detail::test_has_failed()) {
    print_seed();
  }
}

void TestSystem::print_seed() const {
  std::fprintf(stderr, "seed %llu; %s\n", static_cast<unsigned long long>(seed()),
               detail::replay_text(seed()).c_str());
}

Probe TestSystem::probe(std::string name) {
  return Probe{*this, std::move(name)};
}

void TestSystem::stop(const actors::AnyRef& actor, actors::ExitReason reason) {
  system_.stop(actor, reason);
  run_until_idle();
}

void TestSystem::run_until_idle() {
  if (scheduler_.run_until_idle(options_.turns_max) == options_.turns_max &&
      scheduler_.runnables() > 0) {
    fail(std::to_string(options_.turns_max) +
         " turns, and no end: actors keep each other, or themselves, busy for ever");
  }
}

bool TestSystem::advance_to_next_timer(base::TimePoint end) {
  const base::TimePoint due = system_.timers().next_due();
  if (due > end || due == base::time_never) {
    return false;
  }
  clock_.set(std::max(clock_.now(), due));
  system_.timers().run_due(clock_.now());
  run_until_idle();
  return true;
}

bool TestSystem::advance_until(const std::function<bool()>& condition, base::TimePoint end) {
  run_until_idle();
  while (!condition() && advance_to_next_timer(end)) {
  }
  return condition();
}

void TestSystem::advance(base::Duration by) {
  const base::TimePoint end = base::later(clock_.now(), by);
  advance_until([] { return false; }, end);
  clock_.set(end);
  run_until_idle();
}

void TestSystem::allow_exception(std::string text) {
  unexpected_->allow(std::move(text));
}

void TestSystem::set_blocking_delays(const BlockingDelays& delays) {
  waits_->set_blocking_delays(delays);
}

void TestSystem::set_blocking_delays() {
  waits_->set_blocking_delays(std::nullopt);
}

void TestSystem::finish() {
  if (std::exchange(is_finished_, true)) {
    return;
  }
  const auto stopped = std::make_shared<bool>(false);
  names_.close();
  system_.stop_all([stopped] { *stopped = true; });
  const base::TimePoint end = base::later(now(), options_.stop_timeout);
  // An actor that exceeded its stop_timeout was killed, but may still be there.
  if (!advance_until([&] { return *stopped; }, end) || system_.actor_count() > 0) {
    fail("the actors have not stopped: " + std::to_string(system_.actor_count()) + " are left");
  }
  // Only deadlines remain: of asks without a reply, and of sends that wait for room.
  advance_until([this] { return system_.requests().open_count() == 0; }, end);
  if (const std::string thrown = unexpected_->take(); !thrown.empty()) {
    fail(thrown);
  }
  const actors::LedgerSnapshot ledger = system_.ledger();
  if (!ledger.is_balanced()) {
    fail("the ledger does not add up: " + ledger.text());
  }
  if (ledger.in_flight > 0) {
    fail("messages are in mailboxes that nobody empties: " + ledger.text());
  }
  if (system_.requests().open_count() > 0) {
    fail(std::to_string(system_.requests().open_count()) + " asks have not ended");
  }
}

void TestSystem::fail(std::string_view text) const {
  has_thrown_ = true;
  std::string all{text};
  const auto losses = system_.recent_dead_letters();
  for (std::size_t i = losses.size() - std::min(losses.size(), losses_shown_max); i < losses.size();
       ++i) {
    all += "\n  dead letter: " + losses[i].message + ", " +
           std::string{base::to_string(losses[i].reason)};
  }
  throw Failure{all + "\n  seed " + std::to_string(seed()) + "; " + detail::replay_text(seed())};
}

}  // namespace troupe::testing
