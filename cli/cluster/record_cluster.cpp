#include "cli/cluster/record_cluster.hpp"

#include <poll.h>

#include <algorithm>
#include <chrono>

#include "base/wire/message.hpp"
#include "cli/payload/duration.hpp"

namespace troupe::cli {

namespace {

/// The node reports at the deadline how the request ended. Allow some time for that report to
/// arrive.
constexpr base::Duration grace = std::chrono::milliseconds{500};
/// Of the bodies that leave together.
constexpr std::size_t exchange_bytes_max = std::size_t{4} << 20U;

struct FailureBody {
  std::uint8_t kind = 0;
  std::uint8_t outcome = 0;
  std::string reason;
  base::Errc code = base::Errc::refused;
  TROUPE_MESSAGE(FailureBody, kind, outcome, reason, code)
};
struct ReceiptBody {
  std::uint8_t outcome = 0;
  TROUPE_MESSAGE(ReceiptBody, outcome)
};

Failure unreadable(const std::string& what) {
  return {FailureKind::may_have_run, base::Outcome::undecodable,
          "the answer cannot be read: " + what};
}

Answer answer_of(base::Record record) {
  if (record.kind == base::RecordKind::reply) {
    std::uint32_t shape = 0;
    return record.take(shape) ? Answer{base::Bytes{record.content.begin(), record.content.end()}}
                              : unreadable("it is too short");
  }
  if (record.kind == base::RecordKind::receipt) {
    const auto receipt = base::from_wire<ReceiptBody>(record.content);
    return receipt.ok() ? Answer{static_cast<base::Outcome>(receipt->outcome)}
                        : Answer{unreadable(receipt.error().context)};
  }
  const auto failure = base::from_wire<FailureBody>(record.content);
  if (!failure.ok()) {
    return unreadable(failure.error().context);
  }
  const auto kind = static_cast<FailureKind>(failure->kind);
  if (kind != FailureKind::not_run && kind != FailureKind::may_have_run &&
      kind != FailureKind::refusal) {
    return unreadable("failure of kind " + std::to_string(failure->kind));
  }
  return Failure{kind, static_cast<base::Outcome>(failure->outcome), failure->reason,
                 failure->code};
}

/// Takes the number of the request from the record.
bool is_answer(base::Record& record, std::uint64_t& number) {
  return (record.kind == base::RecordKind::reply || record.kind == base::RecordKind::receipt ||
          record.kind == base::RecordKind::failure) &&
         record.take(number);
}

/// Whether another node may give a better answer.
bool is_for_another_node(const Request& request, const Answer& answer) {
  const auto* failure = std::get_if<Failure>(&answer);
  if (failure == nullptr || !request.target.starts_with("system/")) {
    return false;
  }
  if (failure->kind == FailureKind::refusal) {
    return failure->code == base::Errc::unavailable;
  }
  // Each node has a control service from its start until it leaves.
  return failure->kind == FailureKind::not_run &&
         (failure->outcome == base::Outcome::stopped ||
          failure->outcome == base::Outcome::no_such_actor);
}

}  // namespace

base::Result<void> RecordCluster::ensure_open(base::Duration timeout) {
  if (channel_) {
    return {};
  }
  auto opened = open_(timeout);
  if (!opened.ok()) {
    return opened.error();
  }
  channel_ = std::move(*opened);
  return {};
}

base::Result<Answer> RecordCluster::request(const Request& request) {
  auto answer = request_once(request);
  for (std::size_t tried = 1;
       tried < servers_ && answer.ok() && is_for_another_node(request, *answer); ++tried) {
    channel_.reset();
    auto next = request_once(request);
    if (!next.ok()) {
      break;  // no other node can be reached, so the first answer is the best one
    }
    answer = std::move(next);
  }
  return answer;
}

base::Result<Answer> RecordCluster::request_once(const Request& request) {
  auto answers = exchange({&request, 1});
  return answers.ok() ? base::Result<Answer>{std::move(answers->front())} : answers.error();
}

base::Result<std::vector<Answer>> RecordCluster::request_all(std::span<const Request> requests) {
  std::size_t bytes = 0;
  for (const Request& request : requests) {
    bytes += request.body.size();
  }
  return requests.size() < 2 || bytes > exchange_bytes_max ? Cluster::request_all(requests)
                                                           : exchange(requests);
}

base::Result<std::vector<Answer>> RecordCluster::exchange(std::span<const Request> requests) {
  for (const Request& request : requests) {
    if (request.target.empty() || request.target.size() > base::record_name_bytes_max) {
      return base::Error{base::Errc::invalid_argument, "a name has 1 to 255 letters"};
    }
  }
  const base::TimePoint start = clock_.now();
  const bool was_open = channel_ != nullptr;
  const auto open = ensure_open(requests.back().timeout);
  if (!open.ok()) {
    return open.error();
  }
  const base::TimePoint now = clock_.now();
  base::Duration left{};
  base::Bytes records;
  for (const Request& request : requests) {
    const base::TimePoint deadline =
        std::max(start + request.timeout, now + std::chrono::milliseconds{1});
    left = std::max(left, deadline - now);
    base::append_record(records, base::RecordKind::to_name, base::as_bytes(request.target),
                        base::ToName{.type = request.type});
    if (request.trace) {
      base::append_record(records, base::RecordKind::trace, {}, request.trace);
    }
    base::append_record(records,
                        request.wants_receipt ? base::RecordKind::offer : base::RecordKind::request,
                        request.body, base::Request{++last_request_, base::to_wire_time(deadline)});
  }
  auto sent = channel_->send(records);
  if (!sent.ok() && sent.error().code == base::Errc::unavailable && was_open) {
    // The connection broke after the last request. This request was not sent yet.
    channel_.reset();
    const auto again = ensure_open(left);
    if (!again.ok()) {
      return again.error();
    }
    sent = channel_->send(records);
  }
  if (!sent.ok()) {
    channel_.reset();
    return sent.error();
  }
  return wait_for_answers(requests.size(), left);
}

std::vector<Answer> RecordCluster::wait_for_answers(std::size_t count, base::Duration timeout) {
  const base::TimePoint deadline = clock_.now() + timeout + grace;
  const std::uint64_t first = last_request_ + 1 - count;
  std::vector<std::optional<Answer>> arrived(count);
  std::optional<Failure> others;
  for (std::size_t missing = count; missing > 0 && !others;) {
    const auto bytes = channel_->receive(deadline);
    base::Record record;
    std::uint64_t number = 0;
    if (!bytes.ok() && bytes.error().code == base::Errc::timed_out) {
      others = Failure{FailureKind::may_have_run, base::Outcome::expired,
                       "no answer came in " + duration_text(timeout)};
    } else if (!bytes.ok()) {
      channel_.reset();
      others = Failure{FailureKind::may_have_run, base::Outcome::node_lost,
                       "the connection broke: " + bytes.error().context};
    } else if (!base::RecordReader{*bytes}.next(record)) {
      others = unreadable("it is no record");
    } else if (is_answer(record, number) && number - first < count && !arrived[number - first]) {
      arrived[number - first] = answer_of(record);
      --missing;
    }
  }
  std::vector<Answer> answers;
  for (std::optional<Answer>& answer : arrived) {
    answers.push_back(answer ? std::move(*answer) : Answer{*others});
  }
  return answers;
}

void RecordCluster::pause(base::Duration duration) {
  const base::TimePoint until = clock_.now() + duration;
  while (channel_) {
    const auto late = channel_->receive(until);
    if (!late.ok()) {
      if (late.error().code == base::Errc::timed_out) {
        return;
      }
      channel_.reset();
    }
  }
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - clock_.now());
  if (left.count() > 0) {
    poll(nullptr, 0, static_cast<int>(left.count()));
  }
}

}  // namespace troupe::cli
