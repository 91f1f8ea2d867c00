#include "actors/system/job_run.hpp"

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "actors/cell/cell_parts.hpp"
#include "actors/cell/dispatch.hpp"
#include "actors/durable/outbox.hpp"
#include "actors/durable/retry.hpp"
#include "actors/jobs/offer_queue.hpp"
#include "actors/jobs/prefetch.hpp"
#include "actors/jobs/run_tracker.hpp"
#include "actors/message/readable_types.hpp"
#include "actors/names.hpp"
#include "actors/request/call_chain.hpp"
#include "actors/request/coded_reason.hpp"
#include "actors/system/runtime_requests.hpp"

namespace troupe::actors {

namespace {

/// An inquiry may have woken its sender, which answers when it has its state.
constexpr base::Duration loading_interval = std::chrono::milliseconds{100};

void answer_done(ReplyRight& asker) {
  ActorCell::call_outside([&] { asker.send(done_reply()); });
}

RunReport report_of(const Envelope& reply, const StoredDelivery& job) {
  if (reply->kind == BlockKind::reply) {
    RunReport report{RunReport::State::replied};
    try {
      if (job.wants_reply) {
        encode_body(*reply, report.reply, true);
      }
    } catch (...) {  // a field's codec: that uses an attempt, or the job would never end (G19)
      return {RunReport::State::failed,
              cut_reason("the reply could not be encoded: " + detail::text_of_exception())};
    }
    return report;
  }
  const AskError error = detail::error_of(reply);
  const bool is_strange =
      (error.outcome == base::Outcome::refused || error.outcome == base::Outcome::undecodable) &&
      error.code != base::Errc::version_mismatch;  // a renamed field always waits
  if (is_thrown_retry_after(error)) {
    return {RunReport::State::not_begun, cut_reason(error.reason)};
  }
  if (error.kind == AskError::Kind::may_have_run) {
    // Any other error uses an attempt (G19).
    return {RunReport::State::failed, cut_reason(without_code(error.reason))};
  }
  const bool is_final = error.kind == AskError::Kind::refusal || (is_strange && !job.is_expected);
  return {.state = is_final ? RunReport::State::refused : RunReport::State::not_begun,
          .why = cut_reason(error.reason),
          .code = error.kind == AskError::Kind::refusal ? error.code : base::Errc::malformed};
}

/// One run in an actor. Whoever holds it last tells the tracker and the pool how it has ended.
///
/// begin() belongs to the cell's turn. The others may be called on any thread.
class ActorRun : public std::enable_shared_from_this<ActorRun> {
 public:
  ActorRun(ActorCell& worker, JobOffer&& offer, const MessageBlock& message)
      : cell_(worker),
        offer_(std::move(offer)),
        trace_(message.trace() != nullptr ? message.trace()->context : base::TraceContext{}),
        worker_slot_(message) {}
  ActorRun(const ActorRun&) = delete;
  ActorRun& operator=(const ActorRun&) = delete;
  ~ActorRun() { end({RunReport::State::not_begun, "its worker ended before it began"}); }

  void ask_sender() {
    OnPermit then = [run = shared_from_this(), release = cell_.hold_messages()](
                        Permit permit, base::Bytes large_body) {
      if (permit == Permit::given) {
        if (!large_body.empty()) {
          run->offer_.job.body = std::move(large_body);
        }
        run->in_turn([run] { run->begin(); });
      } else {
        run->end(
            {permit == Permit::denied ? RunReport::State::unknown : RunReport::State::not_begun});
      }
      release();
    };
    if (const std::shared_ptr<EarlyRun> early = std::move(offer_.early_run)) {
      early->take(std::move(then));
      return;
    }
    ask_to_begin(runner_at(cell_, cell_.type()), offer_, number_, std::move(then));
  }

 private:
  void in_turn(BlockFunction<void()> function) const {
    if (cell_.exists()) {
      cell_.push_control(control_envelope(Control::call, worker_, Call{std::move(function)}));
    }
  }

  /// For a message that no compiler has checked.
  [[nodiscard]] bool may_run_again(const MessageBlock& content) const {
    const JobTraits traits = cell_.type().job_traits(content, cell_.decode_context());
    return !traits.is_known || traits.is_idempotent;
  }

