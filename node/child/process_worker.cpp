#include "node/child/process_worker.hpp"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <map>
#include <stdexcept>

#include "actors/actor_system.hpp"
#include "actors/jobs/run_tracker.hpp"
#include "actors/system/observer.hpp"
#include "base/line_writer.hpp"
#include "base/log.hpp"
#include "base/log_journal.hpp"
#include "base/trace_context.hpp"

namespace troupe::node {

namespace {

/// Between messages, the process's output is read and its end is noticed so often. While it starts,
/// the actor takes commands so often.
constexpr base::Duration process_poll_interval = std::chrono::milliseconds{100};
constexpr base::Duration slow_start_time = std::chrono::seconds{10};
/// A process that has closed its channel is about to end. Otherwise it is stopped after this time.
constexpr base::Duration exit_wait = std::chrono::seconds{1};

// The causes of troupe_workers_replaced_total.
constexpr std::string_view replaced_for_crash = "crash";
constexpr std::string_view replaced_for_stop = "stop";
constexpr std::string_view replaced_for_memory = "memory";
constexpr std::string_view replaced_for_jobs = "jobs";

/// Passes an output of a worker on to the same one of the node. It writes whole lines, so that
/// those of several workers and of the log do not mix.
class LineRelay {
 public:
  explicit LineRelay(int descriptor) : writer_(descriptor), is_log_(descriptor == STDERR_FILENO) {}
  ~LineRelay() { end_line(); }
  LineRelay(const LineRelay&) = delete;
  LineRelay& operator=(const LineRelay&) = delete;

  void add(std::string_view part) {
    for (std::size_t end = 0; (end = part.find('\n')) != std::string_view::npos;) {
      line_ += part.substr(0, end + 1);
      part.remove_prefix(end + 1);
      if (is_log_) {  // the worker writes to a pipe, so it has added no prefix itself
        line_.insert(0, base::journal_prefix(base::level_of_log_line(line_)));
      }
      (void)writer_.write(std::exchange(line_, {}));
    }
    line_ += part;
    if (line_.size() >= line_bytes_max) {
      end_line();
    }
  }

 private:
  static constexpr std::size_t line_bytes_max = std::size_t{1} << 20U;

  void end_line() {
    if (!line_.empty()) {
      add("\n");
    }
  }

