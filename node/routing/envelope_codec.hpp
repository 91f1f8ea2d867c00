#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "actors/message/envelope.hpp"
#include "actors/message/message_sink.hpp"
#include "base/bytes.hpp"
#include "base/clock.hpp"
#include "base/wire/message.hpp"
#include "base/wire/record.hpp"
#include "transport/transport.hpp"

namespace troupe::node {

/// The body of a terminated record; `reason` is an actors::ExitReason.
struct TerminatedBody {
  std::uint8_t reason = 0;
  std::string text;
  std::string restarting_parent{};
  TROUPE_MESSAGE(TerminatedBody, reason, text, restarting_parent)
};

/// The receiver of the messages in a frame, as the last `to` or `to_name` has said. Valid as long
/// as the frame.
struct Recipient {
  base::To to;
  std::string_view name;  ///< empty if the receiver has a number
  bool is_known = false;
  base::TraceContext trace{};  ///< of the next message

  /// Reads `to` and `to_name`. Returns false if the record is malformed.
  [[nodiscard]] bool read(base::Record record);
};

/// Options for the other side.
struct EncodeOptions {
  /// The number of the request for the reply, or 0 if no reply is wanted.
  std::uint64_t request = 0;
  /// Writes the body as a map, because the other side has another version of the type.
  bool by_name = false;
  const actors::RefResolver* resolver = nullptr;  ///< of the references in the message
};

/// A message for its target, with its encoded body.
[[nodiscard]] transport::Outgoing outgoing(const actors::MessageBlock& message,
                                           const EncodeOptions& options, base::ByteView body);
/// Appends a reply, failure or receipt as a record.
void encode_answer(const actors::MessageBlock& answer, base::Bytes& out);

/// A message, request or offer as an envelope. Its body stays encoded, and the caller sets where
/// the reply goes. `number` is that of the request, or 0. Nothing if the record is malformed.
[[nodiscard]] std::optional<actors::Envelope> decode_message(const Recipient& recipient,
                                                             base::Record record,
                                                             base::Duration clock_offset,
                                                             std::uint64_t& number);
/// A message that did not arrive.
struct Undelivered {
  actors::Envelope message;
  std::uint64_t request = 0;  ///< or 0
  std::string_view name;      ///< of the receiver, if the message can be sent again
};
/// Calls `take` for each message in the records of a frame. For a large one in parts, that is once,
/// with an empty message.
void for_each_undelivered(base::ByteView records, const std::function<void(Undelivered)>& take);
/// A reply, failure or receipt as an envelope for the request. Nothing if the record is malformed.
[[nodiscard]] std::optional<actors::Envelope> decode_answer(base::Record record);

}  // namespace troupe::node
