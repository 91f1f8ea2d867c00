#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/errors.hpp"
#include "base/json/value.hpp"
#include "base/wire/schema.hpp"
#include "base/wire/whole_floats.hpp"

namespace troupe::base::json {

using Structs = std::vector<base::StructSchema>;

/// Encodes a payload as a MessagePack map by field name; full() is a message's body. Fields may be
/// missing. Bytes are base64 text, and floats may be "NaN", "Infinity" and "-Infinity". Integers
/// of 64 bits may be texts, and an enumerator its name.
///
/// Fails with invalid_argument if the payload does not fit, such as "/qty: expected int, got
/// \"two\"", and with internal if the schema is wrong.
[[nodiscard]] base::Result<base::CompactValue> encode_compact(const Structs& structs,
                                                              std::string_view name,
                                                              const Value& payload);

/// The same without a schema, for actors that do not describe themselves.
[[nodiscard]] base::Bytes encode_untyped(const Value& payload);
[[nodiscard]] base::CompactValue encode_compact(const Value& payload);

/// Any MessagePack value without extensions, as the bodies of replies are; bytes become base64, and
/// the floats that JSON lacks the texts above.
[[nodiscard]] base::Result<Value> decode_value(base::ByteView body);
/// The same, but a key that is no text becomes its JSON, such as "404" or "[1,2]". Workers in other
/// languages reply with such maps.
[[nodiscard]] base::Result<Value> decode_reply(base::ByteView body);

/// Empty unless the text is a decimal integer of at most 64 bits.
[[nodiscard]] std::optional<Value> parse_integer(std::string_view text);

/// Whether the text is a number other than 0, which each reader may take for another unit.
[[nodiscard]] bool lacks_unit(std::string_view duration);

/// The type of a field of the struct `name`. Empty if there is no such field.
[[nodiscard]] std::string_view field_type(const Structs& structs, std::string_view name,
                                          std::string_view field);

/// Whether the field `once` of the message `name` takes a text. Else it takes an integer.
[[nodiscard]] bool has_text_id(const Structs& structs, std::string_view name,
                               std::string_view once);
/// Whether a payload of the message `name` sets its field `once`, so that it may be repeated.
[[nodiscard]] bool has_request_id(const Value& payload, std::string_view once,
                                  const Structs& structs, std::string_view name);

/// Whether the type of a reply is troupe::Stream.
[[nodiscard]] bool is_stream(const Structs& structs, std::string_view reply);

/// Describes the fields, such as {"by": int}, with all inner structs.
[[nodiscard]] std::string describe_struct(const Structs& structs, std::string_view name);

}  // namespace troupe::base::json
