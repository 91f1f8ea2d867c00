#include "node/child/worker_loop.hpp"

#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <stdexcept>
#include <utility>

#include "actors/actor_system.hpp"
#include "actors/jobs/run_tracker.hpp"
#include "actors/rules/process_rule.hpp"
#include "actors/system/observer.hpp"
#include "base/json/json_payload.hpp"
#include "base/thread_name.hpp"
#include "base/trace_context.hpp"
#include "node/child/own_program.hpp"

namespace troupe::node {

namespace {

constexpr base::Duration progress_interval = std::chrono::milliseconds{200};
constexpr int exit_cannot_serve = 70;

/// Stands where a node would, and says what to use instead.
class NoCluster final : public actors::Names, public actors::RefResolver {
 public:
  void stop(const std::string&) override { refuse("stop() of a name"); }
  [[nodiscard]] std::vector<actors::Member> members() const override { refuse("members()"); }
  [[nodiscard]] actors::AnyRef find_any(const std::string&) override { refuse("find()"); }
  void start_any(const std::string&) override { refuse("start()"); }
  [[nodiscard]] base::Outcome publish_any(const std::string&, actors::Envelope&&) override {
    refuse("publish()");
  }
  void subscribe_any(const std::string&, actors::Subscription) override { refuse("subscribe()"); }
  [[nodiscard]] std::string key_of(const std::string&) const override { return {}; }
  [[nodiscard]] actors::MessageSink* sink_for(const actors::ActorAddress&) override {
    throw actors::Refusal{std::string{actors::process_rule::no_reference},
                          base::Errc::invalid_argument};
  }

 private:
  [[noreturn]] static void refuse(const std::string& what) {
    throw std::logic_error{what + std::string{actors::process_rule::no_names}};
  }
};

// The signal handler uses only these.
std::atomic<pid_t> serving_process{0};
std::atomic<bool> has_stop_signal{false};
sem_t stop_signal_arrival;

void end_by_stop_signal() {
  (void)std::signal(SIGTERM, SIG_DFL);
  ::kill(::getpid(), SIGTERM);
}

void on_stop_signal(int /*number*/) {
  const int error_before = errno;
  if (::getpid() == serving_process) {
    has_stop_signal = true;
    ::sem_post(&stop_signal_arrival);
  } else {
    end_by_stop_signal();  // a handler has forked
  }
  errno = error_before;
}

/// A child of a handler must neither answer for the worker, nor hide its end from the node.
void leave_channel_in_child() {
  if (serving_process.exchange(0) != 0) {
    ::close(OwnProgram::channel);
  }
}

void catch_stop_signal() {
  serving_process = ::getpid();
  ::sem_init(&stop_signal_arrival, 0, 0);
  (void)::pthread_atfork(nullptr, nullptr, &leave_channel_in_child);
  struct sigaction action{};
  action.sa_handler = &on_stop_signal;
  action.sa_flags = SA_RESTART;
  ::sigaction(SIGTERM, &action, nullptr);
  sigset_t stop{};
  ::sigemptyset(&stop);
  ::sigaddset(&stop, SIGTERM);
  ::pthread_sigmask(SIG_UNBLOCK, &stop, nullptr);
}

/// Standard output is a pipe here, so its buffer would keep a line until a crash loses it.
void flush_standard_output() {
  std::cout.flush();
  (void)std::fflush(stdout);
}

std::uint64_t seed_of_worker(const base::Clock& clock) {
  return static_cast<std::uint64_t>(clock.wall_now().time_since_epoch().count()) ^
         static_cast<std::uint64_t>(::getpid()) << 40U;
}

WorkerNews news_of_answer(const actors::Envelope& answer) {
  if (answer->kind != actors::BlockKind::reply) {
    return {.what = WorkerNews::What::failure, .error = actors::detail::error_of(answer)};
  }
  WorkerNews news{.what = WorkerNews::What::reply};
  try {
    actors::encode_body(*answer, news.reply, true);
  } catch (...) {  // a field's codec: the end of the request, not of the process
    return {.what = WorkerNews::What::failure,
            .error = actors::AskError::of_exception(
                actors::AskError::Kind::may_have_run,
                "the reply could not be encoded: " + actors::detail::text_of_exception())};
  }
  return news;
}

/// Its items would have to come from an actor of the node.
bool replies_with_stream(const actors::ProtocolInfo& kind, std::uint32_t type_id) {
  return std::ranges::any_of(kind.messages, [&](const actors::MessageInfo& message) {
    return base::fnv1a(message.name) == type_id &&
           base::json::is_stream(kind.structs, message.reply);
  });
}

}  // namespace

/// Stands in for the node, towards the handlers of jobs.
class WorkerLoop::Host final : public actors::ProcessHost {
 public:
  /// All requests come from the same node, so the first one says how to reach it.
  Host(WorkerLoop& loop, const WorkerRequest& first) : loop_(loop) {
    access_->server = first.server;
    access_->cluster = first.cluster;
    access_->keys = first.keys;
  }