  base::LineWriter writer_;
  const bool is_log_;
  std::string line_;
};

WorkerRequest request_for(const actors::MessageBlock& message, const actors::JobContext& job) {
  WorkerRequest request{.type_id = message.type_id,
                        .shape = message.shape(),
                        .is_stored = message.control == actors::MessageBlock::stored_mark};
  try {
    actors::encode_body(message, request.body, false);
  } catch (...) {  // a field's codec: the end of the message, not of the worker
    throw actors::Refusal{"the message could not be encoded: " +
                          actors::detail::text_of_exception()};
  }
  if (const actors::detail::JobState* const state = actors::detail::state_of_job(job)) {
    request.attempt = job.attempt();
    request.key = job.key();
    request.job = job.id();
    request.checkpoint = state->checkpoint().value;
    if (auto* const host = actors::ProcessHost::of(state)) {
      request.time_left = host->time_left(*state);
    }
    if (const auto access = state->host ? state->host->access() : nullptr) {
      request.server = access->server;
      request.cluster = access->cluster;
      request.keys = access->keys;
    }
  }
  if (const base::TraceContext& trace = actors::TraceScope::current()) {
    request.traceparent = base::traceparent_text(trace);
    request.trace_depth = trace.depth;
  }
  return request;
}

std::string_view cause_of_end(const ChildProcess& child) {
  if (child.end().passed_memory_bytes != 0) {
    return replaced_for_memory;
  }
  return child.was_stopped() ? replaced_for_stop : replaced_for_crash;
}

}  // namespace

void ProcessWorker::take_over(Kind& kind, WorkerOrder order, std::stop_token node_stop) {
  static base::Mutex mutex;
  static auto* const types = new std::map<const actors::ActorType*, actors::ActorType>;
  actors::ActorType type = *kind.type;
  type.dispatch = [](actors::Actor& actor, auto& /*cell*/, actors::MessageBlock& message) {
    return static_cast<ProcessWorker&>(actor).handle(message);
  };
  // These would take this class for the program's.
  type.terminated = nullptr;
  type.undelivered = nullptr;
  type.receive_timeout = nullptr;
  type.unhandled = nullptr;
  {
    const base::MutexLock lock{mutex};
    kind.type = &types->try_emplace(kind.type, type).first->second;
  }
  const auto setup =
      std::make_shared<const Setup>(Setup{std::move(order), kind.options, std::move(node_stop)});
  kind.shared_maker = nullptr;
  kind.prepare = [setup](base::ByteView) -> base::Result<actors::ActorFactory> {
    return actors::ActorFactory{[setup] { return std::make_unique<ProcessWorker>(setup); }};
  };
}

// The life of the process.

void ProcessWorker::on_start() {
  // So that the first replacement is a rise.
  for (const std::string_view cause :
       {replaced_for_crash, replaced_for_stop, replaced_for_memory, replaced_for_jobs}) {
    system().core().observer().note_replaced_workers(own_.identity().kind, cause, 0);
  }
  call_later(process_poll_interval, &ProcessWorker::poll);
  begin_process();
}

void ProcessWorker::on_stop(actors::ExitReason /*reason*/) {
  end_process();
}

void ProcessWorker::begin_process() {
  release_messages_ = own_.hold_messages();
  if (setup_->node_stop.stop_requested()) {
    return;
  }
  const auto shortage = [this](const base::Error& error) {
    system().core().runs().note_shortage("a worker of '" + setup_->order.pool +
                                         "' cannot start: " + error.context);
    return std::runtime_error{"its process cannot start: " + error.context};
  };
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0) {
    throw shortage(error_of_system("it gets no socket"));
  }
  WorkerChannel channel{base::Descriptor{ends[0]}};
  base::Descriptor other_end{ends[1]};
  WorkerOrder order = setup_->order;
  auto stack = std::make_unique<WorkerStack>();
  const base::Descriptor stack_file = stack->open();
  Launch what = OwnProgram::get().launch_of_worker(order, other_end.number(), stack_file.number());
  const base::Bytes input = base::to_wire(order);
  auto child = ChildProcess::start(
      {.launch = std::move(what),
       .input = base::as_text(input),
       .memory_bytes_max = setup_->options.process_bytes_max,
       .on_output =
           [output = std::make_shared<LineRelay>(STDOUT_FILENO),
            errors = std::make_shared<LineRelay>(STDERR_FILENO)](ChildProcess::Stream stream,
                                                                 std::string_view part) {
             (stream == ChildProcess::Stream::output ? output : errors)->add(part);
           },
       .rest = ChildProcess::Rest::is_killed},
      system().clock());
  if (!child.ok()) {
    throw shortage(child.error());
  }
  other_end.close();
  process_ = std::make_unique<Process>(std::move(child).value(), std::move(channel),
                                       std::move(stack), now());
  await_ready();
}

void ProcessWorker::await_ready() {
  const std::optional<WorkerNews> news = next_news(now(), now() + process_poll_interval);
  if (news && news->what == WorkerNews::What::ready) {
    process_->is_ready = true;
    std::exchange(release_messages_, {})();
    return;
  }
  if (news) {
    throw std::runtime_error{news->error.reason};
  }
  if (process_->channel.state() != WorkerChannel::State::open ||
      process_->child->wait(now()) == ChildProcess::Event::ended) {
    throw std::runtime_error{"before it could take jobs, " + await_end()};
  }
  if (now() - process_->started_at >= slow_start_time &&
      !std::exchange(has_told_slow_start_, true)) {
    base::log(base::LogLevel::warn, "node",
              "the process {} of a worker of '{}' is still starting. It runs main() up to host(), "
              "and then makes the actor; that must not wait for anything that the node holds",
              process_->child->id(), setup_->order.pool);
  }
  call_later({}, &ProcessWorker::await_ready);
}

