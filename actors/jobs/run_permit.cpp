#include "actors/jobs/run_permit.hpp"

#include <utility>

#include "actors/ask.hpp"
#include "actors/durable/runtime_messages.hpp"
#include "actors/request/coded_reason.hpp"
#include "actors/state/large_body.hpp"

namespace troupe::actors {

namespace {

/// So long a worker stays free for a job. The sender may have to store the attempt first.
constexpr base::Duration permit_time = std::chrono::seconds{30};
/// A permit that brings a large body has further time, which is enough at 1 Mbit/s.
constexpr base::Duration time_a_byte = std::chrono::microseconds{8};

/// Empty for a plain permit.
JobBody body_in_permit(MessageBlock& reply) {
  if (reply.type == &message_type<JobBody>) {
    return std::move(reply.as<JobBody>());
  }
  return reply.type == &message_type<Done> ? JobBody{} : value_in<JobBody>(reply).value_or({});
}

}  // namespace

void explain_to_sender(RunTracker& tracker, const AnyRef& sender, RunStep step) {
  constexpr base::Duration explanation_time = std::chrono::seconds{10};
  tracker.links().send_request(sender, request_of(std::move(step)), explanation_time,
                               [](Envelope&&) {});
}

void ask_to_begin(const Runner& runner, const JobOffer& offer, std::uint64_t run, OnPermit then) {
  runner.tracker->note_offer(run, offer, runner.owner);
  // A process that its sender has forgotten would be stopped beside the job's next run, and might
  // clean up that run's files.
  const bool may_have_process = offer.forgives_losses;
  RunStep step{.run = run,
               .job = offer.job.key.serial(),
               .runner = runner.ref,
               .takes_body = true,
               .attempt = offer.attempt,
               .shows_attempt = runner.shows_attempt || may_have_process,
               .lacks_room = runner.tracker->lacks_room(),
               .forgives_losses = offer.forgives_losses};
  if (!runner.site.empty()) {
    step.details = RunDetails{.site = std::string{runner.site}};
  }
  const bool is_large = LargeBody::is_wrapped_in(offer.job.body);
  const std::uint64_t bytes = is_large ? LargeBody::in(offer.job.body).bytes : 0;
  runner.tracker->links().send_request(
      offer.sender, request_of(std::move(step)),
      permit_time + static_cast<std::int64_t>(bytes) * time_a_byte,
      [then = std::move(then), run, tracker = runner.tracker](Envelope&& reply) {
        if (reply->kind != BlockKind::reply) {
          const bool is_open = detail::error_of(reply).kind == AskError::Kind::may_have_run;
          then(is_open ? Permit::unheard : Permit::denied, {});
          return;
        }
        JobBody given = body_in_permit(*reply);
        if (!given.checkpoint.empty()) {
          tracker->inherit_checkpoint(run, std::move(given.checkpoint));
        }
        then(Permit::given, std::move(given.body));
      });
}

void note_not_begun(const Runner& runner, std::uint64_t run, Permit permit, std::string why) {
  if (permit == Permit::denied) {
    runner.tracker->drop(run);  // no sender will ask for it
  } else {
    runner.tracker->note(run, {RunReport::State::not_begun, std::move(why)}, runner.owner);
  }
}

std::shared_ptr<EarlyRun> EarlyRun::ask(const Runner& runner, const JobOffer& offer,
                                        std::uint64_t run) {
  auto early = make_shared_block<EarlyRun>(runner, run);
  ask_to_begin(runner, offer, run, [early](Permit permit, base::Bytes body) {
    early->on_permit(permit, std::move(body));
  });
  return early;
}

void EarlyRun::take(OnPermit then) {
  std::optional<Permit> permit;
  base::Bytes body;
  {
    const base::MutexLock lock{mutex_};
    // A copy of its offer may have given it up, and the sender has taken the attempt back.
    permit = state_ == State::waiting ? permit_ : Permit::unheard;
    state_ = State::taken;
    body = std::move(large_body_);
    if (!permit) {
      then_ = std::move(then);
      return;
    }
  }
  then(*permit, std::move(body));
}

void EarlyRun::give_up() {
  std::optional<Permit> permit;
  {
    const base::MutexLock lock{mutex_};
    if (state_ != State::waiting) {
      return;
    }
    state_ = State::given_up;
    permit = permit_;
  }
  if (runner_.host->exists()) {
    note_not_begun(runner_, number_, permit.value_or(Permit::unheard),
                   text_of(ReasonCode::crew_stays_busy));
  }
}

void EarlyRun::on_permit(Permit permit, base::Bytes large_body) {
  OnPermit then;
  bool is_given_up = false;
  {
    const base::MutexLock lock{mutex_};
    permit_ = permit;
    is_given_up = state_ == State::given_up;
    then = std::move(then_);
    if (!then) {
      large_body_.swap(large_body);
    }
  }
  if (then) {
    then(permit, std::move(large_body));
  } else if (is_given_up && permit == Permit::denied && runner_.host->exists()) {
    runner_.tracker->drop(number_);
  }
}

}  // namespace troupe::actors
