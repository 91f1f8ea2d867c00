// The same scenes at every scale of time: how many good jobs fail, and whether workers idle.
//
// TROUPE_TEST_SEEDS=80 runs each scene with each length, number of attempts, size of cluster and
// kind of worker. TROUPE_JOBS sets the jobs for each worker, and TROUPE_SEED repeats one row.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <iostream>
#include <map>
#include <string>
#include <vector>

#include "cluster-tests/harness/external_worker.hpp"
#include "cluster-tests/harness/seeds.hpp"
#include "node/testing/world.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::harness::long_jobs {
namespace {

using namespace std::chrono_literals;
using base::Duration;
using base::TimePoint;

enum class Scene : std::uint8_t { death, roll, bad_site, outage, bad_inputs, killer, two_deaths };
constexpr std::array scene_names{"ASiteDies",        "ARollingRestart", "OneSiteFailsEveryJob",
                                 "AllFailForAWhile", "BadInputs",       "OneJobKillsItsProcess",
                                 "ASiteDiesTwice"};
constexpr std::array<Duration, 4> lengths{10ms, 1s, 5min, 10h};
constexpr std::array length_names{"10ms", "1s", "5m", "10h", "mix"};
constexpr std::size_t site_workers = 8;

struct Row {
  Scene scene = Scene::death;
  std::size_t length = 0;  ///< in length_names
  std::uint32_t attempts = 0;
  std::size_t sites = 3;
  bool is_external = false;

  /// 80 numbers in a row give all combinations. Neighbours differ in most columns.
  static Row of(Scene its_scene, std::uint64_t number) {
    const std::uint64_t bits = number * 7 % 16;
    return {its_scene, number % 5, static_cast<std::uint32_t>(bits % 4), (bits & 4U) != 0 ? 3U : 1U,
            (bits & 8U) != 0};
  }
};

struct Bake {
  static constexpr bool idempotent = true;
  std::uint64_t index = 0;
  TROUPE_MESSAGE(Bake, index)
};
/// Tells what a run of this job does at this site, in this attempt.
using Recipe = std::function<ExternalWorker::Plan(const std::string&, const Bake&, std::uint32_t)>;

class Baker : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Bake>;
  explicit Baker(const Recipe& recipe) : recipe_(recipe) {}
  actors::Task<> on(Bake m, actors::JobContext job) {
    const ExternalWorker::Plan plan = recipe_(system().node().name, m, job.attempt());
    co_await delay(plan.time);
    if (!plan.result.reason.empty()) {
      throw std::runtime_error{plan.result.reason};
    }
  }

 private:
  const Recipe& recipe_;
};

/// One run of a scene. It knows from the handlers which workers are free and which jobs are due,
/// and asks the cluster only for the reason of a wait.
class Day {
 public:
  struct Figures {
    std::uint64_t good = 0;
    std::uint64_t failed = 0;    ///< of those
    std::uint32_t runs_max = 0;  ///< of one of those
    double idle_percent = 0;     ///< of the healthy workers' time, while a good job was due
    double held_percent = 0;     ///< the part of it for which the pool has named a rule
  };

  Day(const Row& row, std::uint64_t seed) : row_(row), world_(seed, options_of(row)) {
    world_.names().proves_deaths = true;
    world_.prepare = [this](node::Node& node) {
      node.host<Baker>("nodes", {.workers = site_workers}, std::cref(recipe_));
    };
    EXPECT_TRUE(world_.start_all());
    for (std::size_t i = 1; i <= row.sites; ++i) {
      start("n" + std::to_string(i));
    }
    tend_sites();
    world_.run_for(3s);
  }

