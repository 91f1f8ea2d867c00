#pragma once

#include <cstdint>
#include <stdexcept>
#include <string>

#include "base/errors.hpp"
#include "base/outcome.hpp"
#include "base/wire/message.hpp"

namespace troupe::actors {

/// Why an ask has no reply.
struct AskError {
  enum class Kind : std::uint8_t {
    not_run = 1,       ///< the receiver did not handle it; it is safe to ask again
    may_have_run = 2,  ///< it may have been handled; ask again only if it is idempotent
    refusal = 3,       ///< the receiver refused; `reason` says why
  };
  Kind kind = Kind::may_have_run;
  base::Outcome outcome = base::Outcome::expired;
  std::string reason;
  base::Errc code = base::Errc::refused;  ///< of a refusal, for programs
  TROUPE_MESSAGE(AskError, kind, outcome, reason, code)

  /// The receiver's own code has failed: a handler, its constructor or on_start().
  [[nodiscard]] static AskError of_exception(Kind kind, std::string reason) {
    return {kind, base::Outcome::stopped, std::move(reason), base::Errc::internal};
  }
  /// An exception is an answer: Troupe does not repeat the ask.
  [[nodiscard]] bool is_exception() const {
    return kind != Kind::refusal && code == base::Errc::internal;
  }

  /// What the asker gets if a handler answers with this error, which may be that of another request.
  /// The handler has begun, so it is never not_run. Nor is it the loss of the receiver, after which
  /// Troupe would repeat the request.
  [[nodiscard]] AskError passed_on() const;

  /// For example "may_have_run (expired): no reply within the deadline". For a refusal, only its
  /// reason.
  [[nodiscard]] std::string text() const;
};

/// The result of a send whose sender waits for room.
struct Receipt {
  base::Outcome outcome = base::Outcome::accepted;
  TROUPE_MESSAGE(Receipt, outcome)
};

/// Thrown by a handler that refuses a request. The asker gets the text and the code, and the actor
/// continues.
class Refusal : public std::runtime_error {
 public:
  explicit Refusal(const std::string& reason, base::Errc code = base::Errc::refused)
      : std::runtime_error(reason), code_(code) {}
  /// The error that the asker gets.
  [[nodiscard]] AskError error() const {
    return {AskError::Kind::refusal, base::Outcome::accepted, what(), code_};
  }

 private:
  base::Errc code_;
};

}  // namespace troupe::actors