/// The actor in the process gets its on_stop(), and as much time for it as any other.
void ProcessWorker::end_process() {
  if (process_ && process_->is_ready) {
    process_->channel.end_sending();
    (void)process_->child->wait(base::later(now(), base::unwrapped(setup_->options.stop_timeout)));
  }
  process_.reset();
}

void ProcessWorker::replace_process(std::string_view cause) {
  system().core().observer().note_replaced_workers(own_.identity().kind, cause, 1);
  end_process();
  begin_process();
}

void ProcessWorker::poll() {
  call_later(process_poll_interval, &ProcessWorker::poll);
  if (!process_ || !process_->is_ready) {
    return;
  }
  if (process_->child->wait(now()) != ChildProcess::Event::ended) {
    replace_if_used_up();
    return;
  }
  base::log(base::LogLevel::warn, "node", "an idle worker of '{}' is replaced: {}",
            setup_->order.pool, await_end());
  replace_process(cause_of_end(*process_->child));
}

void ProcessWorker::replace_if_used_up() {
  const std::uint64_t jobs_max = setup_->options.process_jobs_max;
  if (jobs_max != 0 && process_->jobs >= jobs_max) {
    replace_process(replaced_for_jobs);
  } else if (process_->child->has_too_much_memory()) {
    base::log(base::LogLevel::warn, "node",
              "a worker of '{}' is replaced after {} messages, because it has more than its {} MiB "
              "of memory",
              setup_->order.pool, process_->jobs, setup_->options.process_bytes_max >> 20U);
    replace_process(replaced_for_memory);
  }
}

void ProcessWorker::call_later(base::Duration delay, void (ProcessWorker::*function)()) {
  (void)own_.call_later(delay, [weak = std::weak_ptr{self_}, function] {
    if (const auto worker = weak.lock()) {
      ((*worker)->*function)();
    }
  });
}

// Messages.

actors::Handled ProcessWorker::handle(const actors::MessageBlock& message) {
  if (!own_.type().understands(message.type_id)) {
    return actors::Handled::not_understood;
  }
  std::optional<WorkerNews> news = exchange(message);
  // A stop that came with the answer would hit the next job.
  const bool goes_on = news && !process_->child->was_stopped();
  if (news) {
    answer(std::move(*news), message.type_id);
  }
  if (goes_on) {
    ++process_->jobs;
    replace_if_used_up();
  } else {
    answer_for_ended_process(message.type_id);
  }
  return actors::Handled::done;
}

/// Empty if the process has ended instead of answering.
std::optional<WorkerNews> ProcessWorker::exchange(const actors::MessageBlock& message) {
  const actors::JobContext job = own_.job_context();
  const ChildProcess::RunHold hold{job};
  if (hold.is_refused()) {
    throw actors::Refusal{"it was stopped before it began"};
  }
  const ChildProcess::Obedience obedience{*process_->child, job, setup_->node_stop};
  process_->child->forget_output();
  process_->channel.queue(request_for(message, job));
  actors::detail::JobState* const state = actors::detail::state_of_job(job);
  const base::TimePoint began = now();
  while (std::optional<WorkerNews> news = next_news(began, message.deadline)) {
    using enum WorkerNews::What;
    auto* const host = actors::ProcessHost::of(state);
    if (news->what == checkpoint && state != nullptr) {
      state->set_checkpoint(std::move(news->reply));
    } else if (news->what == output && host != nullptr) {
      host->on_output(*state, news->output);
    } else if ((news->what == grace_begins || news->what == grace_ends) && host != nullptr) {
      host->on_grace(*state, news->what == grace_begins);
    } else if (news->what == progress) {
      job.progress(news->done, news->total);
    } else if (news->what == reply || news->what == failure) {
      job.progress(news->done, news->total);
      if (state != nullptr) {
        (void)process_->child->wait(now());  // what it has printed last may be unread
        state->add_output(news->output);
      }
      if (process_->child->was_stopped()) {
        (void)await_end();
      }
      return news;
    }
  }
  if (now() >= message.deadline) {
    process_->child->stop();  // nobody could see or cancel an ask that has timed out
  }
  (void)await_end();  // here, because the job's run must know that it waits for a process
  return std::nullopt;
}

