#include "cluster-tests/harness/external_worker.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "actors/system/system_core.hpp"

namespace troupe::harness {

using node::control::Job;
using node::control::Work;

namespace {

// As in clients/python/troupe/work_plan.py.
constexpr std::uint64_t no_job = 1;
constexpr base::Duration work_time = std::chrono::seconds{60};
constexpr base::Duration sign_interval = std::chrono::milliseconds{500};
constexpr base::Duration answer_time = std::chrono::seconds{2};
constexpr base::Duration report_time = std::chrono::seconds{30};
constexpr base::Duration stop_grace = std::chrono::seconds{2};
constexpr base::Duration retry_pause = std::chrono::milliseconds{300};
constexpr std::size_t unanswered_max = 8;

struct NextStep {
  TROUPE_MESSAGE(NextStep)
};

}  // namespace

struct ExternalWorker::Process {
  struct Run {
    Job job;
    Plan plan;
    std::shared_ptr<actors::detail::JobState> state;
    base::TimePoint began;
    base::TimePoint left_at = base::time_never;  ///< if it ignores a request to stop
  };

  Work request;
  Handler handler;
  std::unique_ptr<Run> run{};
  std::vector<Run> left{};         ///< handlers without a place
  std::unique_ptr<Work> result{};  ///< until a node has answered it
  actors::AnyRef connection{};
  bool is_dead = false;
  std::uint64_t open_request = 0;  ///< for a job
  std::vector<std::uint64_t> unanswered{};
  bool is_deaf = false;
  base::TimePoint started = base::time_never;
  bool is_stopping = false;

  [[nodiscard]] bool is_connected() const {
    return connection && connection.sink()->exists() &&
           connection.sink()->prospect(connection.id()) == base::Outcome::accepted;
  }
};

class ExternalWorker::Connection final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<NextStep, node::CountFrames>;

  Connection(std::shared_ptr<Process> process, const actors::AnyRef& control)
      : process_(std::move(process)), control_(control) {}

  void on_start() override { on(NextStep{}); }
  /// Its process never hangs, so it keeps asking its node for signs of life.
  std::uint64_t on(const node::CountFrames& /*unused*/) {
    return static_cast<std::uint64_t>(now().time_since_epoch() / sign_interval);
  }
  void on(const NextStep& /*unused*/) {
    if (process_->is_dead) {
      return;
    }
    if (process_->run && now() < end_of_run()) {
      give_sign();
    } else if (process_->run) {
      end_run();
      fetch();
    } else if (process_->result) {
      report();
    } else {
      fetch();
    }
  }

 private:
  [[nodiscard]] base::TimePoint end_of_run() const {
    return std::min(process_->run->began + process_->run->plan.time, process_->run->left_at);
  }
  void wait_for_run() {
    after(std::clamp(end_of_run() - now(), base::Duration{}, sign_interval), NextStep{});
  }

  template <class Then>
  void ask(Work work, base::Duration timeout, Then then) {
    work.name = process_->request.name;
    work.place = 1;
    if (const std::uint64_t last = std::exchange(process_->open_request, work.request); last != 0) {
      if (process_->unanswered.size() == unanswered_max) {
        process_->unanswered.erase(process_->unanswered.begin());
      }
      process_->unanswered.push_back(last);
    }
    work.unanswered = process_->unanswered;
    work.process = process_->request.process;
    std::erase_if(process_->left, [this](const Process::Run& run) {
      return now() >= base::later(run.began, run.plan.time);
    });
    for (const Process::Run& run : process_->left) {
      work.left.push_back(run.job.number);
    }
    process_->started = std::min(process_->started, now() - base::Duration{1});
    work.uptime = now() - process_->started;
    work.is_stopping = process_->is_stopping;
    work.blame = process_->request.blame;
    work.own_process = process_->request.own_process;
    work.types = process_->request.types;
    work.silence_max = process_->request.silence_max;
    work.running_jobs_max = process_->request.running_jobs_max;
    work.jobs_per_second = process_->request.jobs_per_second;
    pipe(control_.ask(work, timeout), [this, then](const actors::AskResult<Job>& answer) {
      if (process_->is_dead) {
        return;
      }
      if (answer.ok() && answer.value().number != 0 && std::exchange(process_->is_deaf, false)) {
        actors::SystemCore::stop(self());
      } else if (answer.ok()) {
        process_->open_request = 0;
        then(answer.value());
      } else if (process_->run) {
        wait_for_run();
      } else {
        after(retry_pause, NextStep{});
      }
    });
  }