  Figures run() {
    submit();
    plan_faults();
    const TimePoint horizon = world_.now() + 100 * tenth_ + 24 * length() + 1h;
    while (!is_over() && world_.now() < horizon && !has_idled_) {
      while (!agenda_.empty() && agenda_.begin()->first <= world_.now()) {
        agenda_.extract(agenda_.begin()).mapped()();
      }
      tend_sites();
      pass_time();
    }
    EXPECT_LT(world_.now(), horizon) << "the work has not ended: " << status_.failure;
    EXPECT_EQ(world_.problems(), std::vector<std::string>{});
    figures_.failed = figures_.good - status_.replied;
    figures_.idle_percent = 100 * idle_ / std::max(capacity_, 1.0);
    figures_.held_percent = 100 * held_ / std::max(capacity_, 1.0);
    return figures_;
  }

 private:
  struct Job {
    Duration time{};
    bool is_bad = false;
    bool kills = false;
    TimePoint due{};  ///< time_never while it runs, and after its end
    TimePoint ends = base::time_never;
  };
  struct Site {
    bool is_up = false;
    bool is_draining = false;
    bool is_broken = false;
    std::size_t running = 0;
    int life = 0;
  };
  /// So long the cluster may need to find a job for a free worker, or to tell why it has none.
  static constexpr Duration reaction_time = 4s;

  static WorldOptions options_of(const Row& row) {
    WorldOptions options{.demo = false, .shares_store = true, .skips_time = true};
    options.calendar = base::WallTime{std::chrono::years{60}};
    options.seeds.resize(row.is_external && row.scene != Scene::roll ? 1 : row.sites);
    return options;
  }
  [[nodiscard]] Duration length() const {
    return lengths.at(std::min<std::size_t>(row_.length, 3));
  }
  void after(Duration time, std::function<void()> action) {
    agenda_.emplace(world_.now() + time, std::move(action));
  }
  [[nodiscard]] node::Node* any_node() {
    for (const std::string& name : world_.running()) {
      if (world_.is_staying(name)) {
        return &world_.node(name);
      }
    }
    return nullptr;
  }
  template <class M>
  auto ask_batch(const M& message) {
    const actors::ActorRef<actors::Protocol<M>> to{any_node()->find_any("system/batch/b")};
    return world_.finish(to.ask(message, 10s));
  }

  // The jobs.

  void submit() {
    const std::size_t workers = row_.sites * site_workers;
    const std::uint64_t rounds = from_environment("TROUPE_JOBS", 2);
    tenth_ = length() * (row_.scene == Scene::roll ? 1 : rounds) / (row_.length == 4 ? 40 : 10);
    jobs_.resize(row_.scene == Scene::roll ? workers / 2 : workers * rounds);
    node::control::SubmitBatch part{.to = row_.is_external ? "external" : "nodes",
                                    .message = "Bake"};
    part.attempts = row_.attempts;
    for (std::uint64_t index = 0; Job& job : jobs_) {
      const Duration usual = row_.length == 4 ? lengths.at(world_.random().below(4)) : length();
      job.time = usual * (2 + world_.random().below(5)) / 4;
      job.is_bad = row_.scene == Scene::bad_inputs && index % 20 == 7;
      job.kills = row_.scene == Scene::killer && index == jobs_.size() / 5;
      job.due = job.is_bad || job.kills ? base::time_never : world_.now();
      figures_.good += job.is_bad || job.kills ? 0 : 1;
      part.messages.push_back(base::to_wire_by_name(Bake{index++}));
    }
    sites_.at("n1").is_broken = row_.scene == Scene::bad_site;
    troubled_at_ = busy_at_ = world_.now();
    EXPECT_TRUE(ask_batch(part).ok());
  }