  void begin() {
    SystemCore& system = cell_.system();
    // Its offer had left the pool when that was paused (G20). It waits again, without a failure.
    if (system.runs().rules().is_paused(offer_.receiver)) {
      end({RunReport::State::not_begun, text_of(ReasonCode::crew_stays_busy)});
      return;
    }
    if (!cell_.type().understands(offer_.job.type_id)) [[unlikely]] {
      note_message_name(offer_.message);
    }
    Envelope content = message_of_job(offer_.job, offer_.terms);
    offer_.job.body = base::Bytes{};
    // Only the jobs of clients have tags. This also ends one that was stored while its message was
    // public, and does not let it wait for another version.
    if (offer_.terms.tag != 0 && cell_.is_private(offer_.job.type_id)) {
      end({.state = RunReport::State::refused,
           .why = Inbox::private_message_error(offer_.job.type_id).reason,
           .code = base::Errc::malformed});
      return;
    }
    if (offer_.terms.tag != 0 && !offer_.job.is_expected && !may_run_again(*content)) {
      end({.state = RunReport::State::refused,
           .why = "a job may run again, so its message needs `static constexpr bool idempotent = "
                  "true`",
           .code = base::Errc::invalid_argument});
      return;
    }
    began_ = system.clock().now();
    if (offer_.terms.timeout > base::Duration{}) {
      times_out_at_ = base::later(began_, offer_.terms.timeout);
    }
    job_ = system.runs().begin(number_, offer_, [weak = weak_from_this()](bool keeps_place) {
      if (const std::shared_ptr<ActorRun> run = weak.lock()) {
        run->stop(keeps_place);
      }
    });
    request_ = job_ ? system.requests().open(base::time_never, work_caller) : base::ActorId{};
    if (!request_) {
      end({RunReport::State::not_begun, job_ ? "too many asks are open" : "it was cancelled"});
      return;
    }
    shared_job_ = job_.get();
    if (offer_.terms.timeout > base::Duration{}) {
      system.runs().limit_time(number_, offer_.terms.timeout, worker_);
    }
    system.requests().call_when_ready(request_, [run = shared_from_this()](Envelope&& reply) {
      run->end(report_of(reply, run->offer_.job), true);
    });
    if (trace_) {
      add_trace(content, trace_, system.clock());
    }
    content->target = worker_;
    content->by_name = true;
    content->set_reply({&system.requests(), request_});
    cell_.parts().use_rare().job = {request_, JobContext{job_}};
    cell_.parts().use_stash().put_first(std::move(content));
  }

  /// The tracker has ended the run. This frees its worker.
  void stop(bool keeps_place) {
    // In the actor's turn its handler waits, has kept a ReplyTo, has not begun, or has returned.
    in_turn([run = shared_from_this()] {
      run->cell_.end_task(run->request_);
      run->cell_.system().requests().fail(run->request_, {.reason = "it was stopped"});
    });
    if (!keeps_place) {
      // A handler that waits for the end of its child process has obeyed, and leaves no thread.
      const detail::JobState* const job = shared_job_;
      leave_later(RunTracker::stop_grace +
                  (job != nullptr ? job->process_stop_time.load() : base::Duration{}));
    }
  }

  void leave_later(base::Duration delay = RunTracker::stop_grace) {
    SystemCore& system = cell_.system();
    (void)system.timers().add(system.clock().now() + delay, [weak = weak_from_this()] {
      const std::shared_ptr<ActorRun> run = weak.lock();
      if (!run || run->has_ended_) {
        return;
      }
      if (run->cell_.system().runs().leave_thread(run->number_)) {
        run->free_worker_slot(failure_envelope({.reason = text_of(ReasonCode::worker_left)}));
      } else {
        run->leave_later();  // it keeps its worker slot while the node has too many such threads
      }
    });
  }

