#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "actors/request/ask_error.hpp"
#include "base/clock.hpp"

namespace troupe::actors {

/// The reasons that steer stored work. Released nodes and clients send each as a fixed sentence, so
/// the sentences are part of the protocol, and only this file knows them.
enum class ReasonCode : std::uint8_t {
  none,             ///< a text for people
  retry_after,      ///< the handler has thrown RetryAfter
  recalled,         ///< the receiver refuses a delivery that its sender has taken back
  attempts_used,    ///< the receiver refuses a delivery that has begun often enough
  crew_stays_busy,  ///< a job that was permitted early has found no free worker
  worker_left,      ///< a stopped handler goes on, and has lost its worker slot
  no_function,      ///< a worker that is no actor lacks the message
  answer_to_come,   ///< a StoredReplyTo will answer the request
  reply_dropped,    ///< the receiver has handled a delivery, and has erased its StoredReplyTo
};

/// A reason as a program reads it. A failure is decoded once, where it arrives.
struct CodedReason {
  ReasonCode code = ReasonCode::none;
  base::Duration delay{};      ///< of retry_after
  std::uint32_t attempts = 0;  ///< of attempts_used

  [[nodiscard]] static CodedReason in(std::string_view text);
  /// `none` if the runtime never sends that sentence with such an error.
  [[nodiscard]] static CodedReason of(const AskError& error);

  [[nodiscard]] std::string text() const;
  bool operator==(const CodedReason&) const = default;
};

[[nodiscard]] inline std::string text_of(ReasonCode code) {
  return CodedReason{code}.text();
}

/// For a text that a handler has chosen or passed on: the same text, unless a node would read it as
/// a code. Then it gets a prefix.
[[nodiscard]] std::string without_code(std::string text);

/// The answer of a handler that has thrown a RetryAfter with this text.
[[nodiscard]] AskError thrown_retry_after(std::string text);
/// Whether the error is such an answer, and no handler has passed it on.
[[nodiscard]] bool is_thrown_retry_after(const AskError& error);

}  // namespace troupe::actors
