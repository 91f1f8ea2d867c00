#include "node/hosting/job_queue.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "actors/actor_system.hpp"
#include "actors/cell/actor_cell.hpp"
#include "actors/cell/load_shedder.hpp"
#include "actors/cell/observer.hpp"
#include "actors/cell/runtime_requests.hpp"
#include "actors/message/readable_types.hpp"
#include "actors/request/coded_reason.hpp"
#include "actors/state/large_body.hpp"
#include "base/log.hpp"
#include "base/traceparent.hpp"

namespace troupe::node {

using actors::AskError;
using actors::BlockKind;
using actors::Envelope;
using actors::RunReport;
using base::Outcome;

namespace {

/// So long the workers of an earlier holder of the name need to tell which jobs they run.
constexpr base::Duration adoption_time = std::chrono::seconds{2};
constexpr base::Duration silence_interval = std::chrono::seconds{1};
constexpr base::Duration jobs_overdue_time = std::chrono::minutes{1};
/// As many jobs are permitted early as have ended in this time.
constexpr base::Duration early_span = std::chrono::milliseconds{20};
constexpr std::size_t early_jobs_max = 64;
/// An early job returns to its sender after one to two such times, so it waits behind no long job.
constexpr base::Duration early_job_time = std::chrono::milliseconds{125};

bool may_repeat(const actors::MessageBlock& message) {
  return message.type != nullptr && message.type->may_repeat != nullptr &&
         message.type->may_repeat(message.value());
}

bool is_run(std::uint64_t number) {
  return (number & actors::RunBook::run_bit) != 0;
}

actors::ReplyRight take_asker(actors::MessageBlock& message) {
  return {message.take_reply(), message.by_name, message.deadline};
}

Envelope done_reply() {
  return Envelope::of(BlockKind::reply, actors::message_type<actors::Done>, actors::Done{});
}

std::string traceparent_of(const actors::MessageBlock& message) {
  const actors::TraceHead* head = message.trace();
  return head == nullptr ? std::string{} : base::traceparent_text(head->context);
}

}  // namespace

JobQueue::JobQueue() : runs_(system().core().runs(), system().core().clock(), cell().id()) {}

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
  lose_starts([](const WorkRequest&) { return true; });
  for (auto& [number, report] : system().core().runs().take_all(cell().id())) {
    Envelope step = actors::request_of(actors::RunStep{
        .verb = actors::RunStep::Verb::adopt, .run = number, .report = std::move(report)});
    pass_on(step);
  }
}

void JobQueue::on_unhandled(Envelope&& message) {
  if (message->type_id == actors::message_type<actors::JobOffer>.id) {
    served_at_ = waiting_jobs() == 0 ? now() : served_at_;
    offers_.push(std::move(message), cell().decode_context(), now());
  } else if (!wait(message, 0)) {
    throw actors::Refusal{"this node does not know the fields of the message",
                          base::Errc::malformed};
  }
  go_on();
}

void JobQueue::serve(const control::Work& work, const actors::AnyRef& worker, Answer answer) {
  if (roster_.note(worker, work) && worker) {
    watch(worker);
  }
  take_limits();
  if (!is_run(work.done)) {
    end_message(work);
  } else if (const auto lacking = runs_.end(work)) {
    roster_.note_lack(worker, *lacking);
  } else {
    recent_ends_.push_back(now());
  }
  while (!recent_ends_.empty() &&
         (recent_ends_.size() > early_jobs_max || recent_ends_.front() + early_span < now())) {
    recent_ends_.pop_front();
  }
  WorkRequest request{worker, work.place, std::move(answer)};
  if (work.running == 0 || (work.place != 0 && !is_run(work.running))) {  // the place has no run
    runs_.lose_place(worker, work.place);
    lose_starts([&](const WorkRequest& earlier) {
      return worker && earlier.worker == worker && earlier.place == work.place;
    });
  }
  if (work.running == 0) {
    give_work(std::move(request), work.silence_max);
    ask_early(worker);
  } else {
    control::Job sign;
    sign.is_stop_requested = is_run(work.running) && runs_.note_sign(worker, work);
    request.send(std::move(sign));
  }
  go_on();
}

void JobQueue::on(const actors::Terminated& ended) {
  roster_.remove(ended.actor);
  take_limits();
  runs_.lose_worker(ended.actor);
  lose_starts([&](const WorkRequest& request) { return request.worker == ended.actor; });
  for (auto job = begun_.begin(); job != begun_.end();) {
    const auto next = std::next(job);
    if (job->second.worker == ended.actor) {
      lose(std::move(begun_.extract(job).mapped()));
    }
    job = next;
  }
  go_on();
}