  void end(RunReport report, bool has_begun = false) {
    if (has_ended_.exchange(true) || !cell_.exists()) {
      return;
    }
    RunTracker& tracker = cell_.system().runs();
    RunReport::State state = report.state;
    if (has_begun && job_->stop.stop_requested()) {
      state = cell_.system().clock().now() >= times_out_at_ ? RunReport::State::timed_out
                                                            : RunReport::State::cancelled;
    }
    // To the pool, not_begun means that this node cannot run the job.
    if (state == RunReport::State::not_begun &&
        CodedReason::in(report.why).code == ReasonCode::retry_after) {
      state = RunReport::State::cancelled;
    }
    Envelope answer = has_begun ? answer_for_pool(state) : not_begun_answer();
    if (report.state == RunReport::State::unknown) {
      tracker.drop(number_);
    } else {
      tracker.note(number_, std::move(report));
    }
    free_worker_slot(std::move(answer));
  }

  [[nodiscard]] Envelope answer_for_pool(RunReport::State state) const {
    const base::Duration ran = cell_.system().clock().now() - began_;
    // A node that fails its jobs at once must not get more of them for that.
    const bool is_sample =
        state == RunReport::State::replied && number_ % Prefetch::tiny_jobs_a_sample == 0;
    if (ran < Prefetch::tiny_time && !is_sample) {
      return answer_after_run(state);
    }
    return Envelope::of(BlockKind::reply, message_type<RunReport>,
                        RunReport{.state = state, .details = {.ran = ran}});
  }

  void free_worker_slot(Envelope answer) {
    if (!is_worker_slot_free_.exchange(true)) {
      ActorCell::call_outside([&] { worker_slot_.send(std::move(answer)); });
      work_.reset();
    }
  }

