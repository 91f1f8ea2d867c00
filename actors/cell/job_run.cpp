#include "actors/cell/job_run.hpp"

#include <memory>
#include <utility>

#include "actors/cell/cell_parts.hpp"
#include "actors/cell/runtime_requests.hpp"
#include "actors/durable/outbox.hpp"

namespace troupe::actors {

namespace {

/// The sender may have to store the attempt first.
constexpr base::Duration permit_time = std::chrono::seconds{30};

void answer_done(ReplyRight& asker) {
  ActorCell::call_outside(
      [&] { asker.send(Envelope::of(BlockKind::reply, message_type<Done>, Done{})); });
}

RunReport report_of(const Envelope& reply, bool is_expected) {
  if (reply->kind == BlockKind::reply) {
    RunReport report{RunReport::State::replied};
    encode_body(*reply, report.reply, true);
    return report;
  }
  const AskError error = detail::error_of(reply);
  const bool is_strange =
      (error.outcome == base::Outcome::refused || error.outcome == base::Outcome::undecodable) &&
      error.code != base::Errc::version_mismatch;  // a renamed field always waits
  if (error.kind == AskError::Kind::may_have_run) {
    return {RunReport::State::failed, error.reason};
  }
  const bool is_final = error.kind == AskError::Kind::refusal || (is_strange && !is_expected);
  return {is_final ? RunReport::State::refused : RunReport::State::not_begun, error.reason};
}

/// One run in an actor. Whoever holds it last tells the book and the pool how it has ended.
struct ActorRun {
  ActorRun(ActorCell& worker, StoredDelivery content, ReplyRight offer)
      : cell(worker),
        number(new_run_number(worker)),
        job(std::move(content)),
        place(std::move(offer)) {}
  ActorRun(const ActorRun&) = delete;
  ActorRun& operator=(const ActorRun&) = delete;
  ~ActorRun() { end({RunReport::State::not_begun, "its worker ended before it began"}); }

  void end(RunReport report) {
    if (std::exchange(has_ended, true) || !cell.exists()) {
      return;
    }
    RunBook& book = cell.system().runs();
    report.state == RunReport::State::unknown ? book.forget(number)
                                              : book.note(number, std::move(report));
    answer_done(place);
    work.reset();
  }

  ActorCell& cell;
  const std::uint64_t number;
  const StoredDelivery job;
  ReplyRight place;
  std::shared_ptr<void> work = cell.late_work();  ///< a drain waits for it
  bool has_ended = false;
};

void begin_run(const std::shared_ptr<ActorRun>& run) {
  ActorCell& cell = run->cell;
  PendingRequests& requests = cell.system().requests();
  const base::ActorId request = requests.open(base::time_never);
  if (!request) {
    run->end({RunReport::State::not_begun, "too many asks are open"});
    return;
  }
  requests.call_when_ready(request, [run](Envelope&& reply) {
    RunReport report = report_of(reply, run->job.is_expected);
    if (!run->job.wants_reply) {
      report.reply.clear();
    }
    run->end(std::move(report));
  });
  Envelope content = stored_message(run->job.type_id, run->job.shape, run->job.body);
  content->target = cell.id();
  content->by_name = true;
  content->set_reply({&requests, request});
  cell.parts().use_rare().job_request = request;
  cell.parts().use_stash().put_first(std::move(content));
}

}  // namespace

bool ask_for_job(const StoredDelivery& delivery, MessageBlock& message) {
  if (delivery.is_idempotent) {
    ReplyRight{message.reply(), message.by_name, message.deadline}.fail(
        {AskError::Kind::not_run, base::Outcome::refused, "the receiver has no state",
         takes_jobs_code});
  }
  return delivery.is_idempotent;
}

std::uint64_t new_run_number(ActorCell& cell) {
  // Processes may have the same seed.
  const auto time = cell.system().clock().wall_now().time_since_epoch().count();
  return (cell.random().next() ^ static_cast<std::uint64_t>(time)) | RunBook::run_bit;
}

void ask_to_begin(const JobOffer& offer, std::uint64_t run, const AnyRef& runner,
                  std::function<void(Permit)> then) {
  send_request(
      offer.sender, request_of(RunStep{RunStep::Verb::begin, run, offer.job.key.serial(), runner}),
      permit_time, [then = std::move(then)](Envelope&& reply) {
        if (reply->kind == BlockKind::reply) {
          then(Permit::given);
        } else {
          const bool is_open = detail::error_of(reply).kind == AskError::Kind::may_have_run;
          then(is_open ? Permit::unheard : Permit::denied);
        }
      });
}

void run_offered_job(ActorCell& cell, const JobOffer& offer, ReplyRight place) {
  if (cell.parts().deferred) {
    place.fail({AskError::Kind::not_run, base::Outcome::stopped, "its node is leaving"});
    return;
  }
  const auto run = std::make_shared<ActorRun>(cell, offer.job, std::move(place));
  cell.system().runs().note(run->number, {});
  const auto then = [run, worker = cell.id(), release = cell.hold_messages()](Permit permit) {
    if (permit != Permit::given) {
      run->end(
          {permit == Permit::denied ? RunReport::State::unknown : RunReport::State::not_begun});
    } else if (run->cell.exists()) {
      run->cell.push_control(
          control_envelope(Control::call, worker, Call{[run] { begin_run(run); }}));
    }
    release();
  };
  ask_to_begin(offer, run->number, cell.system().root().ref(), then);
}

void take_run_step(ActorCell& cell, Envelope message) {
  ReplyRight asker{message->reply(), message->by_name, message->deadline};
  auto step = value_in<RunStep>(*message, cell.decode_context());
  if (!step.ok()) {
    asker.fail({AskError::Kind::not_run, base::Outcome::undecodable, step.error().context});
    return;
  }
  RunBook& book = cell.system().runs();
  switch (step->verb) {
    case RunStep::Verb::begin:
      if (cell.remembers() && cell.is_running() && !cell.parts().deferred) {
        Outbox& outbox = cell.parts().stored->keeper().tables().get<Outbox>();
        outbox.permit(step.value(), std::move(asker));
      } else {
        asker.fail({AskError::Kind::not_run, base::Outcome::stopped, "the sender does not run"});
      }
      return;
    case RunStep::Verb::await: book.await(step->run, std::move(asker)); return;
    case RunStep::Verb::forget: book.forget(step->run); break;
    case RunStep::Verb::adopt: book.note(step->run, std::move(step->report), cell.id()); break;
  }
  answer_done(asker);
}

}  // namespace troupe::actors
