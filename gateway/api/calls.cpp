#include "gateway/api/calls.hpp"

#include <utility>

#include "actors/actor_system.hpp"
#include "actors/message/block_allocator.hpp"
#include "base/mutex.hpp"
#include "base/trace_context.hpp"
#include "protocol/batch_protocol.hpp"
#include "protocol/repetition.hpp"

namespace troupe::node::gateway {

using actors::AskError;
using base::Outcome;

namespace {

AskError not_accepted(Outcome outcome) {
  return {AskError::Kind::not_run, outcome,
          "the message was not accepted: " + std::string{base::to_string(outcome)}};
}

base::Result<base::Bytes, AskError> answer_of(const actors::Envelope& reply) {
  if (reply->kind == actors::BlockKind::failure) {
    return actors::detail::error_of(reply);
  }
  base::Bytes body;
  try {
    actors::encode_body(*reply, body, true);
  } catch (...) {  // a field's own codec
    return AskError::of_exception(
        AskError::Kind::may_have_run,
        "the reply could not be encoded: " + actors::detail::text_of_exception());
  }
  if (reply->kind != actors::BlockKind::receipt) {
    return body;
  }
  const Outcome outcome =
      base::from_wire<actors::Receipt>(body).value_or({Outcome::undecodable}).outcome;
  if (outcome != Outcome::accepted) {
    return not_accepted(outcome);
  }
  return base::Bytes{};
}

}  // namespace

/// Collects answers from any thread, and wakes the HTTP thread once for all of them.
class Calls::Inbox {
 public:
  explicit Inbox(Calls& calls) : calls_(&calls) {}

  void add(std::uint64_t number, Answer answer) {
    const base::MutexLock lock{mutex_};
    if (calls_ == nullptr) {
      return;
    }
    answers_.emplace_back(number, std::move(answer));
    if (answers_.size() == 1) {
      // With the lock, so that the server cannot end meanwhile.
      calls_->run_after_({}, [this, calls = calls_] {
        for (auto& one : take()) {
          calls->finish(one.first, std::move(one.second));
        }
      });
    }
  }

  void close() {
    const base::MutexLock lock{mutex_};
    calls_ = nullptr;
  }

 private:
  using Answers = actors::BlockList<std::pair<std::uint64_t, Answer>>;

  Answers take() {
    const base::MutexLock lock{mutex_};
    return std::exchange(answers_, {});
  }

  base::Mutex mutex_;
  Calls* calls_ TROUPE_GUARDED_BY(mutex_);
  Answers answers_ TROUPE_GUARDED_BY(mutex_);
};

Calls::Calls(actors::SystemCore& system, Names names, RunAfter run_after)
    : system_(system),
      names_(std::move(names)),
      run_after_(std::move(run_after)),
      inbox_(std::make_shared<Inbox>(*this)) {}

Calls::~Calls() {
  inbox_->close();
}

base::TimePoint Calls::now() const {
  return system_.clock().now();
}

void Calls::start(Call call, Answered answered) {
  AuditLog::note_admitted({call.key, http_client}, call.name, call.type, call.body);
  begin({.call = std::move(call), .take = [answered = std::move(answered)](Checked<Content> got) {
           if (got.ok()) {
             answered(std::move(got->body));
           } else {
             answered(got.error());
           }
         }});
}

void Calls::begin(Open open) {
  const Call& call = open.call;
  open.relay = call.name == control::actor_name ? nullptr : names_.relay();
  const std::uint64_t number = ++last_number_;
  if (call.client != nullptr) {
    call.client->call_when_dropped([this, number] { give_up(number); });
  }
  open_.emplace(number, std::move(open));
  send(number);
}

void Calls::send(std::uint64_t number) {
  Open& open = open_.at(number);
  const Call& call = open.call;
  actors::PendingRequests& requests = system_.requests();
  const base::ActorId request = requests.open(call.deadline);
  open.request = request;
  if (!request) {
    inbox_->add(number, not_accepted(Outcome::mailbox_full));
    return;
  }
  requests.call_when_ready(request, [inbox = inbox_, number, type = open.reply_type,
                                     is_answered = call.is_answered](actors::Envelope&& reply) {
    if (is_answered != nullptr) {
      *is_answered = true;
    }
    if (type != nullptr && reply->type == type && reply->kind == actors::BlockKind::reply) {
      inbox->add(number, Content{.value = std::move(reply)});
    } else if (auto body = answer_of(reply); body.ok()) {
      inbox->add(number, Content{.body = std::move(*body)});
    } else {
      inbox->add(number, body.error());
    }
  });
  auto message =
      open.make ? open.make()
                : actors::Envelope::encoded(actors::BlockKind::message, call.type, 0, call.body);
  message->sender = actors::MessageBlock::client_sender;
  message->by_name = true;
  message->wants_receipt = call.wants_receipt;
  message->deadline = call.deadline;
  message->note_arrival(call.deadline - system_.clock().coarse_now());
  message->set_reply({&requests, request});
  if (const auto trace = base::trace_of_caller(call.traceparent)) {
    actors::add_trace(message, *trace, system_.clock());
  }
  const Outcome outcome = names_.deliver(call.name, std::move(message));
  if (outcome != Outcome::accepted) {
    // NOLINTNEXTLINE(bugprone-use-after-move): it was not taken
    system_.reject(message, outcome, call.name);
    actors::ReplyRight{{&requests, request}, true, call.deadline}.fail(not_accepted(outcome));
  }
}

void Calls::give_up(std::uint64_t number) {
  const auto found = open_.find(number);
  if (found == open_.end()) {
    return;
  }
  Open& open = found->second;
  open.call.deadline = now();  // so that it is not repeated
  actors::PendingRequests& requests = system_.requests();
  if (open.request && requests.is_open(open.request)) {
    // This ends it as an answer does, so a reply that comes at the same time is no special case.
    actors::ReplyRight{{&requests, open.request}, true, open.call.deadline}.fail(
        {AskError::Kind::may_have_run, Outcome::cancelled, "the client has gone"});
  }
}

void Calls::finish(std::uint64_t number, Answer answer) {
  if (answer.ok()) {
    open_.extract(number).mapped().take(std::move(*answer));
    return;
  }
  Open& open = open_.at(number);
  AskError error = answer.error();
  open.may_have_run |= error.kind == AskError::Kind::may_have_run;
  if (const auto pause = pause_before_repeat({.error = error,
                                              .may_run_twice = open.call.may_repeat,
                                              .time_left = open.call.deadline - now()})) {
    run_after_(*pause, [this, number] { send(number); });
    return;
  }
  if (open.may_have_run && error.kind == AskError::Kind::not_run) {
    error.kind = AskError::Kind::may_have_run;
  }
  const std::string& name = open.call.name;
  const bool is_control = name == control::actor_name || control::is_batch_or_schedule(name);
  const bool is_forbidden = open.call.type == actors::message_type<LimitedRequest>.id &&
                            error.kind == AskError::Kind::not_run &&
                            error.outcome == Outcome::refused;
  open_.extract(number).mapped().take(is_forbidden ? Problem{403, "refused", error.reason}
                                                   : problem_of(error, is_control));
}

}  // namespace troupe::node::gateway