  ExternalWorker::Plan begin(const std::string& name, const Bake& message, std::uint32_t attempt) {
    Job& job = jobs_.at(message.index);
    Site& site = sites_.at(name);
    const bool is_good = !job.is_bad && !job.kills;
    const bool fails = job.is_bad || site.is_broken;
    ExternalWorker::Plan plan{fails ? std::min<Duration>(job.time / 10, 10ms) : job.time};
    plan.result.reason = fails ? "no flour" : "";
    if (job.kills) {
      plan.time += 1h;
      after(job.time / 2, [this, name, life = site.life] { kill(name, life); });
    }
    ++site.running;
    job.due = base::time_never;
    job.ends = world_.now() + plan.time;
    figures_.runs_max = std::max(figures_.runs_max, is_good ? attempt : 0);
    plan.guard = {nullptr, [=, this, &job, &site](void* /*unused*/) {
                    --site.running;
                    const bool is_cut = world_.now() < std::exchange(job.ends, base::time_never);
                    if (is_good && (fails || is_cut) && attempt != row_.attempts) {
                      job.due = world_.now() + pause_after(attempt, !site.is_up);
                    }
                    if (fails && attempt <= 3) {
                      troubled_at_ = std::max(troubled_at_, world_.now());
                    }
                  }};
    return plan;
  }

  /// By docs/retries.md.
  [[nodiscard]] Duration pause_after(std::uint32_t attempt, bool is_lost) const {
    const Duration backoff = 1200ms * std::min(1U << std::min(attempt - 1, 4U), 10U);
    const Duration notice = row_.is_external ? 16s : 9s;
    return backoff + (is_lost ? notice : 0s);
  }

  bool is_over() {
    const auto is_open = [](const Job& job) {
      return !job.kills && !job.is_bad && std::min(job.due, job.ends) != base::time_never;
    };
    if (std::ranges::any_of(jobs_, is_open) || any_node() == nullptr || world_.now() < asks_at_) {
      return false;
    }
    asks_at_ = world_.now() + 1s;
    status_ = ask_batch(node::control::ShowBatch{}).value_or({});
    return status_.replied == figures_.good || status_.is_over();
  }

  // The sites.

  void plan_faults() {
    const auto set_broken = [this](bool is_broken) {
      for (auto& [name, site] : sites_) {
        site.is_broken = is_broken;
      }
      troubled_at_ = world_.now();
    };
    if (row_.scene == Scene::death) {
      after(2 * tenth_ + 1ms, [this] { kill("n1", 1); });
    } else if (row_.scene == Scene::two_deaths) {
      after(2 * tenth_ + 1ms, [this] { kill("n1", 1); });
      after(2 * tenth_ + 1min, [this] { kill("n1", 2); });
    } else if (row_.scene == Scene::roll) {
      for (int turn = 0; const auto& each : sites_) {
        after(2 * tenth_ + 40s * turn++, [this, name = each.first] { drain(name); });
      }
    } else if (row_.scene == Scene::outage) {
      after(2 * tenth_, [=] { set_broken(true); });
      after(4 * tenth_, [=] { set_broken(false); });
    } else if (row_.scene == Scene::bad_site && row_.sites == 1) {
      after(20s, [=] { set_broken(false); });
    }
  }

  void start(const std::string& name) {
    Site& site = sites_[name];
    site.is_up = true;
    ++site.life;
    if (!world_.is_running(name) && (!row_.is_external || row_.scene == Scene::roll)) {
      world_.start(name);
    }
    node::control::Work request{.name = "external"};
    request.process = fmt::format("{}:{}#0", name, site.life);
    const auto handler = [this, name](const node::control::Job& job, const auto& /*context*/) {
      return begin(name, base::from_wire<Bake>(job.body).value(), job.attempt);
    };
    while (row_.is_external && externals_[name].size() < site_workers) {
      externals_[name].push_back(std::make_unique<ExternalWorker>(request, handler));
    }
    busy_at_ = world_.now() + reaction_time;
  }

  void restart(const std::string& name) {
    sites_.at(name).is_up = sites_.at(name).is_draining = false;
    externals_[name].clear();
    busy_at_ = world_.now() + reaction_time;
    troubled_at_ = world_.now() + (row_.is_external ? 16s : 9s);
    after(3s, [this, name] { start(name); });
  }

  void kill(const std::string& name, int life) {
    if (sites_.at(name).is_up && sites_.at(name).life == life) {
      restart(name);
      if (!row_.is_external) {
        world_.crash(name);
      }
    }
  }

