#pragma once

#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "clients/cpp/call.hpp"
#include "clients/cpp/client_error.hpp"
#include "clients/cpp/client_options.hpp"
#include "protocol/control_protocol.hpp"

namespace troupe::clients {

/// A request to a service of the cluster that is repeated through breaks and restarts, for the
/// session's patience. A cluster that has never answered gets only the session's timeout, because
/// its address may be wrong. With Session::on_attempt, so does one that rejects this client, and
/// one that lacks the service gets no second attempt.
///
/// Not thread-safe.
class PatientAsk {
 public:
  /// Sends the request. `failure` begins the text of an error: "the batch 'a' cannot be read".
  /// `is_served`: the receiver has answered before, so the cluster has a store for it.
  PatientAsk(Session session, Request request, std::string failure, bool is_served = true);

  /// Blocks. Returns the reply, or nothing at `until`. Throws ClientError for a final error, at the
  /// end of the patience, and after a stop.
  template <class Reply>
  [[nodiscard]] std::optional<Reply> wait(base::TimePoint until, const std::stop_token& stop = {}) {
    const std::optional<base::Bytes> body = wait_for_body(until, stop);
    if (!body) {
      return std::nullopt;
    }
    auto reply = read_value<Reply>(*body);
    if (!reply.ok()) {
      throw ClientError{failure_, reply.error()};
    }
    return std::move(*reply);
  }
  template <class Reply>
  [[nodiscard]] Reply get() {
    for (;;) {
      if (std::optional<Reply> reply = wait<Reply>(base::time_never)) {
        return std::move(*reply);
      }
    }
  }

 private:
  std::optional<base::Bytes> wait_for_body(base::TimePoint until, const std::stop_token& stop);
  void attempt(base::Duration delay);
  [[nodiscard]] base::Duration patience_after(const actors::AskError& error, bool was_sent) const;
  [[nodiscard]] bool gives_up(const actors::AskError& error, bool was_sent,
                              const std::stop_token& stop);

  Session session_;
  Request request_;
  std::string failure_;
  bool is_served_;
  base::TimePoint since_;
  std::optional<base::TimePoint> doubted_since_;
  bool has_warned_ = false;
  SharedCall call_;
};

/// Asks the control service with a PatientAsk, and blocks.
template <class M>
[[nodiscard]] typename M::Reply ask_control(const Session& session, const M& message,
                                            std::string failure, Repeat repeat = Repeat::always) {
  return PatientAsk{session, request_of(node::control::actor_name, message, {}, repeat),
                    std::move(failure)}
      .template get<typename M::Reply>();
}

}  // namespace troupe::clients
