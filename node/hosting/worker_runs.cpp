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
  return {.number = number,
          .type = offer.job.type_id,
          .body = offer.job.body,
          .attempt = offer.attempt,
          .key = offer.terms.key,
          .ticket = base::to_wire(run.ticket)};
}

/// The run began at an earlier holder of the name, or was lost. Its time limit is left out of the
/// book, which would count it from now.
WorkerRuns::Run WorkerRuns::adopt(const control::Work& work) {
  RunTicket ticket = base::from_wire<RunTicket>(work.ticket).value_or({});
  const actors::JobOffer offer{.job = {.key = {.text = ticket.sender}, .type_id = ticket.type_id},
                               .sender = {},
                               .terms = {.key = ticket.terms.key},
                               .attempt = ticket.attempt,
                               .receiver = work.name};
  book_.note(work.running, {}, owner_);
  return {std::move(ticket), book_.begin(work.running, offer, {})};
}

void WorkerRuns::hear(Run& run, const actors::AnyRef& worker, std::uint32_t place,
                      base::Duration silence_max) const {
  run.worker = worker;
  run.place = place;
  run.heard_at = clock_.now();
  run.silence_max = std::max(silence_max, base::Duration{});
}

bool WorkerRuns::note_sign(const actors::AnyRef& worker, const control::Work& work) {
  auto known = runs_.find(work.running);
  if (known == runs_.end()) {
    known = runs_.emplace(work.running, adopt(work)).first;
  }
  Run& run = known->second;
  hear(run, worker, work.place, work.silence_max);
  if (!run.state) {
    return true;
  }
  run.state->total = work.progress_total;
  run.state->done = work.progress_done;
  if (const base::Duration limit = run.ticket.terms.timeout;
      limit > base::Duration{} && work.age > limit && run.state->stop.request_stop()) {
    book_.note(work.running, {actors::RunReport::State::timed_out, actors::timed_out_text(limit)},
               owner_);
  }
  return run.state->stop.stop_requested();
}

std::optional<std::uint32_t> WorkerRuns::end(const control::Work& work) {
  const auto run = runs_.extract(work.done);  // none if it is of an earlier holder of the name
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

void WorkerRuns::lose_worker(const actors::AnyRef& worker) {
  std::erase_if(runs_, [&, now = clock_.now()](const auto& entry) {
    const Run& run = entry.second;
    const bool may_live = run.silence_max > base::Duration{} && now - run.heard_at > silence_of_cut;
    if (run.worker != worker || may_live) {
      return false;
    }
    book_.drop(entry.first);
    return true;
  });
}

void WorkerRuns::lose_silent() {
  std::erase_if(runs_, [&, now = clock_.now()](const auto& entry) {
    const Run& run = entry.second;
    if (run.silence_max == base::Duration{} || now - run.heard_at <= run.silence_max) {
      return false;
    }
    book_.drop(entry.first);
    return true;
  });
}

bool WorkerRuns::has_silence_max() const {
  return std::ranges::any_of(
      runs_, [](const auto& entry) { return entry.second.silence_max > base::Duration{}; });
}

}  // namespace troupe::node
