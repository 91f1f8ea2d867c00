#include "node/hosting/worker_runs.hpp"

#include <algorithm>
#include <utility>

#include "actors/request/coded_reason.hpp"

namespace troupe::node {

namespace {

/// What a worker says by the reason of its result. A handler's own error may have the same text.
actors::ReasonCode code_of(const control::Work& work, const RunTicket& ticket) {
  const actors::ReasonCode code = actors::CodedReason::in(work.reason).code;
  // A worker that names the message has a function for it.
  if (code == actors::ReasonCode::no_function && work.code &&
      std::ranges::count(work.types, ticket.type_id) == 0) {
    return code;
  }
  // A worker that has places also has the field.
  if (work.is_too_large || (code == actors::ReasonCode::reply_too_large && work.place == 0)) {
    return actors::ReasonCode::reply_too_large;
  }
  return actors::ReasonCode::none;
}

actors::RunReport report_of_work(const control::Work& work, const RunTicket& ticket,
                                 actors::ReasonCode code) {
  using State = actors::RunReport::State;
  const bool is_too_large = code == actors::ReasonCode::reply_too_large;
  std::string why = work.reason;
  if (work.retry_after) {
    return {State::not_begun, actors::RetryAfter{*work.retry_after, why}.what()};
  }
  if (is_too_large && ticket.wants_reply) {
    return {State::too_large, std::move(why)};
  }
  if (code == actors::ReasonCode::no_function && ticket.is_expected) {
    return {State::not_begun, std::move(why)};
  }
  if (work.code && !is_too_large) {
    return {State::refused, std::move(why), {}, static_cast<base::Errc>(*work.code)};
  }
  if (!why.empty() && !is_too_large) {
    return {State::failed, actors::without_code(std::move(why))};
  }
  const bool has_reply = ticket.wants_reply && !work.reply.empty();
  return {State::replied, {}, has_reply ? work.reply : base::to_wire(std::optional<int>{})};
}

/// The worker hears of a stop now, or needs none any more. So the sender may hear of it too.
void confirm_stop(actors::RunBook& book, std::uint64_t number,
                  const std::shared_ptr<actors::detail::JobState>& state) {
  if (state && state->stop.stop_requested()) {
    book.cancel(number, state->keeps_place);
  }
}

}  // namespace

control::Job WorkerRuns::begin(std::uint64_t number, const actors::JobOffer& offer,
                               const actors::AnyRef& worker, std::uint32_t place,
                               base::Duration silence_max) {
  auto state = book_.begin(number, offer, {});
  if (!state) {
    return {};
  }
  Run& run = runs_[number] = {{offer.job.key.text, offer.job.type_id, offer.terms, offer.attempt,
                               offer.job.wants_reply, offer.job.is_expected},
                              std::move(state)};
  hear(run, worker, place, silence_max);
  run.began_at = run.heard_at;
  run.tells_age = place != 0;  // clients learnt both in the same release
  return {.number = number,
          .type = offer.job.type_id,
          .body = offer.job.body,
          .attempt = offer.attempt,
          .key = offer.terms.key,
          .ticket = base::to_wire(run.ticket),
          .timeout_ms = std::chrono::ceil<std::chrono::milliseconds>(offer.terms.timeout).count()};
}

/// The run began at an earlier holder of the name, or was lost.
WorkerRuns::Run WorkerRuns::adopt(const control::Work& work) {
  RunTicket ticket = base::from_wire<RunTicket>(work.ticket).value_or({});
  const actors::JobOffer offer{.job = {.key = {.text = ticket.sender}, .type_id = ticket.type_id},
                               .sender = {},
                               .terms = {.key = ticket.terms.key},
                               .attempt = ticket.attempt,
                               .receiver = work.name};
  book_.note(work.running, {}, owner_);
  return {.ticket = std::move(ticket),
          .state = book_.begin(work.running, offer, {}),
          .began_at = clock_.now()};
}

void WorkerRuns::hear(Run& run, const actors::AnyRef& worker, std::uint32_t place,
                      base::Duration silence_max) const {
  run.worker = worker;
  run.place = place;
  run.heard_at = clock_.now();
  run.silence_max = std::max(silence_max, base::Duration{});
}

void WorkerRuns::judge_time(std::uint64_t number, const Run& run, base::Duration age) {
  if (const base::Duration limit = run.ticket.terms.timeout;
      run.state && limit > base::Duration{} && age > limit) {
    book_.time_out(number, limit);
  }
}

control::Job WorkerRuns::note_sign(const actors::AnyRef& worker, const control::Work& work) {
  auto known = runs_.find(work.running);
  if (known == runs_.end()) {
    known = runs_.emplace(work.running, adopt(work)).first;
  }
  Run& run = known->second;
  hear(run, worker, work.place, work.silence_max);
  control::Job answer;
  if (!run.state) {
    // It may have been recalled, which is not known any more. Then only its time limit counts.
    const base::Duration limit = run.ticket.terms.timeout;
    answer.is_stop_requested = true;
    answer.keeps_place = limit == base::Duration{} || work.age <= limit;
    return answer;
  }
  run.state->total = work.progress_total;
  run.state->done = work.progress_done;
  run.tells_age = work.age > base::Duration{};
  if (run.tells_age) {
    run.began_at = run.heard_at - work.age;
  }
  judge_time(work.running, run, work.age);
  answer.is_stop_requested = run.state->stop.stop_requested();
  answer.keeps_place = run.state->keeps_place;
  confirm_stop(book_, work.running, run.state);
  return answer;
}

std::optional<std::uint32_t> WorkerRuns::end(const control::Work& work) {
  const auto run = runs_.extract(work.done);  // none if it is of an earlier holder of the name
  if (run) {
    judge_time(work.done, run.mapped(), work.age);  // it may have ended between two signs
    confirm_stop(book_, work.done, run.mapped().state);
  }
  const RunTicket ticket = run ? std::move(run.mapped().ticket) : RunTicket{};
  const actors::ReasonCode code = code_of(work, ticket);
  book_.note(work.done, report_of_work(work, ticket, code), owner_);
  const bool is_lacking = run && code == actors::ReasonCode::no_function && ticket.is_expected;
  return is_lacking ? std::optional{ticket.type_id} : std::nullopt;
}

void WorkerRuns::lose_place(const actors::AnyRef& worker, std::uint32_t place) {
  std::erase_if(runs_, [&](const auto& entry) {
    if (!worker || entry.second.worker != worker || entry.second.place != place) {
      return false;
    }
    // A worker with places tells the end of each job that it has got. So this one used no attempt.
    if (place != 0) {
      book_.note(entry.first, {actors::RunReport::State::not_begun, "it did not reach its worker"},
                 owner_);
    } else {
      book_.drop(entry.first);
    }
    return true;
  });
}

void WorkerRuns::lose(std::uint64_t number, const Run& run) {
  // If its worker comes back, a cancelled job must not go on as a run that nobody knows (G20).
  if (!run.state || run.state->stop.stop_requested()) {
    book_.keep_stopped(number, owner_);
  } else {
    book_.drop(number);
  }
}

void WorkerRuns::lose_all() {
  for (const auto& [number, run] : std::exchange(runs_, {})) {
    lose(number, run);
  }
}

bool WorkerRuns::lose_worker(const actors::AnyRef& worker) {
  const auto lost = std::erase_if(runs_, [&, now = clock_.now()](const auto& entry) {
    const Run& run = entry.second;
    const bool may_live = run.silence_max > base::Duration{} && now - run.heard_at > silence_of_cut;
    if (run.worker != worker || may_live) {
      return false;
    }
    lose(entry.first, run);
    return true;
  });
  return lost > 0;
}

void WorkerRuns::look(base::Duration deaf) {
  const base::TimePoint now = clock_.now();
  for (auto at = runs_.begin(); at != runs_.end();) {
    auto& [number, run] = *at;
    // The worker's signs or its result may have waited meanwhile. That fails no job.
    run.heard_at = std::min(run.heard_at + deaf, now);
    run.began_at = std::min(run.began_at + deaf, now);
    const base::Duration silence = now - run.heard_at;
    const bool may_be_silent = run.silence_max > base::Duration{};
    // Such a worker has said that it is silent while a handler runs. Any other silence may be a
    // slow link.
    if (!run.tells_age || (may_be_silent && silence > sign_interval_max)) {
      judge_time(number, run, now - run.began_at);
    }
    if (may_be_silent && silence > run.silence_max) {
      lose(number, run);
      at = runs_.erase(at);
    } else {
      ++at;
    }
  }
}

}  // namespace troupe::node