/// Asks have deadlines, so a backlog of jobs must not starve them. Nor may they starve the jobs.
void JobQueue::give_work(WorkRequest request, base::Duration silence_max) {
  drop_unwanted_messages();
  if (!(was_job_last_ && give_message(request)) && !give_job(request, silence_max) &&
      !give_message(request)) {
    roster_.let_wait(std::move(request), now());
  }
}

/// Follows each event.
void JobQueue::go_on() {
  drop_unwanted_messages();
  // The timer first: else the time for a start could come between the two looks at the clock.
  set_timers();
  const bool may_begin = may_begin_job();
  roster_.wake(
      [&](const actors::AnyRef& worker) {
        return (may_begin && (has_early_job_for(worker) || next_offers(worker) != nullptr)) ||
               std::ranges::any_of(waiting_, [&](const Waiting& next) {
                 return roster_.handles(worker, next.message->type_id);
               });
      },
      now());
}

JobQueue::Counts JobQueue::counts() const {
  return {roster_.size(), waiting_.size() + waiting_jobs() + early_.size(),
          begun_.size() + starts_.size() - early_.size() + runs_.size(), obstacle()};
}

// Messages.

bool JobQueue::wait(Envelope& message, std::uint32_t attempts) {
  base::Bytes body;
  if (!encode_by_name(*message, body)) {
    return false;
  }
  waiting_.insert(attempts == 0 ? waiting_.end() : waiting_.begin(),
                  {std::move(message), std::move(body), attempts, cell().hold_messages()});
  return true;
}

void JobQueue::drop_unwanted_messages() {
  for (auto at = waiting_.begin(); at != waiting_.end();) {
    const bool is_late = at->message->deadline < now();
    const bool is_given_up = actors::is_given_up(at->message->reply());
    const std::optional<AskError> shed =
        is_late || is_given_up || !at->message->reply()
            ? std::nullopt
            : system().core().shedder().judge(
                  *at->message, {cell().kind(), at->message->deadline - now(), {}, {}});
    if (!is_late && !is_given_up && !shed && !roster_.all_lack(at->message->type_id)) {
      ++at;
      continue;
    }
    Waiting next = std::move(*at);
    at = waiting_.erase(at);
    next.release_mailbox();
    if (!is_late && !is_given_up && !shed && next.message->reply()) {
      take_asker(*next.message)
          .fail({AskError::Kind::refusal, Outcome::accepted, text_of(actors::ReasonCode::no_function),
                 base::Errc::not_found});
      continue;
    }
    AskError error{AskError::Kind::not_run, Outcome::refused, text_of(actors::ReasonCode::no_function)};
    if (shed) {
      error = *shed;
    } else if (is_late) {
      error = {error.kind, Outcome::expired, "no worker took it in time"};
    } else if (is_given_up) {
      error = {error.kind, Outcome::cancelled, "its asker gave it up while it waited for a worker"};
    }
    system().core().count_sent();  // again: it was counted as delivered
    system().core().dead_letter(std::move(next.message), std::move(error));
  }
}

bool JobQueue::give_message(const WorkRequest& request) {
  const auto at = std::ranges::find_if(waiting_, [&](const Waiting& next) {
    return roster_.handles(request.worker, next.message->type_id);
  });
  if (at == waiting_.end()) {
    return false;
  }
  Waiting next = std::move(*at);
  waiting_.erase(at);
  next.release_mailbox();
  std::erase_if(begun_, [this](const auto& job) {
    return !job.second.worker && job.second.asker.deadline() < now();
  });
  control::Job job{.number = ++last_number_,
                   .type = next.message->type_id,
                   .body = std::move(next.body),
                   .attempt = next.attempts + 1,
                   .traceparent = traceparent_of(*next.message)};
  actors::ReplyRight asker = take_asker(*next.message);
  if (asker || request.worker) {
    begun_.emplace(
        job.number,
        Begun{request.worker, std::move(asker),
              may_repeat(*next.message) ? std::move(next.message) : Envelope{}, job.attempt,
              job.type, now()});
  }
  was_job_last_ = false;
  request.send(std::move(job));
  return true;
}

void JobQueue::end_message(const control::Work& work) {
  const auto job = begun_.find(work.done);
  if (job == begun_.end()) {
    return;  // nobody waits for an answer
  }
  actors::ReplyRight asker = std::move(job->second.asker);
  if (!work.code) {  // else the worker may not even know the message
    system().core().shedder().note_time(cell().kind(), job->second.type_id, now() - job->second.since);
  }
  begun_.erase(job);
  if (work.code) {
    asker.fail({AskError::Kind::refusal, Outcome::accepted, work.reason,
                static_cast<base::Errc>(*work.code)});
  } else if (!work.reason.empty()) {
    asker.fail({AskError::Kind::may_have_run, Outcome::refused, work.reason});
  } else if (work.reply.empty()) {
    asker.send(done_reply());
  } else {
    asker.send(Envelope::encoded(BlockKind::reply, 0, 0, work.reply));
  }
}