  void drain(const std::string& name) {
    sites_.at(name).is_draining = true;
    troubled_at_ = world_.now() + 25s;
    for (const auto& worker : externals_[name]) {
      worker->shut_down(world_.now() + 5s);
    }
  }

  /// A machine stops its workers, and then its node. So the pool's actor moves too.
  void tend_sites() {
    for (const auto& [name, site] : sites_) {
      if (site.is_draining && !world_.is_running(name)) {
        restart(name);
      } else if (site.is_draining && world_.is_staying(name) &&
                 std::ranges::all_of(externals_[name], &ExternalWorker::is_idle)) {
        externals_[name].clear();
        world_.leave(name);
      }
      for (const auto& worker : externals_[name]) {
        worker->connect(world_.node(world_.is_running(name) ? name : "n1"));
      }
    }
  }

  // Time.

  /// Fails the test unless each job that is due names the rule that holds it back.
  void check_wait() {
    for (std::uint64_t index = 0; index < jobs_.size(); ++index) {
      if (jobs_[index].due > world_.now() - reaction_time) {
        continue;
      }
      const auto job = ask_batch(node::control::ShowJob{.index = index}).value_or({});
      if (job.has_ended()) {  // an attempt was lost on its way to the handler
        jobs_[index].due = base::time_never;
      } else if (job.why.find("`troupe work retry` ends") != std::string::npos) {
        if (job.attempt == 0) {
          return;  // the others wait behind this probe
        }
      } else if (!job.next_time && job.state != "running") {
        ADD_FAILURE() << "a healthy worker idles, and the job " << index << " is " << job.state
                      << " after " << job.attempt << " attempts: " << job.why;
        has_idled_ = true;
        return;
      }
    }
  }

  /// Skips the time in which nothing can happen. Its strides grow from the last trouble on.
  void pass_time() {
    const TimePoint from = world_.now();
    std::size_t healthy = 0;
    std::size_t free = 0;
    for (const auto& [name, site] : sites_) {
      if (site.is_up && !site.is_draining && !site.is_broken) {
        healthy += site_workers;
        free += site_workers - std::min(site.running, site_workers);
      }
    }
    TimePoint next = agenda_.empty() ? base::time_never : agenda_.begin()->first;
    std::size_t due = 0;
    for (const Job& job : jobs_) {
      due += job.due <= from ? 1 : 0;
      next = std::min(next, job.ends);
    }
    const std::size_t idle = std::min(free, due);
    if (idle == 0) {
      busy_at_ = std::max(busy_at_, from);
      checked_idle_ = 0;
    } else if (idle <= checked_idle_ || idle != last_idle_) {
      checked_idle_ = std::min(checked_idle_, idle);
      busy_at_ = std::max(busy_at_, from);
    } else if (from >= busy_at_ + reaction_time) {
      check_wait();
      checked_idle_ = idle;
    }
    last_idle_ = idle;
    const Duration stride = std::min<Duration>(
        {next - world_.now(), 2 * (from - troubled_at_), idle > 0 ? length() / 30 + 1s : 30min});
    if (idle <= checked_idle_ && stride > 1s) {
      world_.skip(stride);
    }
    world_.run_for(std::clamp<Duration>(length() / 4, 5ms, 40ms));
    const double seconds = std::chrono::duration<double>{world_.now() - from}.count();
    capacity_ += seconds * static_cast<double>(healthy);
    idle_ += seconds * static_cast<double>(idle);
    held_ += seconds * static_cast<double>(checked_idle_);
  }

