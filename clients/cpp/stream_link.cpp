#include "clients/cpp/stream_link.hpp"

#include <chrono>

#include "clients/cpp/client_error.hpp"
#include "clients/cpp/connection.hpp"
#include "protocol/control_protocol.hpp"
#include "protocol/stream_protocol.hpp"

namespace troupe::clients {

StreamLink::~StreamLink() {
  if (!is_over_) {
    (void)start_read(true);
  }
}

SharedCall StreamLink::start_read(bool closes) const {
  const node::control::ReadStream read{reader_ == 0 ? stream_ : base::Bytes{}, reader_, closes};
  Request request =
      request_of(node::control::actor_name, read, std::chrono::seconds{30}, Repeat::never);
  request.connection = reader_connection_;  // on another node, the number is another actor's
  request.stop = closes ? std::stop_token{} : stop_;
  return connection_->start(std::move(request));
}

void StreamLink::take(const Answer& answer) {
  auto reply = answer.error ? *answer.error : read_value<node::control::StreamItems>(answer.body);
  if (!reply.ok()) {
    is_over_ = true;
    error_ = reply.error();
    // The stream's handler has begun, whatever became of this request (G7).
    if (error_->kind == actors::AskError::Kind::not_run) {
      error_->kind = actors::AskError::Kind::may_have_run;
    }
    return;
  }
  reader_ = reply->reader;
  reader_connection_ = answer.connection;
  items_ = std::move(reply->items);
  taken_ = 0;
  is_over_ = reply->is_over;
}

base::Result<std::optional<base::Bytes>, actors::AskError> StreamLink::next(
    base::Duration timeout) {
  const base::TimePoint until = base::later(connection_->clock().now(), timeout);
  while (taken_ == items_.size() && !is_over_) {
    if (!call_) {
      call_ = start_read(false);
    }
    if (!connection_->wait(*call_, until)) {
      return actors::AskError{actors::AskError::Kind::may_have_run, base::Outcome::expired,
                              "no item came in time"};
    }
    take(std::exchange(call_, nullptr)->answer);
  }
  if (taken_ < items_.size()) {
    return std::optional{std::move(items_[taken_++])};
  }
  if (error_) {
    return *error_;
  }
  return std::optional<base::Bytes>{};
}

}  // namespace troupe::clients