/// The worker of a message has ended.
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

// Jobs.

void JobQueue::take_limits() {
  if (const WorkerRoster::Limits wanted = roster_.limits(); wanted != wanted_limits_) {
    wanted_limits_ = wanted;
    limits_ = {wanted.running_max, wanted.per_second};
  }
}

base::TimePoint JobQueue::next_start() const {
  return wanted_limits_.running_max != 0
             ? std::max(limits_.next_start(), started_at_ + adoption_time)
             : limits_.next_start();
}

bool JobQueue::may_begin_job() const {
  return limits_.has_room(starts_.size() + runs_.size()) && next_start() <= now();
}

/// The queue whose first offer this worker should look at, or null.
actors::OfferQueue* JobQueue::next_offers(const actors::AnyRef& worker) {
  actors::OfferQueue* best = offers_.is_empty() ? nullptr : &offers_;
  for (auto& [type, offers] : passed_over_) {
    if (offers.is_empty() || !roster_.handles(worker, type)) {
      continue;
    }
    if (best == nullptr || offers.first_priority() > best->first_priority() ||
        (offers.first_priority() == best->first_priority() && !was_passed_over_last_)) {
      best = &offers;
    }
  }
  return best;
}

bool JobQueue::give_job(const WorkRequest& request, base::Duration silence_max) {
  if (!may_begin_job()) {
    return false;
  }
  std::erase_if(passed_over_, [](const auto& entry) { return entry.second.is_empty(); });
  if (has_early_job_for(request.worker)) {
    const std::uint64_t number = early_.front();
    early_.pop_front();
    Start& start = starts_.at(number);
    start.request = request;
    start.silence_max = silence_max;
    was_job_last_ = true;
    if (start.permit) {
      begin_run(number, *start.permit, {});
    }
    return true;
  }
  while (actors::OfferQueue* const offers = next_offers(request.worker)) {
    Envelope message = offers->pop(now());
    if (!message) {
      continue;
    }
    // The queue has refused what cannot be read.
    auto offer = actors::value_in<actors::JobOffer>(*message, cell().decode_context()).value_or({});
    if (!roster_.handles(request.worker, offer.job.type_id)) {
      passed_over_[offer.job.type_id].push(std::move(message), cell().decode_context(), now());
      continue;
    }
    was_passed_over_last_ = offers != &offers_;
    was_job_last_ = true;
    ask_sender(
        {request, silence_max, std::move(offer), take_asker(*message), traceparent_of(*message)});
    return true;
  }
  return false;
}

/// A job of a higher priority goes first (G20).
bool JobQueue::has_early_job_for(const actors::AnyRef& worker) const {
  if (early_.empty()) {
    return false;
  }
  const actors::JobOffer& offer = starts_.at(early_.front()).offer;
  return roster_.handles(worker, offer.job.type_id) &&
         (offers_.is_empty() || offers_.first_priority() <= offer.terms.priority);
}

void JobQueue::ask_early(const actors::AnyRef& worker) {
  // The death of this node must not end a job that has never run (G19). Limits keep their meaning,
  // and a large body would be read in vain if the job came back.
  const auto may_be_early = [&](const actors::JobOffer& offer) {
    return (offer.job.attempts == 0 || offer.attempt < offer.job.attempts) &&
           !actors::LargeBody::is_wrapped_in(offer.job.body) &&
           roster_.handles(worker, offer.job.type_id);
  };
  if (limits_.is_limited() || !passed_over_.empty() || !waiting_.empty()) {
    return;
  }
  while (early_.size() + 1 < recent_ends_.size() && !offers_.is_empty() &&
         may_be_early(offers_.first())) {
    Envelope message = offers_.pop(now());
    if (!message) {
      return;
    }
    auto offer = actors::value_in<actors::JobOffer>(*message, cell().decode_context()).value_or({});
    if (!may_be_early(offer)) {  // the first one had expired
      offers_.push(std::move(message), cell().decode_context(), now(), true);
      return;
    }
    early_.push_back(ask_sender(
        {{}, {}, std::move(offer), take_asker(*message), traceparent_of(*message), now()}));
  }
}

/// They have used no attempt.
void JobQueue::return_early_jobs() {
  for (; !early_.empty() && starts_.at(early_.front()).since + early_job_time <= now();
       early_.pop_front()) {
    Start start = std::move(starts_.extract(early_.front()).mapped());
    start.permit == actors::Permit::denied
        ? system().core().runs().drop(early_.front())
        : note_run(early_.front(), {RunReport::State::not_begun, text_of(actors::ReasonCode::crew_stays_busy)});
    start.offer_right.send(actors::not_begun_answer());
  }
}

