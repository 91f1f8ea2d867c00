#include <gtest/gtest.h>

#include <algorithm>
#include <iostream>

#include "base/transit_budget.hpp"
#include "cluster-tests/all-features/application.hpp"
#include "cluster-tests/all-features/census.hpp"
#include "cluster-tests/all-features/films.hpp"
#include "cluster-tests/all-features/scenario.hpp"
#include "cluster-tests/all-features/tenants.hpp"
#include "cluster-tests/harness/seeds.hpp"
#include "node/monitoring/metrics.hpp"
#include "node/node_core.hpp"
#include "node/testing/world.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::all_features {
namespace {

class SimulatedMachines final : public Machines,
                                public Disk,
                                public Calendars,
                                public Capacity,
                                public Ailments,
                                public Witnesses {
 public:
  SimulatedMachines(std::uint64_t seed, MemoryHistory& history)
      : world(seed, options_of(seed)), tenants(world, history), history_(history) {
    history.calendar = [this] { return world.wall_now(); };
    world.prepare = [this](node::Node& node) {
      host_application(node, history_);
      tenants.host(node);
    };
    world.names().proves_deaths = seed % 4 != 3;
    world.states().round_trip = std::chrono::milliseconds{seed % 7 < 2 ? 12 : 0};
    world.states().old_snapshot = seed % 7 == 1 || seed % 7 == 2 ? "a report" : "";
    world.states().items_a_page = seed % 5 < 2 ? 5 : 0;
    set_syncs_failing(false);
    const bool has_limit = seed % 3 == 2;
    if (has_limit) {
      history.add({"limited", 0, 1, agency});
    }
    for (const char* process : {"pair#1", "pair#1", "single#1"}) {
      freelancers_.emplace(process, make_freelancer(history, world.random(), has_limit, process));
    }
  }

  void pass(base::Duration time) override {
    for (const base::TimePoint end = world.now() + time; world.now() < end;) {
      tend_freelancers();
      watch_backlogs();
      watch_idle_workers();
      tenants.disturb();
      if (history_.phase() == Phase::quiet) {
        census.submit();
        census.compare();
      } else if (history_.phase() == Phase::load && !history_.is_in_long_outage) {
        census.submit();
      }
      world.run_for(std::min<base::Duration>(end - world.now(), std::chrono::milliseconds{250}));
    }
    for (const std::string& name : history_.phase() == Phase::load ? world.running() : Names{}) {
      const node::MetricsSnapshot metrics = world.node(name).core().metrics_snapshot();
      const node::CapacityFigures& figures = metrics.capacity;
      met["a node in quarantine"] += metrics.conditions.at("quarantine") ? 1 : 0;
      met["a node whose starts fail"] += metrics.conditions.at("starts_failing") ? 1 : 0;
      for (const auto& [cause, asks] : figures.shed) {
        met["asks shed for " + cause] += asks;
      }
      met["overlapping commits"] = world.states().overlapped;
      met["evictions"] += figures.evictions;
      met["moves by load"] += figures.moves_by_load;
    }
  }
  void start(Node node, ClientOptions client) override {
    client.has_agency = true;
    spawn_client(world.start(node, {.megabytes = megabytes}), history_, client);
    set_other_memory(node, 0);
  }
  bool is_running(Node node) override { return world.is_running(node); }
  void kill(Node node) override { world.crash(node); }
  void drain(Node node) override {
    world.node(node).leave([&history = history_](const node::control::DrainReply& reply) {
      if (reply.lost > 0) {
        history.add({"lost", reply.lost, 1, reply.node});
      }
    });
    world.leave(node);
  }
  void set_frozen(Node node, bool is_frozen) override {
    if (is_frozen) {
      world.freeze(node);
    } else {
      world.thaw(node);
    }
  }
  void cut(Node from, Node to) override {
    world.network().partition(world.address(from), world.address(to),
                              transport::Direction::one_way);
  }
  void heal() override { world.network().heal(); }
  void reset_connections(Node one, Node other) override {
    world.network().break_connection(world.address(one), world.address(other));
  }
  void set_store_away(bool is_away) override {
    world.states().is_away = is_away;
    world.names().down_until =
        is_away && world.random().chance(0.7) ? base::time_never : base::TimePoint{};
  }
  void rebalance(Node at) override { order(at, {}); }
  bool can_skip_minutes() override { return true; }
  Disk* disk() override { return this; }
  Calendars* calendars() override { return this; }
  Capacity* capacity() override { return this; }
  Ailments* ailments() override { return this; }
  Witnesses* witnesses() override { return this; }

  void set_syncs_failing(bool is_failing) override {
    world.names().fails_syncs = is_failing;
    // Nothing is confirmed then, but a commit may be there all the same.
    const double flakiness = world.seed() % 3 == 0 ? 0.02 : 0;
    world.states().failing = is_failing ? 0.7 : flakiness;
    world.states().losing_answers = is_failing ? 1 : flakiness;
  }
  void cut_power() override { world.names().cut_power(); }
  void set_calendar_error(Node node, base::Duration ahead) override {
    world.set_calendar_error(node, ahead);
  }
  void set_time_a_save(base::Duration time) override { world.states().time_a_save = time; }
  void set_other_memory(Node node, std::uint64_t percent) override {
    if (world.is_running(node)) {
      // From 90 % on, each actor sleeps as soon as it may, and so does each sender that only waits.
      const std::uint64_t least = world.seed() % 13 < 3 ? 90 : 0;
      world.set_other_megabytes(node, megabytes * std::max(percent, least) / 100);
    }
  }
  void set_bandwidth(Node node, std::uint64_t bytes_a_second) override {
    for (const char* other : {"n1", "n2", "n3", "n4"}) {
      if (other != node) {
        world.set_bandwidth(node, other, bytes_a_second);
      }
    }
  }
  void heat_stalls_of(Node node) override { world.set_hot_actors(stalls_of(node)); }
  std::vector<std::string> stalls_of(Node node) override {
    Names held;
    for (int key = 1; key <= stalls && !node.empty(); ++key) {
      const std::string name = "stall/" + std::to_string(key);
      if (world.node(node).core().names().holder_here(name)) {
        held.push_back(name);
      }
    }
    return held;
  }
  bool ship(Node from, const std::string& stall, Id id, std::size_t bytes) override {
    return world.node(from).find<Accounts>(stall).tell(Crate{id, std::string(bytes, '.')}) ==
           base::Outcome::accepted;
  }
  void set_round_trip(Node node, base::Duration time) override {
    if (time == base::Duration{}) {
      world.names().round_trips.erase(node);
    } else {
      world.names().round_trips[node] = time;
    }
  }
  void move_pinned(Node at) override { order(at, {.moves_pinned = true}); }
  Report witness_of(Node node) override {
    return [this, note = world.witness_note(node)](std::size_t members) mutable {
      note.members.resize(std::min(members, note.members.size()));
      world.report_death(note);
    };
  }

  harness::World world;
  Census census{world};
  Tenants tenants;
  std::map<std::string, std::uint64_t> met;  ///< above 0 if a node has had to do this

 private:
  using Names = std::vector<std::string>;
  static constexpr std::uint64_t megabytes = 2'000;
  /// They outlast the longest pause of a sender whose pool was away.
  static constexpr int idle_looks_max = 8;

  void order(Node at, node::control::Rebalance rebalance) {
    using Control = actors::ActorRef<actors::Protocol<node::control::Rebalance>>;
    (void)world.follow(Control{world.node(at).control()}.ask(rebalance));
  }

  void watch_backlogs() {
    const bool has_tiny_budget = world.seed() % 17 < 6;
    for (const std::string& name : world.running()) {
      base::TransitBudget& budget = world.node(name).system().core().budget();
      if (has_tiny_budget) {
        // With 20 KB a window has one job. The batch of a burst would then outlast the run.
        budget.set_limit(Scenario::has_bursts(world.seed()) ? 400'000 : 20'000);
      }
      met["senders that sleep"] += world.node(name).core().hosting().waker().lists().size();
      met["batches that expire asleep"] +=
          world.node(name).core().hosting().waker().expiry().deleted;
    }
    met["a tiny budget"] += has_tiny_budget ? 1 : 0;
  }

  /// Once the faults are over, no healthy worker idles while a job could begin.
  void watch_idle_workers() {
    using ListWork = node::control::ListWork;
    if (history_.phase() != Phase::quiet || world.now() < polls_at_ || world.running().empty()) {
      return;
    }
    polls_at_ = world.now() + std::chrono::seconds{2};
    const auto before = std::exchange(idle_looks_, {});
    if (jobs_ && jobs_->result && jobs_->result->ok() && world.has_converged()) {
      for (const node::control::WorkRow& job : jobs_beside_idle_workers(jobs_->result->value())) {
        const std::string run = job.id + " after " + std::to_string(job.attempts) + " attempts";
        idle_looks_[run] = before.contains(run) ? before.at(run) + 1 : 1;
        if (idle_looks_[run] == idle_looks_max) {
          world.problem("broken: no healthy worker idles while a job could begin: " + run +
                        " waits for " + job.receiver + ": " + job.failure);
        }
      }
      ++met["a look for idle workers"];
    }
    const actors::ActorRef<actors::Protocol<ListWork>> control{
        world.node(world.running().front()).control()};
    jobs_ = world.follow(control.ask(ListWork{.filter = {.kind = "job"}, .limit = 500}));
  }

  /// Leaves out pools with a rate or keys, batches with a limit, and jobs that name a rule.
  std::vector<node::control::WorkRow> jobs_beside_idle_workers(
      const node::control::WorkPage& page) {
    const auto nodes = std::ssize(world.running());
    std::map<std::string, std::int64_t> free{
        {"darkrooms", nodes},   {"labs", 2 * (nodes - 1)},
        {"critics", 4 * nodes}, {"makers", 2 * nodes},
        {"agents", 2 * nodes},  {agency, std::min<std::int64_t>(studio_jobs_max, 3)}};
    for (const node::control::WorkRow& job : page.rows) {
      free[job.receiver] -= job.state == "running" ? 1 : 0;
    }
    std::vector<node::control::WorkRow> due;
    for (const node::control::WorkRow& job : page.rows) {
      if (page.next.empty() && free[job.receiver] > 0 && job.next_ms <= 0 &&
          (job.state == "waiting" || job.state == "failing") &&
          !job.failure.starts_with("held back")) {
        due.push_back(job);
      }
    }
    return due;
  }

  /// One that has lost its connection takes another node. With the harsh faults, some are killed.
  void tend_freelancers() {
    const Names nodes = world.running();
    const bool is_harsh =
        world.seed() % 2 != 0 && history_.phase() == Phase::load && !history_.is_in_long_outage;
    for (const auto& [process, freelancer] : freelancers_) {
      if (is_harsh && world.random().chance(0.005)) {
        history_.add({"fault", 0, 1, process, "kill a worker"});
        for (auto [at, end] = freelancers_.equal_range(process); at != end; ++at) {
          at->second->kill();
        }
      }
      if (!nodes.empty()) {
        freelancer->connect(world.node(nodes[world.random().below(nodes.size())]));
      }
    }
  }

  static harness::WorldOptions options_of(std::uint64_t seed) {
    harness::WorldOptions options{.seeds = {"n1", "n2", "n3", "n4"}, .demo = false};
    options.shares_store = true;
    if (seed % 3 == 0) {
      options.seeds.clear();  // the nodes find each other through the store
    }
    // A minute begins during the faults, so that they hit the schedules.
    options.calendar = base::WallTime{std::chrono::hours{60 * 365 * 24}} -
                       std::chrono::seconds{static_cast<int>(10 + seed % 17)};
    if (seed % 5 == 0) {
      options.network.delay_max = std::chrono::milliseconds{20};
    }
    if (seed % 4 == 2) {
      using std::chrono::seconds;
      options.leases = {seconds{1}, seconds{1}, seconds{seed % 8 == 2 ? 1 : 8}};
    }
    return options;
  }

  History& history_;
  base::TimePoint polls_at_{};
  std::shared_ptr<harness::Asked<node::control::WorkPage>> jobs_;
  std::map<std::string, int> idle_looks_;  ///< in a row, by job
  std::multimap<std::string, std::unique_ptr<harness::ExternalWorker>>
      freelancers_;  ///< by process
};

/// The row of an erased actor leaves at a date, which a calendar that was ahead may have chosen.
void reach_all_dates(harness::World& world, const History& history) {
  base::Duration ahead{};
  for (const Event& event : history.events()) {
    if (event.what == "calendar_days") {
      ahead = std::max<base::Duration>(ahead, std::chrono::hours{24} * event.id);
    }
  }
  for (const std::string& node : world.running()) {
    world.set_calendar_error(node, ahead);
  }
}

/// A node that dies before an actor's first save leaves one.
bool is_empty_row_of_a_death(harness::World& world, const History& history, const Event& leaflet) {
  const auto shows_a_save = [&leaflet](const Event& event) {
    return event.id == leaflet.id && event.what.starts_with("leaflet_");
  };
  return leaflet.what == "leaflet" && world.seed() % 2 == 1 &&
         std::ranges::none_of(history.events(), shows_a_save) &&
         !world.states().connect()->read(leaflet.actor).ok();
}

TEST(AllFeatures, KeepTheirPromisesInTheSimulation) {
  const std::uint64_t offset = harness::from_environment("TROUPE_SEEDS_AFTER", 0);
  const auto numbers = harness::seeds(20 / harness::sanitizer_share);
  std::map<std::string, int> runs_with;
  for (const std::uint64_t number : numbers) {
    const std::uint64_t seed = offset + number;
    MemoryHistory history;
    SimulatedMachines machines{seed, history};
    std::vector<std::string> problems = Scenario{seed, machines, history}.run(0);
    machines.world.check_ledgers();
    machines.census.finish();
    machines.world.states().failing = machines.world.states().losing_answers = 0;
    machines.tenants.check_for_scars();
    for (const Event& event : history.events()) {
      machines.met["jobs of external workers"] +=
          event.what == "shot" && event.actor == agency ? 1 : 0;
      machines.met["jobs that go on from a checkpoint"] +=
          event.what == "aired" && event.text != "0" ? 1 : 0;
      machines.met["occurrences of a client's schedule"] += event.what == "broadcast" ? 1 : 0;
      machines.met["a cancel of one job of a batch"] += event.what == "page_dropped" ? 1 : 0;
      machines.met["a cancel by prefix"] += event.what == "crawl_dropped" ? 1 : 0;
      machines.met["slow links"] += event.text == "links slow" ? 1 : 0;
      machines.met["a slow way to the store"] += event.text == "store distant" ? 1 : 0;
      machines.met["a move of pinned actors"] += event.text == "pinned actors move" ? 1 : 0;
      machines.met["a drain over slow links"] += event.what == "shipped" ? 1 : 0;
      machines.met["an outage of all starts"] += event.actor == "all" ? 1 : 0;
      machines.met["a node that joins afterwards"] += event.actor == "n5" ? 1 : 0;
      machines.met["a restart of a subtree"] += event.what == "jammed" ? 1 : 0;
      machines.met["a long outage of the store"] += event.text == "store away for long" ? 1 : 0;
    }
    machines.met["maps of several pages"] += machines.world.states().item_pages > 1 ? 1 : 0;
    machines.met["saves with the same fields"] +=
        machines.world.states().saves_of_same_fields > 0 ? 1 : 0;
    for (const auto& [what, count] : machines.met) {
      runs_with[what] += count > 0 ? 1 : 0;
    }
    reach_all_dates(machines.world, history);
    for (const Event& event : history.events()) {
      const bool is_batch = event.what == "leaflet";
      const std::string name = is_batch ? event.actor : "order/" + std::to_string(event.id);
      const auto is_gone = [&, &states = machines.world.states()] { return !states.has_row(name); };
      // Beside an old snapshot, nodes look for expired batches only every five minutes.
      const bool is_rare = is_batch && !machines.world.states().old_snapshot.empty();
      if ((is_batch || event.what == "filed") &&
          !machines.world.run_until(is_gone, std::chrono::minutes{is_rare ? 6 : 4}) &&
          !is_empty_row_of_a_death(machines.world, history, event)) {
        problems.push_back("broken: nothing is left of an erased state: " + name);
      }
    }
    problems.insert(problems.end(), machines.world.problems().begin(),
                    machines.world.problems().end());
    for (const std::string& problem : problems) {
      ADD_FAILURE() << "TROUPE_SEED=" << seed << ": " << problem;
    }
    if (harness::from_environment("TROUPE_LOG", 0) != 0) {
      for (const Event& event : history.events()) {
        std::cout << event << '\n';
      }
    }
  }
  for (const auto& [what, runs] : runs_with) {
    std::cout << runs << " runs had " << what << '\n';
    EXPECT_TRUE(runs > 0 || numbers.size() < 20) << "no run had " << what;
  }
}

}  // namespace
}  // namespace troupe::all_features
