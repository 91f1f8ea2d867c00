// Seeded orders go to a cluster and to a model. After each, all views must agree with the model,
// wherever the jobs lie.

#include "cluster-tests/sim/batch_model.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <stdexcept>
#include <tuple>

#include "base/json/json.hpp"
#include "base/json/json_payload.hpp"
#include "base/random.hpp"
#include "base/transit_budget.hpp"
#include "cluster-tests/harness/fixture.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::harness::modelled {
namespace {

using namespace std::chrono_literals;
namespace control = node::control;

enum class Placement : std::uint8_t { outbox, pages, backoff, delay };

struct Cut {
  using Reply = std::size_t;
  static constexpr bool idempotent = true;
  std::size_t stage = 0;
  std::size_t index = 0;
  TROUPE_MESSAGE(Cut, stage, index)
};

/// What the test shares with its one worker. Jobs are named by their ids.
struct Studio {
  Chain chain;
  std::set<std::string> jamming;  ///< their next attempt fails
  std::set<std::string> refused;
  /// The last one of each job since its retry. Empty after the loss of its worker.
  std::map<std::string, std::string> failures;
  std::string running;
  std::size_t allowed_ends = 0;
  std::size_t events = 0;
};

class Cutter : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Cut>;
  explicit Cutter(Studio& studio) : studio_(studio) {}

  actors::Task<std::size_t> on(Cut m, actors::JobContext job) {
    const std::string id = job.id();
    Batch& batch = studio_.chain.stages[m.stage];
    EXPECT_TRUE(batch.may_begin(m.index)) << id << " has begun";
    studio_.running = id;
    ++studio_.events;
    // A cancel may destroy this coroutine where it waits.
    const std::shared_ptr<Studio> leaving{&studio_, [](Studio* studio) {
                                            studio->running.clear();
                                            ++studio->events;
                                          }};
    for (bool waits = true; waits;) {
      co_await delay(300ms);
      waits = !job.stop_requested() && studio_.allowed_ends == 0 && !studio_.jamming.contains(id);
    }
    if (job.stop_requested()) {
      throw std::runtime_error{"stopped"};
    }
    State& state = batch.jobs.at(m.index);
    EXPECT_TRUE(is_open(state)) << id << " was not asked to stop";
    if (studio_.jamming.erase(id) > 0) {
      state = State::backoff;
      studio_.failures[id] = fmt::format("the reel {} jams", m.index % 2);
      throw std::runtime_error{studio_.failures[id]};
    }
    --studio_.allowed_ends;
    state = studio_.refused.contains(id) ? State::failed : State::succeeded;
    studio_.chain.advance();
    if (state == State::failed) {
      throw actors::Refusal{"the reel is blank"};
    }
    co_return m.index;
  }

 private:
  Studio& studio_;
};

std::string id_of(const Batch& batch, std::size_t job) {
  return fmt::format("{}/{}", batch.id, job);
}

