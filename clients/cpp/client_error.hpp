#pragma once

#include <stdexcept>
#include <string>
#include <utility>

#include "actors/request/ask_error.hpp"

namespace troupe {

/// Thrown by a Client where there is no result to hold the error. what() says what has failed, and
/// why.
class ClientError : public std::runtime_error {
 public:
  ClientError(const std::string& what, actors::AskError cause)
      : std::runtime_error(
            what + ": " +
            (cause.reason.empty() ? std::string{base::to_string(cause.outcome)} : cause.reason)),
        cause_(std::move(cause)) {}
  /// For what the client itself refuses.
  ClientError(const std::string& what, base::Errc code, std::string why)
      : ClientError(what, {actors::AskError::Kind::refusal, base::Outcome::accepted, std::move(why),
                           code}) {}

  /// Its `code` is for programs, such as not_found for a batch that has expired.
  [[nodiscard]] const actors::AskError& cause() const { return cause_; }

 private:
  actors::AskError cause_;
};

namespace clients {

/// Reads a reply, an item of a stream, or the result of a job.
template <class T>
[[nodiscard]] base::Result<T, actors::AskError> read_value(base::ByteView body) {
  auto value = base::from_any_version<T>(body);
  if (value.ok()) {
    return std::move(*value);
  }
  const std::string& why = value.error().context;
  const bool has_reference = why.find("no reference outside of a node") != std::string::npos;
  return actors::AskError{
      actors::AskError::Kind::may_have_run, base::Outcome::undecodable,
      "the reply cannot be read: " + why +
          (has_reference ? "; a client cannot use an ActorRef, so reply with the actor's name"
                         : "")};
}

}  // namespace clients
}  // namespace troupe