  const Row row_;
  const Recipe recipe_ = std::bind_front(&Day::begin, this);
  std::vector<Job> jobs_;
  std::map<std::string, Site> sites_;
  std::multimap<TimePoint, std::function<void()>> agenda_;
  Duration tenth_{};  ///< of the time that the jobs would take undisturbed
  TimePoint troubled_at_{};
  TimePoint busy_at_{};  ///< since then, workers idle for an unknown reason
  TimePoint asks_at_{};
  std::size_t last_idle_ = 0;
  std::size_t checked_idle_ = 0;
  bool has_idled_ = false;
  double capacity_ = 0;  ///< in seconds of one worker, as are the next two
  double idle_ = 0;
  double held_ = 0;
  Figures figures_;
  node::control::BatchStatus status_;
  World world_;
  std::map<std::string, std::vector<std::unique_ptr<ExternalWorker>>> externals_;
};

/// How many good jobs may fail, by docs/bad-jobs.md.
std::uint64_t failures_allowed(const Row& row, std::uint64_t good) {
  if (row.attempts == 0 || row.scene == Scene::bad_inputs) {
    return 0;
  }
  if (row.scene == Scene::outage || (row.scene == Scene::bad_site && row.sites == 1)) {
    return good;  // no rule saves attempts that an outage outlasts
  }
  if (row.scene == Scene::two_deaths && row.attempts < 3) {
    return row.attempts == 1 ? 4 * site_workers : 1;  // one suspect runs there at the second death
  }
  if (row.attempts > 1) {
    // Suspects with one loss share a site after five minutes, if it has no other jobs.
    const bool backlog_outlasts_suspects =
        row.sites > 1 && row.length < lengths.size() && good >= 8 * row.sites * site_workers;
    const bool may_share = row.scene == Scene::killer && row.attempts == 2 && row.length > 1 &&
                           !backlog_outlasts_suspects;
    return may_share ? site_workers - 1 : 0;
  }
  switch (row.scene) {
    case Scene::roll: return good;
    case Scene::bad_site: return 6 * site_workers;  // the first round, and the probes
    default: return 2 * site_workers;               // those that ran, and results on their way
  }
}

class LongJobs : public ::testing::TestWithParam<std::size_t> {};
INSTANTIATE_TEST_SUITE_P(When, LongJobs, ::testing::Range<std::size_t>(0, scene_names.size()),
                         [](const auto& each) { return std::string{scene_names.at(each.param)}; });

TEST_P(LongJobs, GoodOnesSucceedAndNoWorkerIdlesWithoutAReason) {
  // So the first two rows of all scenes together have each value of each column.
  constexpr std::array<std::uint64_t, scene_names.size()> first_rows{12, 56, 16, 3, 9, 0, 36};
  for (const std::uint64_t seed : seeds(2)) {
    const Row row = Row::of(static_cast<Scene>(GetParam()), seed + first_rows.at(GetParam()));
    const std::string text =
        fmt::format("{} TROUPE_SEED={} length={} attempts={} sites={} {}",
                    scene_names.at(GetParam()), seed, length_names.at(row.length), row.attempts,
                    row.sites, row.is_external ? "external" : "nodes");
    SCOPED_TRACE(text);
    const Day::Figures day = Day{row, seed}.run();
    std::cout << fmt::format("{}: {} of {} failed, {:.1f} % idle, {:.1f} % held\n", text,
                             day.failed, day.good, day.idle_percent, day.held_percent)
              << std::flush;
    EXPECT_LE(day.failed, failures_allowed(row, day.good));
    if (row.scene == Scene::roll && row.attempts != 0) {
      EXPECT_LE(day.runs_max, 2U) << "one deployment costs one attempt";
    }
    // Suspects, and last retries after an outage, make workers idle once no other jobs are left.
    const bool holds_jobs = row.scene == Scene::killer || row.scene == Scene::death ||
                            row.scene == Scene::two_deaths || row.scene == Scene::outage;
    if (!holds_jobs || (row.sites > 1 && day.good >= 8 * row.sites * site_workers)) {
      EXPECT_LT(row.length > 1 ? day.idle_percent : day.held_percent, 3);
    }
  }
}

}  // namespace
}  // namespace troupe::harness::long_jobs