  ActorCell& cell_;
  const base::ActorId worker_ = cell_.id();
  JobOffer offer_;
  const std::uint64_t number_ =
      offer_.early_run ? offer_.early_run->number() : new_run_number(cell_);
  const base::TraceContext trace_;
  base::ActorId request_;
  std::shared_ptr<detail::JobState> job_;
  std::atomic<const detail::JobState*> shared_job_{nullptr};  ///< the same, for other threads
  base::TimePoint began_{};
  base::TimePoint times_out_at_ = base::time_never;
  // These two belong to the thread that sets is_worker_slot_free_.
  ReplyRight worker_slot_;
  std::shared_ptr<void> work_ = cell_.late_work();  ///< a drain waits for it
  std::atomic<bool> has_ended_{false};
  std::atomic<bool> is_worker_slot_free_{false};
};

/// Gives the step to the cell's outbox, if the actor can act as a sender now.
void tell_sender(ActorCell& cell, const RunStep& step, ReplyRight asker) {
  if (cell.remembers() && cell.is_running() && !cell.parts().is_held()) {
    Outbox& outbox = cell.parts().stored->keeper().tables().get<Outbox>();
    if (step.verb == RunStep::Verb::begin) {
      outbox.permit(step, std::move(asker));
    } else if (step.verb == RunStep::Verb::explain) {
      outbox.note_explanation(step);
      answer_done(asker);
    } else {
      outbox.answer_inquiry(step, std::move(asker));
    }
    return;
  }
  const base::TimePoint again = cell.system().clock().now() + loading_interval;
  if (step.verb == RunStep::Verb::inquire && cell.remembers() && cell.is_alive() &&
      again < asker.deadline()) {
    const auto held = std::make_shared<ReplyRight>(std::move(asker));
    // A batch that is over would be asleep again by then. A sender that leaves must not be kept.
    const std::shared_ptr<void> awake = cell.parts().is_held() ? nullptr : cell.late_work();
    (void)cell.system().timers().add(again, cell.in_turn([&cell, step, held, awake] {
      tell_sender(cell, step, std::move(*held));
    }));
    return;
  }
  asker.fail({AskError::Kind::not_run, base::Outcome::stopped, "the sender does not run"});
}

/// The activation that has offered a job may have died, moved or fallen asleep since.
AnyRef find_sender_of_run(SystemCore& system, const AnyRef& sender, const std::string& name) {
  // Without the store no name answers.
  if (system.lease().until() <= system.clock().now()) {
    return {};
  }
  return name.empty() || system.names() == nullptr ? sender : system.names()->find_any(name);
}

}  // namespace

RunLinks run_links_of(SystemCore& system, base::TransitBudget& budget) {
  return {.call_outside = &ActorCell::call_outside,
          .send_request = &send_request,
          .budget = &budget,
          .runner = [&system] { return system.root().ref(); },
          .find_sender = std::bind_front(find_sender_of_run, std::ref(system))};
}

std::uint64_t new_run_number(ActorCell& cell) {
  // Processes may have the same seed.
  const auto time = cell.system().clock().wall_now().time_since_epoch().count();
  return (cell.random().next() ^ static_cast<std::uint64_t>(time)) | RunTracker::run_bit;
}

Runner runner_at(ActorCell& cell, const ActorType& worker) {
  return {.tracker = &cell.system().runs(),
          .host = &cell,
          .ref = cell.system().root().ref(),
          .shows_attempt = worker.takes_job_context};
}

bool ask_for_job(const StoredDelivery& delivery, MessageBlock& message) {
  if (delivery.is_idempotent) {
    ReplyRight{message}.fail({AskError::Kind::not_run, base::Outcome::refused,
                              "the receiver has no state", takes_jobs_code});
  }
  return delivery.is_idempotent;
}

Envelope not_begun_answer() {
  return failure_envelope(
      {AskError::Kind::refusal, base::Outcome::accepted, "its worker could not reach the sender"});
}

Envelope answer_after_run(RunReport::State state) {
  return state == RunReport::State::replied
             ? done_reply()
             : Envelope::of(BlockKind::reply, message_type<RunReport>, RunReport{state});
}

RunAnswer read_run_answer(MessageBlock& answer) {
  if (answer.type == &message_type<Done>) {
    return {};
  }
  // Done from another node reads as a report without fields.
  const auto report = value_in<RunReport>(answer);
  return report.ok() && report->state != RunReport::State::running
             ? RunAnswer{report->state, report->details.ran}
             : RunAnswer{};
}

Envelope answer_to_find(bool is_at_work) {
  return answer_after_run(is_at_work ? RunReport::State::timed_out : RunReport::State::replied);
}

void run_offered_job(ActorCell& cell, Envelope offer) {
  if (cell.parts().is_held()) {
    refuse_offer(offer, base::Outcome::stopped, "its node is leaving");
    return;
  }
  make_shared_block<ActorRun>(cell, std::move(offer->as<JobOffer>()), *offer)->ask_sender();
}

void take_run_step(ActorCell& cell, Envelope message) {
  ReplyRight asker{*message};
  // Each job takes three steps, so those of this node are not copied.
  std::optional<base::Result<RunStep>> decoded;
  if (message->type != &message_type<RunStep> &&
      !decoded.emplace(value_in<RunStep>(*message, cell.decode_context())).ok()) {
    asker.fail({AskError::Kind::not_run, base::Outcome::undecodable, decoded->error().context});
    return;
  }
  RunStep* const step = decoded ? &decoded->value() : &message->as<RunStep>();
  RunTracker& tracker = cell.system().runs();
  switch (step->verb) {
    case RunStep::Verb::begin:
    case RunStep::Verb::explain:
    case RunStep::Verb::inquire: tell_sender(cell, *step, std::move(asker)); return;
    case RunStep::Verb::await:
      if (step->is_cancelled) {
        tracker.cancel(step->run, step->keeps_place);
      }
      tracker.await(step->run, std::move(asker), step->reply_bytes_max, step->known_checkpoint);
      return;
    case RunStep::Verb::probe: break;
    case RunStep::Verb::forget:
      tracker.forget(step->run, cell.type().passes_jobs_on ? cell.id() : base::ActorId{});
      break;
    case RunStep::Verb::adopt: tracker.adopt(step->run, step->take_report(), cell.id()); break;
    case RunStep::Verb::find:
      if (!cell.type().passes_jobs_on) {
        ActorCell::call_outside([&] { asker.send(answer_to_find(tracker.is_at_work(step->run))); });
      } else if (cell.is_running() && cell.has_object()) {
        asker.move_into(*message);  // only the actor knows what its workers have told
        cell.type().unhandled(cell.object(), std::move(message));
      } else {
        asker.fail({AskError::Kind::not_run, base::Outcome::stopped, "the runner does not run"});
      }
      return;
    case RunStep::Verb::inherit:
      if (cell.type().passes_jobs_on && cell.is_running() && cell.has_object()) {
        message->set_reply({});  // it is answered below
        cell.type().unhandled(cell.object(), std::move(message));
      }
      break;
  }
  answer_done(asker);
}

}  // namespace troupe::actors
