#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.hpp"
#include "base/json/json_payload.hpp"
#include "base/json/value.hpp"
#include "base/wire/schema.hpp"
#include "gateway/api/problem.hpp"
#include "protocol/control_protocol.hpp"

namespace troupe::node::gateway {

/// A request's JSON as a message.
struct MessageBody {
  base::Bytes bytes{};
  bool may_repeat = false;  ///< it is idempotent, or has its `once` field
  bool has_reply = true;
  bool is_stream = false;
};

struct MessageText {
  std::string_view message;
  std::string_view json;  ///< empty: no fields
  std::optional<std::string_view> idempotency_key{};
  bool is_published = false;  ///< so it may have readers without the schema
};

/// The views end with the answer to the request.
[[nodiscard]] MessageText message_text(const HttpExchange& http, std::string_view message);
/// The header Idempotency-Key may have quotes.
[[nodiscard]] std::string_view unquoted_key(std::string_view key);
[[nodiscard]] Checked<void> check_idempotency_key(std::string_view key);
[[nodiscard]] Checked<base::json::Value> parse_body(std::string_view text);
/// The body of one of the gateway's own routes. An unknown field is an error.
template <class Fields>
[[nodiscard]] Checked<Fields> read_body_fields(const base::json::Value& payload) {
  static const base::json::Structs structs = [] {
    base::json::Structs all;
    (void)base::schema_of<Fields>(all);
    return all;
  }();
  const auto encoded = base::json::encode_compact(structs, Fields::troupe_message_name(), payload);
  auto fields = encoded.ok() ? base::from_wire<Fields>(encoded->bytes) : encoded.error();
  if (!fields.ok()) {
    return bad_request(fields.error().context);
  }
  return std::move(*fields);
}

/// Null for a kind without messages. It takes any, as the names of workers in other languages do.
[[nodiscard]] Checked<const control::MessageRow*> find_message(const control::KindRow& kind,
                                                               std::string_view message);
[[nodiscard]] bool may_be_job(const control::KindRow& kind, const control::MessageRow& message);
/// For a message that find_message() has accepted.
[[nodiscard]] Checked<base::CompactValue> encode_fields(const control::KindRow& kind,
                                                        std::string_view message,
                                                        const base::json::Value& fields);
[[nodiscard]] Checked<MessageBody> encode_message(const control::KindRow& kind,
                                                  const MessageText& text);

/// A reply as one line. With `has_states`, the stored fields in it are JSON as well, not base64.
[[nodiscard]] Checked<std::string> reply_json(base::ByteView reply, bool has_states = false);

}  // namespace troupe::node::gateway