/// One sequence of orders.
class Trial {
 public:
  Trial(std::uint64_t seed, Placement placement)
      : placement_(placement),
        random_(seed),
        world_(seed, {.seeds = seed % 8 == 0 ? Names{"n1", "n2"} : Names{"n1"},
                      .demo = false,
                      .shares_store = true,
                      .calendar = base::WallTime{} + 500'000h}) {
    world_.prepare = [this](node::Node& node) {
      if (node.id().name == "n1") {
        node.host<Cutter>("cutters", {.workers = 1, .running_jobs_max = 1}, std::ref(studio_));
      }
      if (placement_ == Placement::pages || placement_ == Placement::backoff) {
        node.system().core().budget().set_limit(2'000);
      }
    };
    for (const Batch& batch : chain_.stages) {
      for (std::size_t job = 0; job < batch.intended; ++job) {
        if (below(6) == 0 || placement == Placement::backoff) {
          studio_.jamming.insert(id_of(batch, job));
        }
        if (below(6) == 0) {
          studio_.refused.insert(id_of(batch, job));
        }
      }
    }
  }

  void run() {
    ASSERT_TRUE(world_.start_all());
    for (int order = 0; order < 24 && !::testing::Test::HasFailure(); ++order) {
      give_command(below(2) == 0 ? 0 : below(3));
      compare();
    }
    for (std::size_t at = 0; at < 3 && !::testing::Test::HasFailure(); ++at) {
      mend(at);
    }
    EXPECT_EQ(world_.problems(), Names{});
  }
  /// Each order has a step of the calendar to itself, so the model knows the age of each job.
  void run_with_filters() {
    ASSERT_TRUE(world_.start_all());
    has_filters_ = true;
    while (steps_.size() < 24 && !::testing::Test::HasFailure()) {
      ahead_ += step_time;
      set_calendars(2s);  // a batch that waits falls asleep
      steps_.push_back(wall_now());
      const Chain before = chain_;
      const std::size_t at = below(2) == 0 ? 0 : below(3);
      if (steps_.size() < 6) {
        submit(at, chain_.stages[at].jobs.size() + 1 + below(4));
      } else if (below(2) == 0) {
        give_command(at);
      } else {
        below(6) == 0 ? steer_failed(below(2) == 0) : change_by_filter();
      }
      settle();
      note_ages(before);
      compare();
    }
  }
  [[nodiscard]] const std::string& story() const { return story_; }

 private:
  using Names = std::vector<std::string>;
  /// A stage and an index.
  using Jobs = std::vector<std::pair<std::size_t, std::size_t>>;
  static constexpr base::Duration step_time = 1min;

  std::size_t below(std::size_t bound) { return random_.next() % bound; }
  void note(const char* order, const std::string& target = {}) {
    story_ += fmt::format("{} {}; ", order, target);
  }
  template <class M>
  actors::AskResult<typename M::Reply> ask(const std::string& name, const M& message) {
    chain_.advance();
    const actors::ActorRef<actors::Protocol<M>> to{world_.node("n1").find_any(name)};
    return world_.finish(to.ask(message, 30s));
  }
  template <class M>
  actors::AskResult<typename M::Reply> ask(const Batch& batch, const M& message) {
    return ask(control::batch_prefix + batch.id, message);
  }
  template <class M>
  typename M::Reply ask_control(const M& message) {
    auto reply = ask(control::actor_name, message).value();
    if constexpr (requires { reply.unknown; }) {
      EXPECT_EQ(reply.unknown, Names{});
    }
    return reply;
  }

  // An order that lets jobs begin changes the model first. One that stops them changes it last.

  void give_command(std::size_t at) {
    Batch& batch = chain_.stages[at];
    if (!batch.exists) {
      submit(at, 1 + below(batch.intended + 2));
      return;
    }
    const std::size_t job = below(batch.jobs.size());
    switch (below(20)) {
      case 0:
      case 1: submit(at, batch.jobs.size() + below(batch.intended + 2)); break;
      case 2:
      case 3: cancel_job(batch, job); break;
      case 4:
      case 5: retry_job(batch, job); break;
      case 6: waver(batch, job); break;
      case 7: cancel_batch(at); break;
      case 8: cancel_prefix(); break;
      case 9: cancel_matching(batch); break;
      case 10:
      case 11: retry_batch(batch); break;
      case 12: end_backoffs(); break;
      case 13: pause(batch, !batch.is_paused); break;
      case 14: accept(batch); break;
      case 15: below(2) == 0 ? kill() : pass_day(); break;
      default: work(1 + below(8));
    }
  }

  /// Each submit begins anew. A count above the intended one sends the last part.
  void submit(std::size_t at, std::size_t count) {
    Batch& batch = chain_.stages[at];
    if (batch.has_expired || (at > 0 && !batch.exists && !chain_.stages[at - 1].exists)) {
      return;
    }
    note("submit", fmt::format("{} of {}", count, batch.id));
    control::PlanBatch order{"cutters", "Cut"};
    order.part = {.is_last = count > batch.intended, .backoff = 1h, .retention = 12h};
    order.plan.delay = placement_ == Placement::delay && at != 1 ? 12h : 0h;
    if (at > 0) {
      order.plan.after = {chain_.stages[at - 1].id};
    }
    count = std::min(count, batch.intended);
    for (std::size_t job = 0; job < count; ++job) {
      order.part.messages.push_back(base::to_wire_by_name(Cut{at, job}));
    }
    const bool adds = count > batch.jobs.size();
    const bool is_taken = !(adds && batch.is_cancelled);
    if (is_taken) {
      batch.jobs.resize(count, State::ready);
      batch.is_complete = batch.is_complete || order.part.is_last;
      batch.is_closed = order.part.is_last || (batch.is_closed && !adds);
    }
    if (!std::exchange(batch.exists, true)) {
      batch.is_delayed = order.plan.delay > 0h;
      if (chain_.is_blocked(at) && chain_.stages[at - 1].is_cancelled) {
        chain_.cancel(at);
      }
    }
    EXPECT_EQ(ask(batch, order).ok(), is_taken);
  }
  void cancel_job(Batch& batch, std::size_t job) {
    note("cancel", id_of(batch, job));
    const auto told = ask_control(control::CancelWork{{.ids = {id_of(batch, job)}}});
    EXPECT_EQ(told.changed == 1, is_open(batch.jobs[job]));
    batch.jobs[job] = is_open(batch.jobs[job]) ? State::cancelled : batch.jobs[job];
  }
  void retry_job(Batch& batch, std::size_t job) {
    note("retry", id_of(batch, job));
    const State before = batch.jobs[job];
    batch.jobs[job] = before == State::backoff ? State::resumed : before;
    batch.retry(job);
    const bool changes = batch.jobs[job] != before;
    EXPECT_EQ(ask(batch, control::SteerJob{.index = job}).value().is_changed, changes);
  }
  /// The next order comes while the cancelled job may not have ended.
  void waver(Batch& batch, std::size_t job) {
    if (has_filters_ || batch.is_paused || batch.is_cancelled || !is_open(batch.jobs[job])) {
      return;
    }
    note("at once");
    cancel_job(batch, job);
    below(2) == 0 ? retry_job(batch, job) : retry_batch(batch);
    if (below(2) == 0) {
      cancel_job(batch, job);
    }
  }
  void cancel_batch(std::size_t at) {
    note("cancel", chain_.stages[at].id);
    EXPECT_TRUE(ask(chain_.stages[at], control::CancelBatch{}).ok());
    chain_.cancel(at);
  }
  void cancel_prefix() {
    note("cancel", "film/");
    (void)ask_control(control::CancelWork{{.sender = "system/batch/film/"}, true});
    chain_.cancel(0);
    chain_.cancel(1);
  }
  void cancel_matching(Batch& batch) {
    control::WorkFilter filter{.batch = batch.id};
    if (const std::size_t kind = below(3); kind == 0) {
      filter.failure = "jams";
    } else {
      filter.waiting = kind == 1;
    }
    note("cancel matching", fmt::format("{} {} {}", batch.id, filter.failure, filter.waiting));
    std::vector<std::size_t> matching;
    for (std::size_t job = 0; job < batch.jobs.size(); ++job) {
      control::ListWork one{filter};
      one.filter.ids = {id_of(batch, job)};
      if (is_open(batch.jobs[job]) && !ask_control(one).rows.empty()) {
        matching.push_back(job);
      }
    }
    EXPECT_EQ(ask_control(control::ListWork{.filter = filter, .with_totals = true}).total,
              std::ssize(matching));
    for (const bool is_dry_run : {true, false}) {
      const control::CancelWork order{.filter = filter, .is_dry_run = is_dry_run};
      EXPECT_EQ(ask_control(order).changed, matching.size());
    }
    for (const std::size_t job : matching) {
      batch.jobs[job] = State::cancelled;
    }
  }
  void retry_batch(Batch& batch) {
    note("retry", batch.id);
    for (std::size_t job = 0; job < batch.jobs.size(); ++job) {
      batch.retry(job);
    }
    batch.is_cancelled = batch.is_accepted = false;
    EXPECT_TRUE(ask(batch, control::RetryBatch{}).ok());
  }
  void end_backoffs() {
    note("end the backoffs");
    const auto planned = ask_control(control::RetryWork{.all = true, .is_dry_run = true});
    for (Batch& batch : chain_.stages) {
      std::ranges::replace(batch.jobs, State::backoff, State::resumed);
    }
    EXPECT_EQ(ask_control(control::RetryWork{.all = true}).changed, planned.changed);
  }
  void pause(Batch& batch, bool is_paused) {
    note(is_paused ? "pause" : "resume", batch.id);
    batch.is_paused = is_paused;
    EXPECT_TRUE(ask(batch, control::PauseBatch{.resumes = !is_paused}).ok());
  }
  void accept(Batch& batch) {
    note("accept", batch.id);
    const bool is_taken = batch.is_finished() && batch.is_complete && batch.has_started;
    batch.is_accepted = is_taken && !batch.has_succeeded();
    EXPECT_EQ(ask(batch, control::AcceptBatch{}).ok(), is_taken);
  }
  void kill() {
    note("kill");
    const std::string lost = std::exchange(studio_.running, {});
    studio_.failures[lost].clear();
    for (const std::string& name : world_.running()) {
      world_.crash(name);
    }
    ASSERT_TRUE(world_.start_all());
    set_calendars(12s);
    for (Batch& batch : chain_.stages) {
      for (std::size_t job = 0; job < batch.jobs.size(); ++job) {
        if (id_of(batch, job) == lost) {  // it may have a backoff now
          batch.jobs[job] = State::resumed;
          EXPECT_TRUE(ask(batch, control::SteerJob{.index = job}).ok());
        }
      }
    }
  }
  void pass_day() {
    // The calendar ends only the backoffs of the jobs that lie in the store.
    while (std::ranges::any_of(
        chain_.stages, [](const Batch& batch) { return batch.count(State::backoff) > 0; })) {
      end_backoffs();
      settle();
    }
    note("a day passes");
    for (Batch& batch : chain_.stages) {
      batch.is_delayed = false;
      batch.is_past_retention = batch.exists && !batch.has_work();
    }
    chain_.advance();
    ahead_ += 24h;
    set_calendars(66s);  // a sleeping batch notices the leap within a minute
  }
  void set_calendars(base::Duration time) {
    for (const std::string& name : world_.running()) {
      world_.set_calendar_error(name, ahead_);
    }
    world_.run_for(time);
  }
  void work(std::size_t jobs) {
    note("work", std::to_string(jobs));
    studio_.allowed_ends = jobs;
    settle();
    studio_.allowed_ends = 0;
  }
  /// Whatever has happened, the manual's remedies lead to a whole result.
  void mend(std::size_t at) {
    Batch& batch = chain_.stages[at];
    studio_.jamming.clear();
    studio_.refused.clear();
    if (!batch.exists) {
      return;
    }
    retry_batch(batch);
    submit(at, batch.intended + 1);
    pause(batch, false);
    settle();
    batch.is_delayed ? pass_day() : end_backoffs();
    work(99);
    compare();
    EXPECT_TRUE(batch.has_succeeded());
  }

  // Filters.

  base::WallTime wall_now() { return world_.node("n1").system().clock().wall_now(); }
  /// A job is as old as its submit, its last retry, or the start of its batch.
  void note_ages(const Chain& before) {
    for (std::size_t at = 0; at < 3; ++at) {
      const Batch& batch = chain_.stages[at];
      for (std::size_t job = 0; job < batch.jobs.size(); ++job) {
        const std::string id = id_of(batch, job);
        if (!added_.contains(id) || has_ended_[id] || !before.stages[at].has_started) {
          added_[id] = steps_.back();
        }
        if (!is_open(batch.jobs[job])) {
          studio_.failures.erase(id);
        }
      }
    }
  }
  control::WorkFilter random_filter() {
    control::WorkFilter filter{.kind = below(2) == 0 ? "job" : ""};
    for (std::size_t parts = 1 + below(2); parts > 0; --parts) {
      const std::int64_t age_ms = (wall_now() - steps_[below(steps_.size())] + step_time / 2) / 1ms;
      const std::string& batch = chain_.stages[below(3)].id;
      const bool fits = below(4) > 0;
      switch (below(16)) {
        case 0:
        case 1: filter.waiting = true; break;
        case 2: filter.failing = true; break;
        case 3: filter.failure = fits ? "reel 1" : "reel # jams"; break;
        case 4: filter.running = true; break;
        case 5: filter.key = batch; break;
        case 6: filter.sender = control::batch_prefix + batch; break;
        case 7: filter.receiver = fits ? "cut*" : "gluers"; break;
        case 8: filter.message = fits ? "Cut" : "Glue"; break;
        case 9: filter.sender = fits ? "system/batch/film/*" : "system/batch/film/"; break;
        case 13: filter.batch = batch; break;
        case 14: filter.newer_ms = age_ms; break;
        case 15:
          filter.node = fits ? "n1" : "n9";
          filter.failing = true;
          break;
        default: filter.older_ms = age_ms;
      }
    }
    return filter;
  }
  /// For an open job. Empty where the manual leaves it open.
  std::optional<bool> is_selected(const control::WorkFilter& filter, const Batch& batch,
                                  std::size_t job) {
    const std::string id = id_of(batch, job);
    const std::int64_t age_ms = batch.has_started ? (wall_now() - added_.at(id)) / 1ms : 0;
    const bool has_failed = studio_.failures.contains(id);
    const bool is_running = studio_.running == id;
    const bool wants_failure = filter.failing || !filter.failure.empty();
    const auto names_other = [&](const std::string& name) {
      return !name.empty() && name != batch.id;
    };
    if (filter.receiver == "gluers" || filter.message == "Glue" || filter.node == "n9" ||
        names_other(filter.key) || names_other(filter.batch) ||
        (filter.sender.ends_with('*')
             ? !batch.id.starts_with("film/")
             : !filter.sender.empty() && filter.sender != control::batch_prefix + batch.id) ||
        age_ms < filter.older_ms ||
        (filter.newer_ms > 0 && (age_ms > filter.newer_ms || !batch.has_started)) ||
        (filter.running && !is_running) || (wants_failure && !has_failed) ||
        (filter.waiting &&
         (is_running || !batch.has_started || batch.jobs[job] == State::backoff))) {
      return false;
    }
    if (has_failed && (filter.waiting || (wants_failure && studio_.failures[id].empty()))) {
      return std::nullopt;  // see State::resumed
    }
    return filter.failure != "reel 1" || job % 2 == 1;
  }
  Jobs compare_list(const control::WorkFilter& filter) {
    SCOPED_TRACE(
        base::json::to_json(base::json::decode_reply(base::to_wire_by_name(filter)).value()));
    // First, because a list without ids wakes no batch.
    const auto page = ask_control(control::ListWork{.filter = filter, .with_totals = true});
    Jobs jobs;
    for (std::size_t at = 0; at < 3; ++at) {
      const Batch& batch = chain_.stages[at];
      for (std::size_t job = 0; job < batch.jobs.size(); ++job) {
        if (!is_open(batch.jobs[job])) {
          continue;
        }
        control::ListWork one{filter};
        one.filter.ids = {id_of(batch, job)};
        const bool is_listed = !ask_control(one).rows.empty();
        const bool is_wanted = is_selected(filter, batch, job).value_or(is_listed);
        EXPECT_EQ(is_listed, is_wanted) << id_of(batch, job);
        if (is_wanted) {
          jobs.emplace_back(at, job);
        }
      }
    }
    EXPECT_EQ(page.total, std::ssize(jobs));
    return jobs;
  }
  /// `order` gets whether it is the dry run.
  control::WorkChanged change_as_planned(const auto& order) {
    const control::WorkChanged planned = ask_control(order(true));
    control::WorkChanged done = ask_control(order(false));
    EXPECT_EQ(std::tie(done.matched, done.changed, done.batches),
              std::tie(planned.matched, planned.changed, planned.batches));
    return done;
  }
  void change_by_filter() {
    control::WorkFilter filter;
    Jobs jobs;
    for (std::size_t tries = 1 + below(3); tries > 0 && jobs.empty(); --tries) {
      filter = random_filter();
      jobs = compare_list(filter);
    }
    const std::size_t verb = below(4);
    note(verb == 0 ? "retry" : "cancel",
         fmt::format("{} jobs by a filter ({})", jobs.size(), verb));
    if (verb == 0) {
      for (const auto& [at, job] : jobs) {
        State& state = chain_.stages[at].jobs[job];
        state = state == State::backoff ? State::resumed : state;
      }
      const auto retry = [&](bool is_dry) { return control::RetryWork{filter, false, is_dry}; };
      EXPECT_EQ(change_as_planned(retry).matched, jobs.size());
      return;
    }
    const auto cancel = [&](bool is_dry) { return control::CancelWork{filter, false, is_dry}; };
    // Newer jobs in pages may lie behind older ones. The comparison then finds them all unchanged.
    if (filter.newer_ms > 0 && !ask(control::actor_name, cancel(true)).ok()) {
      EXPECT_EQ(ask(control::actor_name, cancel(false)).error().code, base::Errc::invalid_argument);
      return;
    }
    const control::WorkChanged done = change_as_planned(cancel);
    EXPECT_EQ(std::tuple(done.changed, done.batches), std::tuple(jobs.size(), Names{}));
    for (const auto& [at, job] : jobs) {
      chain_.stages[at].jobs[job] = State::cancelled;
    }
  }
  void steer_failed(bool accepts) {
    note(accepts ? "accept" : "retry", "the failed jobs");
    control::SteerFailedJobs order{.receiver = "cutters", .accepts = accepts, .is_dry_run = true};
    const auto planned = ask(control::actor_name, order).value();
    const control::ListEndedJobs list{.filter = {.receiver = "cutters", .state = "failed"}};
    EXPECT_EQ(ask_control(list).jobs.size(), planned.matched);
    std::size_t expected = 0;
    for (Batch& batch : chain_.stages) {
      const std::size_t failed = batch.count(State::failed);
      if (failed == 0 || !batch.exists || batch.is_cancelled || batch.is_accepted ||
          (accepts && !(batch.is_finished() && batch.is_complete))) {
        continue;
      }
      expected += failed;
      batch.is_accepted = accepts;
      std::ranges::replace(batch.jobs, State::failed, accepts ? State::failed : State::resumed);
    }
    order.is_dry_run = false;
    const auto done = ask(control::actor_name, order).value();
    EXPECT_EQ(std::tuple(planned.changed, done.changed, planned.unknown.size()),
              std::tuple(expected, expected, done.unknown.size()));
  }

  // The comparison.

  void settle() {
    chain_.advance();
    for (std::size_t seen = studio_.events - 1; seen != studio_.events;) {
      seen = studio_.events;
      world_.run_for(700ms);
    }
  }
  void compare() {
    settle();
    Names listed;
    Names existing;
    const control::BatchList list = ask_control(control::ListBatches{});
    std::ranges::transform(list.batches, std::back_inserter(listed), &control::BatchStatus::id);
    for (const Batch& batch : chain_.stages) {
      if (batch.exists) {
        existing.push_back(batch.id);
      }
    }
    ASSERT_EQ(listed, existing);
    for (std::size_t at = 0; at < 3; ++at) {
      if (chain_.stages[at].exists) {
        SCOPED_TRACE(chain_.stages[at].id);
        compare_batch(at);
        compare_results(chain_.stages[at]);
      }
    }
  }
  [[nodiscard]] std::string expected_state(std::size_t at, std::size_t job) const {
    const Batch& batch = chain_.stages[at];
    const State state = batch.jobs[job];
    if (!is_open(state)) {
      return state == State::succeeded ? "succeeded"
                                       : (state == State::failed ? "failed" : "cancelled");
    }
    if (!batch.has_started) {
      return chain_.is_blocked(at) ? "blocked" : "scheduled";
    }
    if (studio_.running == id_of(batch, job)) {
      return "running";
    }
    return batch.is_paused ? "paused" : (state == State::backoff ? "failing" : "waiting");
  }
  void compare_batch(std::size_t at) {
    const Batch& batch = chain_.stages[at];
    // First, because a list wakes no batch.
    const auto page =
        ask_control(control::ListWork{.filter = {.batch = batch.id}, .with_totals = true});
    std::map<std::string, std::string> states;
    std::map<std::string, std::uint64_t> counts;
    for (std::size_t job = 0; job < batch.jobs.size(); ++job) {
      const control::JobStatus shown = ask(batch, control::ShowJob{.index = job}).value();
      // A job that is cancelled within a page gets its result when the batch reads that page.
      const std::string state = shown.is_cancelled ? "cancelled" : shown.state;
      const bool is_due = batch.jobs[job] == State::resumed && state == "failing";
      EXPECT_EQ(is_due ? "waiting" : state, expected_state(at, job)) << shown.id;
      EXPECT_FALSE(batch.may_begin(job) && studio_.running.empty())
          << shown.id << " does not begin";
      ++counts[shown.is_cancelled ? "cancelling" : state];
      states[shown.id] = state;
      has_ended_[shown.id] = shown.has_ended();
    }
    for (const control::WorkRow& row : page.rows) {
      EXPECT_EQ(row.state, states[row.job]) << row.job;
    }
    const auto sum = page.receivers.empty() ? control::WorkTotal{} : page.receivers.front();
    EXPECT_EQ(
        std::tuple(sum.running, sum.scheduled, sum.blocked, sum.paused),
        std::tuple(counts["running"], counts["scheduled"], counts["blocked"], counts["paused"]));
    EXPECT_EQ(sum.waiting + sum.failing, counts["waiting"] + counts["failing"] + counts["paused"]);
    EXPECT_TRUE(batch.is_paused || sum.failing == counts["failing"]);

    const control::BatchStatus status = ask(batch, control::ShowBatch{}).value();
    EXPECT_EQ(std::tuple(status.size, status.replied, status.failed, status.running),
              std::tuple(batch.jobs.size(), counts["succeeded"],
                         counts["failed"] + counts["cancelled"], counts["running"]));
    EXPECT_EQ(std::tuple(status.is_closed, status.is_cancelled, status.is_paused, status.is_over()),
              std::tuple(batch.is_closed, batch.is_cancelled, batch.is_paused,
                         batch.is_closed && !batch.has_open_jobs()));
    const auto ended = ask_control(control::ListEndedJobs{.filter = {.batch = batch.id}});
    EXPECT_EQ(ended.jobs.size(), status.ended());
    for (const control::JobStatus& job : ended.jobs) {
      EXPECT_EQ(job.state, states[job.id]) << job.id;
    }
  }
  void compare_results(const Batch& batch) {
    std::set<std::size_t> seen;
    control::BatchResults page = ask(batch, control::ReadBatch{}).value();
    for (std::uint64_t from = 0; std::exchange(from, page.next) != page.next;) {
      for (const control::BatchResult& result : page.results) {
        EXPECT_TRUE(seen.insert(result.index).second) << "two results for " << result.index;
        EXPECT_EQ(result.reply == base::to_wire(result.index),
                  batch.jobs.at(result.index) == State::succeeded);
      }
      page = ask(batch, control::ReadBatch{.from = from}).value();
    }
    EXPECT_EQ(seen.size(), page.status.ended());
  }

  const Placement placement_;
  base::Random random_;
  Studio studio_;
  Chain& chain_ = studio_.chain;
  World world_;
  base::Duration ahead_{};
  std::string story_;
  bool has_filters_ = false;
  std::vector<base::WallTime> steps_;
  std::map<std::string, base::WallTime> added_;
  std::map<std::string, bool> has_ended_;  ///< at the last comparison
};

void try_orders(Placement placement, void (Trial::*run)() = &Trial::run, std::uint64_t count = 8) {
  const std::uint64_t offset = from_environment("TROUPE_SEEDS_AFTER", 0);
  for (const std::uint64_t number : seeds(count)) {
    Trial trial{offset + number, placement};
    EXPECT_NO_THROW((trial.*run)());
    ASSERT_FALSE(::testing::Test::HasFailure()) << "replay: TROUPE_SEED=" << offset + number << "\n"
                                                << trial.story();
  }
}

TEST(BatchModel, AgreesWithJobsInTheOutbox) {
  try_orders(Placement::outbox);
}
TEST(BatchModel, AgreesWithJobsInPages) {
  try_orders(Placement::pages);
}
TEST(BatchModel, AgreesWithJobsInBackoffInTheStore) {
  try_orders(Placement::backoff);
}
TEST(BatchModel, AgreesWithJobsBehindADelay) {
  try_orders(Placement::delay);
}
TEST(BatchModel, AgreesWithEachFilter) {
  for (const Placement placement :
       {Placement::pages, Placement::backoff, Placement::outbox, Placement::delay}) {
    SCOPED_TRACE(static_cast<int>(placement));
    ASSERT_NO_FATAL_FAILURE(try_orders(placement, &Trial::run_with_filters, 4));
  }
}

}  // namespace
}  // namespace troupe::harness::modelled