  void fetch() {
    if (process_->is_stopping) {
      if (process_->result) {
        report();
      }
      return;
    }
    Work work = process_->result ? *process_->result : Work{};
    work.request = random().next() | 1U;
    ask(std::move(work), work_time, [this](const Job& job) {
      process_->result.reset();
      if (job.number == 0) {
        fetch();
        return;
      }
      auto state = std::make_shared<actors::detail::JobState>();
      state->attempt = job.attempt;
      state->key = job.key;
      process_->run = std::make_unique<Process::Run>(
          Process::Run{job, process_->handler(job, actors::JobContext{state}), state, now()});
      wait_for_run();
    });
  }

  void report() {
    Work work = *process_->result;
    work.running = no_job;
    ask(std::move(work), report_time, [this](const Job& /*unused*/) {
      process_->result.reset();
      fetch();
    });
  }

  void give_sign() {
    Work sign;
    sign.running = process_->run->job.number;
    sign.ticket = process_->run->job.ticket;
    sign.age = now() - process_->run->began;
    sign.progress_done = process_->run->state->done;
    sign.progress_total = process_->run->state->total;
    sign.checkpoint = process_->run->state->checkpoint().value;
    ask(std::move(sign), answer_time, [this](const Job& answer) {
      if (answer.is_stop_requested) {
        stop_run(answer);
      }
      wait_for_run();
    });
  }

  void stop_run(const Job& answer) {
    Process::Run& run = *process_->run;
    run.state->stop.request_stop();
    run.plan.result = {};
    run.plan.result.reason = "it was asked to stop";
    if (!run.plan.ignores_stop) {
      run.plan.time = std::min(run.plan.time, now() - run.began);
    } else if (!answer.keeps_place) {
      run.left_at = std::min(run.left_at, now() + stop_grace);
    }
  }

  void end_run() {
    const base::Duration age = end_of_run() - process_->run->began;
    Process::Run run = std::move(*std::exchange(process_->run, nullptr));
    run.plan.result.done = run.job.number;
    run.plan.result.age = age;
    process_->result = std::make_unique<Work>(std::move(run.plan.result));
    if (age < run.plan.time) {
      process_->left.push_back(std::move(run));
    }
  }

  const std::shared_ptr<Process> process_;
  const actors::ActorRef<actors::Protocol<Work>> control_;
};

ExternalWorker::ExternalWorker(Work request, Handler handler)
    : process_(std::make_shared<Process>(Process{std::move(request), std::move(handler)})) {}

ExternalWorker::~ExternalWorker() {
  kill();
}

void ExternalWorker::connect(node::Node& node) {
  if (process_->is_connected()) {
    return;
  }
  const auto connection =
      node.system().spawn<Connection>({}, process_, actors::AnyRef{node.control()});
  if (connection.ok()) {
    process_->connection = connection.value();
  }
}

void ExternalWorker::lose_next_job() {
  process_->is_deaf = true;
}

void ExternalWorker::shut_down(base::TimePoint stops_at) {
  process_->is_stopping = true;
  if (Process::Run* const run = process_->run.get();
      run != nullptr && run->plan.time > stops_at - run->began) {
    run->plan.time = stops_at - run->began;
    run->plan.result = {};
    run->plan.result.reason = "its worker has shut down";
    run->plan.result.is_interrupted = true;
  }
}

bool ExternalWorker::is_idle() const {
  return !process_->run && !process_->result;
}

void ExternalWorker::kill() {
  const std::shared_ptr<Process> dead = std::exchange(
      process_, std::make_shared<Process>(Process{process_->request, process_->handler}));
  dead->is_dead = true;
  dead->run.reset();
  dead->left.clear();
  if (dead->is_connected()) {
    actors::SystemCore::stop(dead->connection);
  }
}

}  // namespace troupe::harness
