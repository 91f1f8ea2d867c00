#include "clients/cpp/patient_ask.hpp"

#include <algorithm>
#include <chrono>

#include "base/log.hpp"
#include "clients/cpp/connection.hpp"
#include "protocol/batch_protocol.hpp"
#include "protocol/repetition.hpp"

namespace troupe::clients {

namespace {

constexpr base::Duration attempt_pause = std::chrono::milliseconds{200};
/// Enough to store a large part of a batch, and for the longest wait of a subscription.
constexpr base::Duration attempt_time = std::chrono::seconds{20};

}  // namespace

PatientAsk::PatientAsk(Session session, Request request, std::string failure, bool is_served)
    : session_(std::move(session)),
      request_(std::move(request)),
      failure_(std::move(failure)),
      is_served_(is_served),
      since_(session_.connection->clock().now()) {
  attempt({});
}

void PatientAsk::attempt(base::Duration delay) {
  Connection& connection = *session_.connection;
  const base::Duration left = session_.patience - (connection.clock().now() - since_);
  Request request = request_;
  request.delay = delay;
  session_.mark(request);
  request.timeout = connection.has_been_connected()
                        ? std::max(std::min(attempt_time, left), session_.timeout)
                        : session_.timeout;
  call_ = connection.start(std::move(request));
}

/// How long a request that fails in this way is repeated.
base::Duration PatientAsk::patience_after(const actors::AskError& error, bool was_sent) const {
  if (session_.connection->is_closed() || !session_.connection->has_been_connected()) {
    return {};
  }
  const base::Duration brief = std::min(session_.timeout, session_.patience);
  switch (node::repetition_after({.error = error,
                                  .may_run_twice = request_.repeat == Repeat::always,
                                  .was_sent = was_sent,
                                  .is_served = is_served_})) {
    case node::Repetition::never: return {};
    case node::Repetition::at_another_node:  // each attempt asks all servers
      return session_.on_attempt ? base::Duration{} : brief;
    case node::Repetition::briefly: return brief;
    case node::Repetition::patiently: break;
  }
  // A script whose key was revoked must end, with the exit code that says so.
  const bool is_rejected = !was_sent && error.code != base::Errc::unavailable &&
                           error.code != base::Errc::timed_out && error.code != base::Errc::closed;
  return session_.on_attempt && is_rejected ? brief : session_.patience;
}

bool PatientAsk::gives_up(const actors::AskError& error, bool was_sent,
                          const std::stop_token& stop) {
  const base::TimePoint now = session_.connection->clock().now();
  const base::Duration patience = patience_after(error, was_sent);
  // A short patience counts from its own first error, which may follow a long break.
  doubted_since_ =
      patience < session_.patience ? std::optional{doubted_since_.value_or(now)} : std::nullopt;
  return stop.stop_requested() || session_.stop.stop_requested() ||
         now - doubted_since_.value_or(since_) >= patience;
}

std::optional<base::Bytes> PatientAsk::wait_for_body(base::TimePoint until,
                                                     const std::stop_token& stop) {
  Connection& connection = *session_.connection;
  while (connection.wait(*call_, until, stop)) {
    Answer& answer = call_->answer;
    const bool is_repeated = answer.error && !gives_up(*answer.error, !answer.unsent, stop);
    if (session_.on_attempt) {
      session_.on_attempt(answer, is_repeated);
    }
    if (!answer.error) {
      return std::move(answer.body);
    }
    actors::AskError error = *answer.error;
    if (!is_repeated) {
      if (error.outcome == base::Outcome::no_such_actor && !is_served_) {
        error.code = base::Errc::version_mismatch;
        const bool is_schedule = request_.target.starts_with(node::control::schedule_prefix);
        error.reason = std::string{"no node keeps "} + (is_schedule ? "schedules" : "batches") +
                       ": the nodes were started without --store";
      }
      throw ClientError{failure_, std::move(error)};
    }
    if (!session_.on_attempt && connection.clock().now() - since_ >= session_.timeout &&
        !std::exchange(has_warned_, true)) {
      base::log(base::LogLevel::warn, "client", "{}; trying on",
                ClientError{failure_, error}.what());
    }
    attempt(attempt_pause);
  }
  return std::nullopt;
}

}  // namespace troupe::clients