std::uint64_t JobQueue::ask_sender(Start start) {
  const std::uint64_t number = actors::new_run_number(cell());
  served_at_ = now();
  limits_.note_start(served_at_);
  note_run(number, {});
  const Start& kept = starts_.emplace(number, std::move(start)).first->second;
  actors::ask_to_begin(
      kept.offer, number, find<JobQueue>(name()),
      [queue = self(), number](actors::Permit permit, base::Bytes large_body) {
        actors::Call call{[number, permit, body = std::move(large_body)]() mutable {
          static_cast<JobQueue&>(actors::ActorCell::current()->object())
              .begin_run(number, permit, std::move(body));
        }};
        (void)queue.deliver(
            actors::control_envelope(actors::Control::call, queue.id(), std::move(call)));
      });
  return number;
}

void JobQueue::begin_run(std::uint64_t number, actors::Permit permit, base::Bytes large_body) {
  const auto found = starts_.find(number);
  if (found == starts_.end()) {
    return;
  }
  if (!found->second.request.answer) {
    found->second.permit = permit;
    return;
  }
  const auto taken = starts_.extract(found);
  Start& start = taken.mapped();
  if (!large_body.empty()) {
    start.offer.job.body = std::move(large_body);
  }
  const bool is_awaited = start.request.answer->deadline() > now();
  control::Job job;
  if (permit == actors::Permit::given && is_awaited) {
    job = runs_.begin(number, start.offer, start.request.worker, start.request.place,
                      start.silence_max);
  }
  if (job.number != 0) {
    start.offer_right.send(done_reply());
    job.traceparent = std::move(start.traceparent);
    start.request.send(std::move(job));
  } else {
    start.offer_right.send(actors::not_begun_answer());
    limits_.take_start_back();
    permit == actors::Permit::denied ? system().core().runs().drop(number)
                                     : note_run(number, {RunReport::State::not_begun});
    // The offers of cancelled jobs do not each cost the worker a request.
    if (permit == actors::Permit::denied && is_awaited) {
      give_work(std::move(start.request), start.silence_max);
    } else {
      start.request.send();
    }
  }
  go_on();
}

void JobQueue::lose_starts(const std::function<bool(const WorkRequest&)>& is_lost) {
  std::erase_if(starts_, [&](const auto& entry) {
    if (!is_lost(entry.second.request)) {
      return false;
    }
    note_run(entry.first, {RunReport::State::not_begun});
    return true;
  });
}

void JobQueue::note_run(std::uint64_t number, RunReport report) {
  system().core().runs().note(number, std::move(report), cell().id());
}

std::size_t JobQueue::waiting_jobs() const {
  std::size_t count = offers_.size();
  for (const auto& [type, offers] : passed_over_) {
    count += offers.size();
  }
  return count;
}

std::string JobQueue::obstacle() const {
  for (const auto& [type, offers] : passed_over_) {
    if (!offers.is_empty() && roster_.all_lack(type)) {
      return "no connected worker has a function for " + actors::message_name(type);
    }
  }
  if (waiting_jobs() == 0 || may_begin_job()) {
    return {};
  }
  return wanted_limits_.per_second > 0 && limits_.next_start() > now()
             ? fmt::format("jobs_per_second is {}", wanted_limits_.per_second)
             : fmt::format("running_jobs_max is {}", wanted_limits_.running_max);
}

void JobQueue::set_timers() {
  if (!watches_silence_ && runs_.has_silence_max()) {
    call_once(watches_silence_, silence_interval, [this] { runs_.lose_silent(); });
  }
  if (!early_.empty()) {
    call_once(watches_early_, early_job_time, [this] { return_early_jobs(); });
  }
  if (waiting_jobs() == 0) {
    return;
  }
  if (const base::TimePoint start = next_start(); start > now()) {
    // At most a second, because the worker that has asked for the rate may leave.
    call_once(awaits_start_, std::min(start - now(), silence_interval), [] {});
  }
  call_once(watches_offers_, jobs_overdue_time, [this] {
    if (waiting_jobs() > 0 && now() - served_at_ >= jobs_overdue_time && next_start() <= now()) {
      const std::string why = roster_.size() == 0 ? "no worker is connected" : obstacle();
      system().core().observer().note(cell(), {.what = "delivery",
                                               .text = "no worker has begun a job for a minute" +
                                                       (why.empty() ? "" : ": " + why)});
    }
  });
}

/// Does nothing while `is_set` says that an earlier call waits.
void JobQueue::call_once(bool& is_set, base::Duration delay, std::function<void()> function) {
  if (!std::exchange(is_set, true)) {
    (void)cell().call_later(delay, [this, &is_set, function = std::move(function)] {
      is_set = false;
      function();
      go_on();
    });
  }
}

}  // namespace troupe::node