  void on_checkpoint(const actors::detail::JobState& job) override {
    loop_.send_for(job, {.what = WorkerNews::What::checkpoint});
  }
  void on_output(const actors::detail::JobState& job, std::string_view part) override {
    loop_.send_for(job, {.what = WorkerNews::What::output, .output = std::string{part}});
  }
  void on_grace(const actors::detail::JobState& job, bool begins) override {
    loop_.send_for(
        job, {.what = begins ? WorkerNews::What::grace_begins : WorkerNews::What::grace_ends});
  }
  [[nodiscard]] std::optional<base::Duration> time_left(
      const actors::detail::JobState& /*job*/) override {
    const base::TimePoint limit = loop_.times_out_at_;
    return limit == base::time_never ? std::nullopt : std::optional{limit - loop_.clock_.now()};
  }
  /// The node sees that itself, because the programs are descendants of this process.
  void on_processor_use(const actors::detail::JobState& /*job*/) override {}
  [[nodiscard]] std::shared_ptr<actors::detail::ClusterAccess> access() const override {
    return access_;
  }

 private:
  WorkerLoop& loop_;
  const std::shared_ptr<actors::detail::ClusterAccess> access_ =
      std::make_shared<actors::detail::ClusterAccess>();
};

void WorkerLoop::serve(const Kind& kind, const std::string& node) {
  WorkerLoop loop{kind, node};
  for (;;) {
    const bool has_turn = loop.run_turn();
    loop.report();
    loop.wait(has_turn);
  }
}

WorkerLoop::WorkerLoop(const Kind& kind, const std::string& node)
    : protocol_(kind.type->protocol()),
      bell_(::eventfd(0, EFD_CLOEXEC)),
      channel_(base::Descriptor{OwnProgram::channel}),
      system_({.node = {node, 0}, .seed = seed_of_worker(clock_)}, clock_, workers_) {
  static NoCluster no_cluster;
  TROUPE_CHECK(static_cast<bool>(bell_), "no file descriptor for a worker");
  system_.set_names(&no_cluster);
  system_.set_resolver(&no_cluster);
  catch_stop_signal();
  stop_thread_ = std::thread{[this] { await_stop_signal(); }};
  workers_.start();
  actor_ = system_
               .spawn_any(actors::as_kind(*kind.type, kind.name), kind.prepare({}).value(),
                          {.restart = actors::worker_restarts({}),
                           .tasks_max = kind.options.tasks_max,
                           .stop_timeout = kind.options.stop_timeout,
                           .scheduler = this,
                           .is_worker = true},
                          nullptr)
               .value();
}

void WorkerLoop::schedule(actors::Runnable& runnable) {
  {
    const base::MutexLock lock{mutex_};
    runnables_.push_back(&runnable);
  }
  wake();
}

void WorkerLoop::wake() const {
  if (std::this_thread::get_id() != thread_) {
    (void)::eventfd_write(bell_.number(), 1);
  }
}

bool WorkerLoop::run_turn() {
  actors::Runnable* next = nullptr;
  {
    const base::MutexLock lock{mutex_};
    if (runnables_.empty()) {
      return false;
    }
    next = runnables_.front();
    runnables_.pop_front();
  }
  // One message and the look for the next, so that no timer's message delays an answer for long.
  if (next->run({.messages_max = 2}) == actors::Runnable::After::again) {
    schedule(*next);
  }
  if (serving_process == 0) {
    std::_Exit(0);  // a child that a handler has forked has returned from that handler
  }
  const base::MutexLock lock{mutex_};
  return !runnables_.empty();
}

void WorkerLoop::wait(bool has_turn) {
  std::array<pollfd, 2> polled{{{channel_.socket(), POLLIN, 0}, {bell_.number(), POLLIN, 0}}};
  (void)::poll(polled.data(), polled.size(), has_turn ? 0 : -1);
  if (has_stop_signal) {
    end();
  }
  if (eventfd_t rings = 0; polled[1].revents != 0) {
    (void)::eventfd_read(bell_.number(), &rings);
  }
  if (polled[0].revents == 0) {
    return;
  }
  channel_.fill();
  if (const std::optional<WorkerRequest> request = channel_.take<WorkerRequest>()) {
    begin(*request);
  } else if (channel_.state() != WorkerChannel::State::open) {
    end();
  }
}

void WorkerLoop::begin(const WorkerRequest& request) {
  actors::PendingRequests& requests = system_.requests();
  const base::ActorId number = requests.open(base::time_never);
  requests.call_when_ready(number, [this](actors::Envelope&& answer) {
    {
      const base::MutexLock lock{mutex_};
      answer_ = std::move(answer);
    }
    wake();
  });
  if (replies_with_stream(protocol_, request.type_id)) {
    actors::ReplyRight{{&requests, number}, true, base::time_never}.fail(
        actors::Refusal{std::string{actors::process_rule::no_stream}, base::Errc::invalid_argument}
            .error());
    report();
    return;
  }
  if (request.attempt != 0) {
    begin_job(request, number);
  }
  auto message = actors::Envelope::encoded(actors::BlockKind::message, request.type_id,
                                           request.shape, request.body);
  message->control = request.is_stored ? actors::MessageBlock::stored_mark : std::uint8_t{0};
  if (const auto trace = base::trace_of_caller(request.traceparent)) {
    actors::add_trace(message, *trace, clock_);
  }
  message->by_name = true;
  message->set_reply({&requests, number});
  // If the actor has ended or is full, that answers the request. No turn follows then.
  if (actor_.pass_on(std::move(message)) != base::Outcome::accepted) {
    report();
  }
}

void WorkerLoop::begin_job(const WorkerRequest& request, base::ActorId number) {
  const auto job = std::make_shared<actors::detail::JobState>();
  job->attempt = request.attempt;
  job->key = request.key;
  job->id = request.job;
  if (const auto trace = base::trace_of_caller(request.traceparent)) {
    job->trace = {trace->trace_high, trace->trace_low, trace->span, request.trace_depth};
  }
  job->inherit_checkpoint(request.checkpoint);
  if (!host_) {
    host_ = std::make_shared<Host>(*this, request);
  }
  job->host = host_;
  times_out_at_ =
      request.time_left ? base::later(clock_.now(), *request.time_left) : base::time_never;
  // Only this thread runs the actor.
  actors::Activation::behind(actor_.sink()).begin_job(number, actors::JobContext{job});
  {
    const base::MutexLock lock{job_mutex_};
    job_ = job;
    if (!std::exchange(watches_progress_, true)) {
      (void)system_.timers().add(clock_.now() + progress_interval, [this] { watch_progress(); });
    }
  }
  if (has_stop_signal) {
    end();  // the other thread may have found no job
  }
}

/// Tells the node what the last turn has brought.
void WorkerLoop::report() {
  // What a handler returns on seeing its stop token is no result, whoever has sent the signal.
  if (has_stop_signal) {
    end();
  }
  actors::Envelope answer;
  {
    const base::MutexLock lock{mutex_};
    answer = std::move(answer_);
  }
  if (answer) {
    flush_standard_output();
    WorkerNews news = news_of_answer(answer);
    news.metrics = new_metrics();
    const base::MutexLock lock{job_mutex_};
    if (job_ && news.what == WorkerNews::What::failure) {
      news.output = job_->output();
      news.shortage = system_.core().runs().shortage();
    }
    job_.reset();
    send(news);
  }
  const auto worker = actors::Activation::behind(actor_.sink()).status();
  if (worker.has_object && !std::exchange(is_ready_, true)) {
    const base::MutexLock lock{job_mutex_};
    send({.what = WorkerNews::What::ready});
  } else if (!worker.has_object && worker.has_failed_start) {
    // The node waits between the starts, and gives this worker no job meanwhile.
    const base::MutexLock lock{job_mutex_};
    send({.what = WorkerNews::What::failure,
          .error = {actors::AskError::Kind::not_run, base::Outcome::stopped,
                    "it cannot start: " + std::string{worker.crash_text}}});
    std::_Exit(exit_cannot_serve);
  }
}

std::vector<CountedMetric> WorkerLoop::new_metrics() {
  std::vector<CountedMetric> metrics;
  for (const auto& [name, series] : system_.core().observer().own_metrics().all()) {
    for (const auto& [labels, count] : series) {
      const auto [told, is_new] = told_metrics_[name].try_emplace(labels, 0.0);
      if (is_new || count > told->second) {
        metrics.push_back({name, labels, count - std::exchange(told->second, count)});
      }
    }
  }
  return metrics;
}

/// Comes again while a job runs. So JobContext::progress() itself sends nothing.
void WorkerLoop::watch_progress() {
  const base::MutexLock lock{job_mutex_};
  watches_progress_ = job_ != nullptr;
  if (!job_) {
    return;
  }
  if (job_->total != 0 || job_->done != 0) {
    send({.what = WorkerNews::What::progress, .done = job_->done, .total = job_->total});
  }
  (void)system_.timers().add(clock_.now() + progress_interval, [this] { watch_progress(); });
}

/// The handler's own thread writes the news. So a checkpoint is in the socket before a crash can
/// follow, and a loop of checkpoints waits for the node instead of filling memory.
void WorkerLoop::send_for(const actors::detail::JobState& job, WorkerNews news) {
  if (serving_process == 0) {
    return;  // a child that a handler has forked has no channel
  }
  const base::MutexLock lock{job_mutex_};
  if (news.what == WorkerNews::What::checkpoint) {
    news.reply = job.checkpoint().value;  // under the lock, so that the latest one is sent last
  }
  // A thread that an earlier job has left behind must not write to the present one.
  if (job_.get() == &job) {
    send(news);
  }
}

void WorkerLoop::await_stop_signal() {
  base::name_this_thread("stop-signal");
  (void)TEMP_FAILURE_RETRY(::sem_wait(&stop_signal_arrival));
  std::shared_ptr<actors::detail::JobState> job;
  {
    const base::MutexLock lock{job_mutex_};
    job = job_;
  }
  if (job) {
    job->stop.request_stop();
  }
  wake();
}

void WorkerLoop::send(const WorkerNews& news) {
  channel_.queue(news);
  if (!channel_.flush(true)) {
    std::_Exit(exit_cannot_serve);  // the node has gone, or a handler has closed the socket
  }
}

void WorkerLoop::end() {
  system_.stop_all([this] {
    has_stopped_ = true;
    wake();
  });
  while (!has_stopped_) {
    if (eventfd_t rings = 0; !run_turn() && !has_stopped_) {
      (void)::eventfd_read(bell_.number(), &rings);
    }
  }
  std::cout.flush();
  (void)std::fflush(nullptr);
  if (has_stop_signal) {
    end_by_stop_signal();
  }
  std::_Exit(0);
}

}  // namespace troupe::node
