#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "base/clock.hpp"
#include "cli/cluster/cluster.hpp"
#include "cli/commands/control.hpp"

namespace troupe::cli {
/// What a test lets the cluster answer: the body of a reply, the outcome of a send, or a failure.
using Answer = std::variant<base::Bytes, base::Outcome, Failure>;
}  // namespace troupe::cli

namespace troupe::cli::testing {

/// A cluster without nodes. Its control service answers from these fields. It has the kinds
/// counter, users and matrix, and the names hits (counter) and people (users).
class FakeCluster final : public Cluster {
 public:
  FakeCluster();

  clients::Answer request(const Request& request) override;
  std::vector<clients::Answer> request_all(std::span<const Request> requests) override;
  std::shared_ptr<clients::Connection> connection() override;
  void pause(base::Duration duration) override;

  control::StatusReply status;
  control::HealthReply health{.live = true, .ready = true};
  control::TypesReply types;
  control::LedgerReply ledger;
  control::DrainReply drained;
  std::vector<control::MoveRow> moves;
  int rebalances = 0;  ///< that were no dry runs
  std::vector<control::NameRow> names;
  std::vector<control::TreeRow> tree;
  control::WhyReply why;  ///< but for `where`
  bool holder_is_silent = false;

  /// Answers messages to other actors. Default: an empty body.
  std::function<base::Result<Answer>(const Request&)> on_message;
  /// Answers the control messages that have no field here.
  std::function<Answer(const Request&)> on_control;
  /// The next requests fail with these before anything is sent.
  std::deque<base::Error> connection_errors;
  /// Called by pause(), after the clock has moved.
  std::function<void()> on_pause;

  std::vector<Request> messages;  ///< to other actors than the control service
  std::size_t requests_at_once_max = 0;
  bool has_been_reached = false;
  std::vector<control::Spawn> spawned;
  std::vector<base::Duration> drain_timeouts;
  base::ManualClock clock;

 private:
  base::Result<Answer> answer(const Request& request);
  base::Result<Answer> answer_control(const Request& request);
};

/// A reply as a node encodes it for a client: by name.
template <class T>
[[nodiscard]] Answer reply_with(const T& value) {
  return base::to_wire_by_name(value);
}

/// As the control service refuses.
[[nodiscard]] inline Answer refusal(base::Errc code, const std::string& text) {
  return Failure{FailureKind::refusal, base::Outcome::refused, base::Error{code, text}.text(),
                 code};
}

}  // namespace troupe::cli::testing
