#include "actors/system/blocking_calls.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "actors/actor_ref.hpp"
#include "actors/cell/dispatch.hpp"
#include "actors/reply_right.hpp"
#include "actors/request/ask_error.hpp"
#include "actors/request/pending_requests.hpp"
#include "actors/scheduler/timers.hpp"
#include "actors/system/simulation.hpp"
#include "actors/system/system_core.hpp"

namespace troupe::actors {

struct BlockingCalls::Call {
  /// The runner's, from the call's beginning until finish().
  std::unique_ptr<detail::BlockingFunction> function;
  Envelope reply;

  std::stop_source stop;
  base::TimePoint deadline;

  /// Under the mutex. They change no more once the call has ended.
  base::ActorId request;
  Timers::Id timer = 0;
  bool has_begun = false;
  bool has_ended = false;  ///< whoever sets it answers the request

  void run() {
    try {
      reply = function->call(stop.get_token());
    } catch (const Refusal& refusal) {
      reply = failure_envelope(refusal.error());
    } catch (...) {
      const std::string text = detail::text_of_exception();
      Simulation::note_exception({}, text);
      reply = failure_envelope(AskError::of_exception(AskError::Kind::may_have_run, text));
    }
    function.reset();  // here, because the destructors of its captures may block too
  }
};

namespace {

constexpr const char* blocking_receiver = "(a blocking call)";

/// As local_type, but dead letters have its name.
template <class T>
constexpr MessageType blocking_message{.name = "blocking", .destroy = detail::destroyer<T>()};

}  // namespace

BlockingCalls::BlockingCalls(SystemCore& system, std::unique_ptr<BlockingRunner> runner)
    : MessageSink(system), runner_(std::move(runner)) {}

BlockingCalls::~BlockingCalls() = default;

base::ActorId BlockingCalls::start(std::unique_ptr<detail::BlockingFunction> function,
                                   base::Duration timeout) {
  const auto call = std::make_shared<Call>();
  call->function = std::move(function);
  call->deadline = base::later(system().clock().now(), timeout);
  // The request has no deadline of its own, which would end it as may_have_run. The timer below
  // knows whether the function has begun.
  const base::ActorId request = AnyRef{*this, {}}.request(
      Envelope::of(BlockKind::message, blocking_message<CallPointer>, call, Answerable::yes),
      base::Duration::max());
  // Here and not on delivery, because the message may wait for the store.
  const base::MutexLock lock{mutex_};
  if (!call->has_ended && system().requests().is_open(request) &&
      call->deadline != base::time_never) {
    call->request = request;
    call->timer = system().timers().add(call->deadline, [this, weak = std::weak_ptr{call}] {
      if (const CallPointer late = weak.lock()) {
        expire(late);
      }
    });
  }
  return request;
}

base::Outcome BlockingCalls::deliver(Envelope&& envelope) {
  const CallPointer call = envelope->as<CallPointer>();
  constexpr AskError::Kind not_run = AskError::Kind::not_run;
  std::optional<AskError> error;
  {
    const base::MutexLock lock{mutex_};
    if (call->has_ended) {
      error = {not_run, base::Outcome::expired, "its timeout passed while it waited for the store"};
    } else if (is_closed_) {
      error = {not_run, base::Outcome::stopped, "the actor system has ended"};
    } else if (queued_.size() >= queued_max) {
      error = {not_run, base::Outcome::mailbox_full,
               std::to_string(queued_max) + " blocking calls wait for a thread of this node"};
    } else {
      call->request = envelope->reply().request;
      queued_.push_back(call);
    }
  }
  // The message is taken in any case, because an outcome alone would not tell the asker why.
  Envelope taken = std::move(envelope);
  if (error) {
    system().count_sent();
    system().dead_letter(blocking_receiver, std::move(taken), std::move(*error));
  } else {
    system().count_passed_on();
    begin_queued();
  }
  return base::Outcome::accepted;
}

void BlockingCalls::begin_queued() {
  for (;;) {
    const base::TimePoint now = system().clock().now();
    CallPointer call;
    bool begins = false;
    {
      const base::MutexLock lock{mutex_};
      if (is_closed_ || queued_.empty() || running_.size() >= running_max) {
        return;
      }
      call = std::move(queued_.front());
      queued_.pop_front();
      begins = now < call->deadline && !is_given_up({&system().requests(), call->request});
      if (begins) {
        call->has_begun = true;
        running_.push_back(call);
      }
    }
    if (!begins && now >= call->deadline) {
      expire(call);
    } else if (!begins) {
      fail(call, base::Outcome::cancelled, "its asker gave it up");
    } else if (!runner_->start({.call = [call] { call->run(); },
                                .done = [this, call] { finish(call); },
                                .time_left = call->deadline - now})) {
      {
        const base::MutexLock lock{mutex_};
        call->has_begun = false;
        std::erase(running_, call);
      }
      fail(call, base::Outcome::mailbox_full, "the process gets no thread for the blocking call");
    }
  }
}

void BlockingCalls::finish(const CallPointer& call) {
  bool is_awaited = false;
  {
    const base::MutexLock lock{mutex_};
    std::erase(running_, call);
    is_awaited = !std::exchange(call->has_ended, true);
  }
  if (is_awaited) {
    answer(*call, std::move(call->reply));
  }
  begin_queued();
}

void BlockingCalls::expire(const CallPointer& call) {
  fail(call, base::Outcome::expired, "the timeout of the blocking call has passed");
}

void BlockingCalls::fail(const CallPointer& call, base::Outcome outcome, const std::string& why) {
  bool has_begun = false;
  {
    const base::MutexLock lock{mutex_};
    if (std::exchange(call->has_ended, true)) {
      return;
    }
    // In one step with the test, so that a call that ends as not_run never runs (G7).
    has_begun = call->has_begun;
    std::erase(queued_, call);
  }
  call->stop.request_stop();
  answer(*call,
         failure_envelope(
             {has_begun ? AskError::Kind::may_have_run : AskError::Kind::not_run, outcome, why}));
}

void BlockingCalls::answer(const Call& call, Envelope reply) {
  system().timers().cancel(call.timer);
  reply->target = call.request;
  (void)system().requests().deliver(std::move(reply));  // refused: the asker no longer waits
}

void BlockingCalls::withdraw(base::ActorId request) {
  CallPointer call;
  {
    const base::MutexLock lock{mutex_};
    const auto is_it = [request](const CallPointer& each) { return each->request == request; };
    if (const auto running = std::ranges::find_if(running_, is_it); running != running_.end()) {
      call = *running;
    } else if (const auto queued = std::ranges::find_if(queued_, is_it); queued != queued_.end()) {
      call = *queued;
    }
  }
  // A call that still waits for the store is dropped when its turn comes.
  if (call) {
    fail(call, base::Outcome::cancelled, "its asker gave it up");
  }
}

void BlockingCalls::close() {
  std::vector<CallPointer> calls;
  {
    const base::MutexLock lock{mutex_};
    is_closed_ = true;
    calls = running_;
    calls.insert(calls.end(), queued_.begin(), queued_.end());
  }
  for (const CallPointer& call : calls) {
    fail(call, base::Outcome::stopped, "the actor system has ended");
  }
  runner_->close();
}

ActorAddress BlockingCalls::address_of(base::ActorId /*actor*/) const {
  return {{}, {}, blocking_receiver};
}

BlockingCalls::Counts BlockingCalls::counts() const {
  const base::MutexLock lock{mutex_};
  Counts counts{.queued = queued_.size()};
  for (const CallPointer& call : running_) {
    ++(call->has_ended ? counts.abandoned : counts.running);
  }
  return counts;
}

}  // namespace troupe::actors