/// Sends what is queued meanwhile. Empty if the time is over, or if no news will come any more.
std::optional<WorkerNews> ProcessWorker::next_news(base::TimePoint began, base::TimePoint until) {
  WorkerChannel& channel = process_->channel;
  for (;;) {
    if (std::optional<WorkerNews> news = channel.take<WorkerNews>()) {
      return news;
    }
    if (channel.state() != WorkerChannel::State::open || !channel.flush(false)) {
      process_->has_missed_request =
          channel.state() == WorkerChannel::State::unread || channel.has_unsent();
      return std::nullopt;
    }
    const short events = channel.has_unsent() ? short{POLLIN | POLLOUT} : short{POLLIN};
    if (process_->child->wait(until, channel.socket(), events, began) !=
        ChildProcess::Event::ready) {
      return std::nullopt;
    }
    channel.fill();
  }
}

void ProcessWorker::answer(WorkerNews news, std::uint32_t type_id) {
  actors::Observer& observer = system().core().observer();
  for (CountedMetric& metric : news.metrics) {
    actors::Activation::call_outside([&] {  // it throws if the node has too many
      observer.own_metrics().add(metric.name, metric.amount, std::move(metric.labels));
    });
  }
  if (news.what == WorkerNews::What::reply) {
    own_.reply(actors::Envelope::encoded(actors::BlockKind::reply, 0, 0, news.reply));
    return;
  }
  if (!news.shortage.empty()) {
    system().core().runs().note_shortage(std::move(news.shortage));
  }
  if (news.error.is_exception()) {
    // The process has logged it.
    own_.note_failure(type_id, news.error.reason);
  }
  // Not passed_on(): it is this worker's own answer, so a RetryAfter uses no attempt.
  own_.fail_request(std::move(news.error));
}

void ProcessWorker::answer_for_ended_process(std::uint32_t type_id) {
  using actors::AskError;
  const std::string why = await_end();
  const std::string_view cause = cause_of_end(*process_->child);
  actors::warn_about_job(own_.job_in_hand(), "node",
                         "a worker of '" + setup_->order.pool + "' is replaced: " + why);
  if (cause != replaced_for_stop) {
    own_.note_failure(type_id, why);
  }
  // A message that came after the crash uses no attempt. One that is too large for the memory does.
  if (process_->has_missed_request && cause != replaced_for_memory) {
    own_.fail_request({AskError::Kind::not_run, base::Outcome::stopped, why});
  } else {
    own_.fail_request(AskError::of_exception(AskError::Kind::may_have_run, why));
  }
  replace_process(cause);
}

/// For a process that is of no more use. Returns how it has ended.
std::string ProcessWorker::await_end() {
  ChildProcess& child = *process_->child;
  const bool is_garbled = process_->channel.state() == WorkerChannel::State::garbled;
  if (is_garbled || child.wait(now() + exit_wait) != ChildProcess::Event::ended) {
    child.stop();
    (void)child.wait();
  }
  if (const std::optional<CrashStack> stack = process_->stack->take()) {
    const actors::detail::JobState* const job = own_.job_in_hand();
    const base::TraceContext& trace = actors::TraceScope::current();
    base::Log::write(base::LogLevel::error, "node",
                     "a worker of '" + setup_->order.pool + "' has crashed",
                     {{"trace", trace ? trace.trace_id() : ""},
                      {"job", job != nullptr ? std::string_view{job->id} : ""}});
    stack->log();
  }
  const std::string what =
      is_garbled ? "wrote to the descriptor 3, which leads to its node, and " : "";
  return with_last_words("the worker's process " + what + child.end().text(), child.errors_end());
}

}  // namespace troupe::node
