#include "node/hosting/job_queue.hpp"

#include <algorithm>
#include <utility>

#include "actors/actor_system.hpp"
#include "actors/cell/actor_cell.hpp"
#include "actors/cell/runtime_requests.hpp"
#include "actors/message/readable_types.hpp"
#include "base/log.hpp"

namespace troupe::node {

using actors::AskError;
using actors::BlockKind;
using actors::Envelope;
using actors::RunReport;
using base::Outcome;

namespace {

bool may_repeat(const actors::MessageBlock& message) {
  return message.type != nullptr && message.type->may_repeat != nullptr &&
         message.type->may_repeat(message.value());
}

bool is_offer(const actors::MessageBlock& message) {
  return message.type_id == actors::message_type<actors::JobOffer>.id;
}

RunReport report_of(const control::Work& work) {
  using State = RunReport::State;
  return {work.code ? State::refused : work.reason.empty() ? State::replied : State::failed,
          work.reason, work.reply.empty() ? base::to_wire(std::optional<int>{}) : work.reply};
}

}  // namespace

JobQueue::~JobQueue() {
  const auto pass_on = [this](Envelope& message) {
    system().core().count_sent();  // again: it was counted as delivered
    cell().pass_on(std::move(message));
  };
  for (auto& [number, job] : begun_) {
    if (job.message) {  // the worker's answer would not find the next holder
      job.asker.move_into(*job.message);
      pass_on(job.message);
    }
  }
  for (Waiting& next : waiting_) {
    pass_on(next.message);
  }
  for (const auto& [number, run] : runs_) {
    if (run.answer) {
      note_run(number, {RunReport::State::not_begun});
    }
  }
  for (auto& [number, report] : system().core().runs().take_all(cell().id())) {
    Envelope step = actors::request_of(actors::RunStep{
        .verb = actors::RunStep::Verb::adopt, .run = number, .report = std::move(report)});
    pass_on(step);
  }
}

void JobQueue::on_unhandled(Envelope&& message) {
  if (!wait(message, 0)) {
    throw actors::Refusal{"this node does not know the fields of the message",
                          base::Errc::malformed};
  }
}

bool JobQueue::wait(Envelope& message, std::uint32_t attempts) {
  base::Bytes body;
  if (!is_offer(*message) && !encode_by_name(*message, body)) {
    return false;
  }
  waiting_.insert(attempts == 0 ? waiting_.end() : waiting_.begin(),
                  {std::move(message), std::move(body), attempts, cell().hold_messages()});
  // A message is not given to a worker that waits, because it may have been killed since. All are
  // told, and the first one that asks again gets it.
  for (const Idle& idle : std::exchange(idle_, {})) {
    idle.answer->send({});
  }
  return true;
}

void JobQueue::serve(const control::Work& work, const actors::AnyRef& worker, Answer answer) {
  end_job(work);
  if (worker && std::count(workers_.begin(), workers_.end(), worker) == 0) {
    workers_.push_back(worker);
    watch(worker);
  }
  if (work.running != 0) {
    runs_[work.running].worker = worker;
    note_run(work.running, {});
    answer->send({});
    return;
  }
  lose_runs(worker);  // it has never got them
  std::erase_if(begun_, [this](const auto& job) {
    return !job.second.worker && job.second.asker.deadline() < now();
  });
  std::erase_if(idle_, [this](const Idle& idle) { return idle.answer->deadline() < now(); });
  while (!waiting_.empty()) {
    Waiting next = std::move(waiting_.front());
    waiting_.pop_front();
    next.release_mailbox();
    const bool is_late = next.message->deadline < now();
    if (!is_late && !actors::is_given_up(next.message->reply())) {
      is_offer(*next.message) ? ask_sender(*next.message, worker, answer)
                              : begin(std::move(next), worker, answer);
      return;
    }
    system().core().count_sent();  // again: it was counted as delivered
    system().core().dead_letter(
        std::move(next.message),
        is_late ? AskError{AskError::Kind::not_run, Outcome::expired, "no worker took it in time"}
                : AskError{AskError::Kind::not_run, Outcome::cancelled,
                           "its asker gave it up while it waited for a worker"});
  }
  idle_.push_back({worker, std::move(answer)});
}

void JobQueue::begin(Waiting&& next, const actors::AnyRef& worker, const Answer& answer) {
  control::Job job{++last_number_, next.message->type_id, std::move(next.body)};
  actors::ReplyRight asker{next.message->take_reply(), next.message->by_name,
                           next.message->deadline};
  if (asker || worker) {
    begun_.emplace(
        job.number,
        Begun{worker, std::move(asker),
              may_repeat(*next.message) ? std::move(next.message) : Envelope{}, next.attempts + 1});
  }
  answer->send(std::move(job));
}

void JobQueue::ask_sender(actors::MessageBlock& message, const actors::AnyRef& worker,
                          const Answer& answer) {
  const auto offer = actors::value_in<actors::JobOffer>(message, cell().decode_context()).value_or({});
  const control::Job job{actors::new_run_number(cell()), offer.job.type_id, offer.job.body};
  runs_[job.number] = {worker, {message.take_reply(), message.by_name, message.deadline}, answer};
  note_run(job.number, {});
  actors::ask_to_begin(
      offer, job.number, find<JobQueue>(name()), [queue = self(), job](actors::Permit permit) {
        const actors::Call call{[job, permit] {
          static_cast<JobQueue&>(actors::ActorCell::current()->object()).begin_run(job, permit);
        }};
        (void)queue.deliver(actors::control_envelope(actors::Control::call, queue.id(), call));
      });
}

void JobQueue::begin_run(control::Job job, actors::Permit permit) {
  const auto run = runs_.find(job.number);
  if (run == runs_.end() || !run->second.answer) {
    return;
  }
  const Answer answer = std::exchange(run->second.answer, nullptr);
  run->second.offer.send(
      Envelope::of(BlockKind::reply, actors::message_type<actors::Done>, actors::Done{}));
  if (permit == actors::Permit::given && answer->deadline() > now()) {
    answer->send(std::move(job));
    return;
  }
  runs_.erase(run);
  permit == actors::Permit::denied ? system().core().runs().drop(job.number)
                                   : note_run(job.number, {RunReport::State::not_begun});
  answer->send({});
}

void JobQueue::note_run(std::uint64_t number, RunReport report) {
  system().core().runs().note(number, std::move(report), cell().id());
}

/// The senders wait a while before they give them up: the worker may only have lost its connection.
void JobQueue::lose_runs(const actors::AnyRef& worker) {
  std::erase_if(runs_, [&](const auto& entry) {
    const bool is_lost = worker && entry.second.worker == worker;
    if (is_lost && entry.second.answer) {
      note_run(entry.first, {RunReport::State::not_begun});
    } else if (is_lost) {
      system().core().runs().drop(entry.first);
    }
    return is_lost;
  });
}

void JobQueue::end_job(const control::Work& work) {
  if ((work.done & actors::RunBook::run_bit) != 0) {  // maybe of an earlier holder of the name
    runs_.erase(work.done);
    note_run(work.done, report_of(work));
    return;
  }
  const auto job = begun_.find(work.done);
  if (job == begun_.end()) {
    return;  // nobody waits for an answer
  }
  actors::ReplyRight asker = std::move(job->second.asker);
  begun_.erase(job);
  if (work.code) {
    asker.fail({AskError::Kind::refusal, Outcome::accepted, work.reason,
                static_cast<base::Errc>(*work.code)});
  } else if (!work.reason.empty()) {
    asker.fail({AskError::Kind::may_have_run, Outcome::refused, work.reason});
  } else if (work.reply.empty()) {
    asker.send(Envelope::of(BlockKind::reply, actors::message_type<actors::Done>, actors::Done{}));
  } else {
    asker.send(Envelope::encoded(BlockKind::reply, 0, 0, work.reply));
  }
}

void JobQueue::on(const actors::Terminated& ended) {
  std::erase(workers_, ended.actor);
  lose_runs(ended.actor);
  std::erase_if(idle_, [&](const Idle& idle) { return idle.worker == ended.actor; });
  for (auto job = begun_.begin(); job != begun_.end();) {
    const auto next = std::next(job);
    if (job->second.worker == ended.actor) {
      lose(std::move(begun_.extract(job).mapped()));
    }
    job = next;
  }
}

/// The worker of a job has ended.
void JobQueue::lose(Begun&& job) {
  if (job.message && job.attempts < attempts_max) {
    job.asker.move_into(*job.message);
    (void)wait(job.message, job.attempts);  // its fields were known before
    return;
  }
  base::log(base::LogLevel::warn, "node", "a worker of '{}' ended while it handled a message",
            name());
  job.asker.fail({AskError::Kind::may_have_run, Outcome::node_lost,
                  "the worker ended before it had answered",
                  job.attempts < attempts_max ? base::Errc::refused : base::Errc::internal});
}

}  // namespace troupe::node
