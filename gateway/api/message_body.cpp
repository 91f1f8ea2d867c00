#include "gateway/api/message_body.hpp"

#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "actors/state/delivery.hpp"
#include "base/json/base64.hpp"
#include "base/json/json.hpp"
#include "base/json/json_payload.hpp"
#include "base/text/suggest.hpp"

namespace troupe::node::gateway {

namespace json = base::json;
using json::Value;

namespace {

constexpr std::size_t idempotency_key_bytes_max = 255;

Problem unknown_message(const control::KindRow& kind, std::string_view message) {
  std::vector<std::string> names(kind.messages.size());
  std::ranges::transform(kind.messages, names.begin(), &control::MessageRow::name);
  const std::string hint = base::did_you_mean(message, names);
  return {404, "not_found",
          fmt::format("{} does not understand '{}'; it takes {}{}", kind.kind, message,
                      fmt::join(names, ", "), hint.empty() ? "" : "; " + hint)};
}

void sort_fields(Value& value) {
  if (auto* fields = std::get_if<Value::Object>(&value.data)) {
    std::ranges::stable_sort(*fields, {}, &Value::Field::name);
    for (Value::Field& field : *fields) {
      sort_fields(field.value);
    }
  } else if (auto* elements = std::get_if<Value::List>(&value.data)) {
    std::ranges::for_each(*elements, sort_fields);
  }
}

/// The message with a hash of its other fields in front, by which the receiver notices a key that
/// comes with another body. Blanks and the order of fields do not count.
base::Bytes with_body_hash(const base::Bytes& message, Value payload, std::string_view once) {
  std::erase_if(std::get<Value::Object>(payload.data),
                [once](const Value::Field& field) { return field.name == once; });
  sort_fields(payload);
  base::WireReader in{message};
  std::uint32_t count = 0;
  (void)in.enter_map(count);
  base::WireWriter out;
  out.map(count + 1);
  out.text(actors::body_hash_field);
  out.unsigned_integer(base::fnv1a(json::to_json(payload)) | 1U);  // 0 would be none
  out.raw(base::ByteView{message}.last(in.remaining_bytes()));
  return out.take();
}

/// Sets the field `once`. Returns why the key would be a false promise, or nothing.
std::string fill_once(Value& payload, std::string_view key, const control::MessageRow& message,
                      const json::Structs& structs) {
  key = unquoted_key(key);
  if (message.once.empty()) {
    return message.is_idempotent
               ? ""
               : message.name + " has no `once` field and is not idempotent, so it could run twice";
  }
  const Value text{std::string{key}};
  const Value id = json::has_text_id(structs, message.name, message.once)
                       ? text
                       : json::parse_integer(key).value_or(0);
  if (id == Value{0}) {
    return "the field '" + message.once + "' takes an integer other than 0";
  }
  if (json::has_request_id(payload, message.once, structs, message.name)) {
    const Value& given = *payload.find(message.once);
    return given == id || given == text ? "" : "it differs from the field '" + message.once + "'";
  }
  auto& fields = std::get<Value::Object>(payload.data);
  std::erase_if(fields, [&](const Value::Field& field) { return field.name == message.once; });
  fields.push_back({message.once, id});
  return {};
}

/// For a control::StateReply, StatesReply or StateRow.
void unfold_states(Value& reply) {
  for (Value::Field& field : std::get<Value::Object>(reply.data)) {
    if (field.name == "states") {
      std::ranges::for_each(std::get<Value::List>(field.value.data), unfold_states);
    } else if (field.name == "fields") {
      const base::Bytes bytes = json::from_base64(*field.value.text()).value_or(base::Bytes{});
      field.value = bytes.empty() ? Value{} : json::decode_value(bytes).value_or(field.value);
    }
  }
}

}  // namespace

MessageText message_text(const HttpExchange& http, std::string_view message) {
  constexpr std::string_view key = "Idempotency-Key";
  return {message, http.body(),
          http.has_header(key) ? std::optional{http.header(key)} : std::nullopt};
}

std::string_view unquoted_key(std::string_view key) {
  const bool has_quotes = key.size() >= 2 && key.front() == '"' && key.back() == '"';
  return has_quotes ? key.substr(1, key.size() - 2) : key;
}

Checked<void> check_idempotency_key(std::string_view key) {
  if (key = unquoted_key(key); key.empty() || key.size() > idempotency_key_bytes_max) {
    return bad_request(
        fmt::format("Idempotency-Key: it has 1 to {} bytes", idempotency_key_bytes_max));
  }
  return {};
}

Checked<Value> parse_body(std::string_view text) {
  auto payload = json::parse_json(text.empty() ? "{}" : text);
  if (!payload.ok()) {
    const base::Error& error = payload.error();
    return Problem{
        400, base::to_string(error.code),
        (error.code == base::Errc::malformed ? "the body is not JSON: " : "") + error.context};
  }
  return std::move(*payload);
}

Checked<const control::MessageRow*> find_message(const control::KindRow& kind,
                                                 std::string_view message) {
  const auto found = std::ranges::find(kind.messages, message, &control::MessageRow::name);
  if (found == kind.messages.end() && !kind.messages.empty()) {
    return unknown_message(kind, message);
  }
  return found == kind.messages.end() ? nullptr : &*found;
}

bool may_be_job(const control::KindRow& kind, const control::MessageRow& message) {
  return message.is_idempotent && !json::is_stream(kind.structs, message.reply);
}

Checked<base::CompactValue> encode_fields(const control::KindRow& kind, std::string_view message,
                                          const Value& fields) {
  if (kind.messages.empty()) {
    return json::encode_compact(fields);
  }
  auto bytes = json::encode_compact(kind.structs, message, fields);
  if (!bytes.ok()) {
    return bad_request(fmt::format("{} ({} takes {})", bytes.error().context, message,
                                   json::describe_struct(kind.structs, message)));
  }
  return std::move(*bytes);
}

Checked<MessageBody> encode_message(const control::KindRow& kind, const MessageText& text) {
  const auto row = find_message(kind, text.message);
  auto payload = row.ok() ? parse_body(text.json) : row.error();
  TROUPE_RETURN_IF_ERROR(payload);
  const control::MessageRow* const found = *row;
  const bool is_described = found != nullptr;
  if (payload->object() == nullptr) {
    return bad_request("the body must be an object with the message's fields");
  }
  if (text.idempotency_key) {
    TROUPE_RETURN_IF_ERROR(check_idempotency_key(*text.idempotency_key));
    const std::string why = is_described
                                ? fill_once(*payload, *text.idempotency_key, *found, kind.structs)
                                : "the fields of this message are not known, so it could run twice";
    if (!why.empty()) {
      return bad_request("Idempotency-Key: " + why);
    }
  }
  auto encoded = encode_fields(kind, text.message, *payload);
  TROUPE_RETURN_IF_ERROR(encoded);
  if (!is_described) {
    return MessageBody{.bytes = std::move(*encoded).full()};
  }
  base::Bytes bytes = text.is_published ? std::move(*encoded).full() : std::move(encoded->bytes);
  const bool has_key = text.idempotency_key && !found->once.empty();
  return MessageBody{
      .bytes = has_key ? with_body_hash(bytes, *payload, found->once) : std::move(bytes),
      .may_repeat = found->is_idempotent ||
                    json::has_request_id(*payload, found->once, kind.structs, text.message),
      .has_reply = !found->reply.empty(),
      .is_stream = json::is_stream(kind.structs, found->reply)};
}

Checked<std::string> reply_json(base::ByteView reply, bool has_states) {
  auto value = json::decode_reply(reply);
  if (!value.ok()) {
    return Problem{500, "undecodable", "the reply has no form in JSON: " + value.error().context,
                   "may_have_run"};
  }
  if (has_states) {
    unfold_states(*value);
  }
  return json::to_json(*value);
}

}  // namespace troupe::node::gateway
