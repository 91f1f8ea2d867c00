#include "base/json/json_payload.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <utility>

#include "base/json/base64.hpp"
#include "base/json/json.hpp"
#include "base/json/type_text.hpp"
#include "base/text/characters.hpp"
#include "base/text/classic_locale.hpp"
#include "base/text/suggest.hpp"
#include "base/text/time_text.hpp"
#include "base/wire/enum_names.hpp"

namespace troupe::base::json {

namespace {

using Kind = TypeText::Kind;

constexpr std::size_t shown_letters_max = 40;
constexpr int described_depth_max = 3;
/// From here on, a double may be another integer than the one that was written.
constexpr double exact_floats_end = 0x1p53;

/// Floats that JSON lacks, as texts.
constexpr std::pair<std::string_view, double> named_floats[] = {
    {"NaN", std::numeric_limits<double>::quiet_NaN()},
    {"Infinity", std::numeric_limits<double>::infinity()},
    {"-Infinity", -std::numeric_limits<double>::infinity()}};

Value value_of(double number) {
  for (const auto& [name, other] : named_floats) {
    if (number == other || (__builtin_isnan(number) && __builtin_isnan(other))) {
      return Value{std::string{name}};
    }
  }
  return Value{number};
}

/// A long double holds each integer of 64 bits.
std::optional<long double> exact_number(const Value& value) {
  if (const auto* whole = std::get_if<std::int64_t>(&value.data)) {
    return *whole;
  }
  if (const auto* large = std::get_if<std::uint64_t>(&value.data)) {
    return *large;
  }
  const auto* real = std::get_if<double>(&value.data);
  return real != nullptr ? std::optional<long double>{*real} : std::nullopt;
}

const base::StructSchema* find_struct(const Structs& structs, std::string_view name) {
  const auto found = std::ranges::find(structs, name, &base::StructSchema::name);
  return found == structs.end() ? nullptr : &*found;
}

std::string shown(const Value& value) {
  std::string text = to_json(value);
  if (text.size() > shown_letters_max) {
    text = text.substr(0, start_of_character(text, shown_letters_max)) + "…";
  }
  return text;
}

/// What becomes of 1.0 in a CompactValue. Each release has written that of a document as a float.
enum class WholeFloats : std::uint8_t { as_integers, as_floats };

void write_untyped(base::WireWriter& out, const Value& value, WholeFloats whole);

/// Encodes one payload. Keeps the first mismatch as the error.
class Encoder {
 public:
  explicit Encoder(const Structs& structs) : structs_(structs) {
    writer_.whole_floats = &encoded_.whole_floats;
  }

  bool structure(std::string_view name, const Value& value) {
    const auto* schema = find_struct(structs_, name);
    if (schema == nullptr && name == "any") {
      return plain(value);
    }
    if (schema == nullptr) {
      return broken("no fields known of '" + std::string{name} + "'");
    }
    if (base::detail::is_tuple_name(name)) {
      return tuple(*schema, value);
    }
    const auto* fields = value.object();
    if (fields == nullptr) {
      return misfit(std::string{name} + " as an object", value);
    }
    if (schema->is_variant && fields->size() != 1) {
      return misfit("an object with one field of " + schema->name, value);
    }
    writer_.map(fields->size());
    for (const auto& field : *fields) {
      const auto known = std::ranges::find(schema->fields, field.name, &base::FieldSchema::name);
      if (known == schema->fields.end()) {
        return unknown_field(*schema, field.name);
      }
      writer_.text(field.name);
      if (!member(*known, field.value)) {
        return false;
      }
    }
    return true;
  }

  [[nodiscard]] base::CompactValue take() {
    encoded_.bytes = writer_.take();
    return std::move(encoded_);
  }
  [[nodiscard]] base::Error error() const {
    return {code_, path_.empty() ? problem_ : abridged(path_) + ": " + problem_};
  }

 private:
  /// Writes a value as it is.
  bool plain(const Value& given) {
    write_untyped(writer_, given, WholeFloats::as_floats);
    return true;
  }
  bool member(const base::FieldSchema& field, const Value& given) {
    const auto type = parse_type(field.type);
    if (!type.ok()) {
      return broken(type.error().context);
    }
    const FieldContext outer = std::exchange(context_, {&field, 0});
    const bool fits = value(*type, given) || inside(field.name);
    context_ = outer;
    return fits;
  }
  /// Also takes an object with the keys "0", "1", and so on, which is all that 0.3.0 takes.
  bool tuple(const base::StructSchema& schema, const Value& given) {
    const std::size_t count = schema.fields.size();
    const auto* elements = given.list();
    bool fits = elements != nullptr ? elements->size() == count
                                    : given.object() != nullptr && given.object()->size() == count;
    writer_.array(count);
    for (std::size_t i = 0; fits && i < count; ++i) {
      const Value* one = elements != nullptr ? &(*elements)[i] : given.find(schema.fields[i].name);
      fits = one != nullptr;
      if (fits && !member(schema.fields[i], *one)) {
        return false;
      }
    }
    return fits || misfit(describe_struct(structs_, schema.name), given);
  }
  bool value(const TypeText& type, const Value& given) {
    switch (type.kind) {
      case Kind::boolean: return is_name(given) ? enumerator(type, *given.text()) : boolean(given);
      case Kind::integer:
        return is_name(given) ? enumerator(type, *given.text()) : integer(type, given);
      case Kind::floating: return floating(type, given);
      case Kind::text: return given.text() != nullptr ? plain(given) : misfit("string", given);
      case Kind::bytes: return bytes(given);
      case Kind::duration: return duration(given);
      case Kind::time: return time(given);
      case Kind::ref: return misfit("ref, which only an actor can send", given);
      case Kind::list: return list(type, given);
      case Kind::map: return map(type, given);
      case Kind::structure: return structure(type.name, given);
      case Kind::optional: break;
    }
    return given.is_null() ? plain(given) : value(type.inner.at(0), given);
  }

  bool duration(const Value& given) {
    if (given.text() != nullptr && lacks_unit(*given.text())) {
      return misfit("duration with a unit, such as \"90s\" or \"1500ms\"", given);
    }
    const auto read = given.text() != nullptr ? base::parse_duration(*given.text()) : std::nullopt;
    if (!read && context_.field->is_far && given.text() &&
        base::parse_far_duration(*given.text())) {
      return plain(given);
    }
    if (!read) {
      return misfit("duration, such as \"1.5s\"", given);
    }
    // Nodes of earlier releases read only one number with one unit in ASCII.
    const std::string& written = *given.text();
    const bool is_plain = written.find_first_not_of(
                              "nsumhd", written.find_first_not_of("-.0123456789")) == written.npos;
    writer_.text(is_plain ? written : base::exact_text(*read));
    return true;
  }
  bool time(const Value& given) {
    const std::string written = given.text() != nullptr ? base::with_midnight(*given.text()) : "";
    const bool is_time = base::parse_far_time(written).has_value();
    if (is_time && (context_.field->is_far || base::parse_time(written))) {
      writer_.text(written);  // nodes of earlier releases read no date alone
      return true;
    }
    return misfit(
        is_time ? "time between the years 1678 and 2261" : "time, such as \"2026-12-03T12:25:35Z\"",
        given);
  }
  /// An integer of 64 bits may be a text too.
  [[nodiscard]] bool is_name(const Value& given) const {
    return given.text() != nullptr && context_.field->enum_at(0) != nullptr &&
           !parse_integer(*given.text());
  }
  bool enumerator(const TypeText& type, const std::string& name) {
    const auto number = base::number_of(*context_.field->enum_at(0), name);
    if (!number.ok()) {
      return fail(number.error().context);
    }
    return type.kind == Kind::boolean ? boolean(Value{*number != 0})
                                      : integer(type, Value{*number});
  }
  bool boolean(const Value& given) {
    return std::holds_alternative<bool>(given.data) ? plain(given) : misfit("bool", given);
  }
  bool integer(const TypeText& type, const Value& given) {
    // JavaScript cannot write all of these as numbers.
    if (given.text() != nullptr && type.max >= TypeText{}.max) {
      const auto number = parse_integer(*given.text());
      return number ? integer(type, *number) : misfit(to_string(type), given);
    }
    // JSON Schema counts 3.0 as an integer, and pandas writes that.
    if (const auto* real = std::get_if<double>(&given.data); real && std::trunc(*real) == *real) {
      return std::abs(*real) < exact_floats_end
                 ? integer(type, Value{static_cast<std::int64_t>(*real)})
                 : misfit("int without a point or an exponent, which lose digits here", given);
    }
    const auto number = exact_number(given);
    if (!number || std::holds_alternative<double>(given.data)) {
      return misfit(to_string(type), given);
    }
    if (*number < type.min || *number > type.max) {
      return misfit(fmt::format("int between {} and {}", type.min, type.max), given);
    }
    return plain(given);
  }
  bool floating(const TypeText& type, const Value& given) {
    for (const auto& [name, number] : named_floats) {
      if (given.text() != nullptr && *given.text() == name) {
        writer_.floating(number);
        return true;
      }
    }
    const auto exact = exact_number(given);
    if (!exact) {
      return misfit(to_string(type), given);
    }
    const auto number = static_cast<double>(*exact);
    if (__builtin_islessgreater(number, *exact)) {  // as a node does for an integer
      return misfit("a number that a double holds", given);
    }
    if (std::abs(number) > type.float_max) {
      return misfit(fmt::format("float between {:.9g} and {:.9g}", -type.float_max, type.float_max),
                    given);
    }
    writer_.floating(number);
    return true;
  }
  bool bytes(const Value& given) {
    const auto decoded = given.text() ? from_base64(*given.text()) : std::nullopt;
    if (!decoded) {
      return misfit("bytes as base64 text", given);
    }
    writer_.binary(*decoded);
    return true;
  }
  bool list(const TypeText& type, const Value& given) {
    const auto* elements = given.list();
    if (elements == nullptr) {
      return misfit(to_string(type), given);
    }
    writer_.array(elements->size());
    for (std::size_t i = 0; i < elements->size(); ++i) {
      if (!value(type.inner.at(0), (*elements)[i])) {
        return inside(std::to_string(i));
      }
    }
    return true;
  }
  bool map(const TypeText& type, const Value& given) {
    const auto* fields = given.object();
    if (fields == nullptr) {
      return misfit(to_string(type), given);
    }
    writer_.map(fields->size());
    const base::EnumSchema* const keys = context_.field->enum_at(++context_.maps);
    for (const auto& field : *fields) {
      const auto key = base::key_of(keys, field.name);
      if (!key.ok()) {
        return fail(key.error().context);
      }
      writer_.text(*key);
      if (!value(type.inner.at(0), field.value)) {
        return inside(field.name);
      }
    }
    --context_.maps;
    return true;
  }

  bool unknown_field(const base::StructSchema& schema, const std::string& name) {
    std::vector<std::string> names(schema.fields.size());
    std::ranges::transform(schema.fields, names.begin(), &base::FieldSchema::name);
    const std::string hint = base::did_you_mean(abridged(name), names);
    problem_ = schema.name + " has no such field" + (hint.empty() ? "" : "; " + hint);
    return inside(name);
  }
  bool fail(std::string problem) {
    problem_ = std::move(problem);
    return false;
  }
  bool misfit(std::string_view expected, const Value& got) {
    return fail(fmt::format("expected {}, got {}", expected, shown(got)));
  }
  bool broken(std::string what) {
    code_ = base::Errc::internal;
    return fail(std::move(what));
  }
  bool inside(std::string_view name) {
    path_.insert(0, "/" + std::string{name});
    return false;
  }

  struct FieldContext {
    const base::FieldSchema* field = nullptr;  ///< the innermost one
    std::uint32_t maps = 0;                    ///< of that field, around the value
  };

  const Structs& structs_;
  FieldContext context_;
  base::CompactValue encoded_;
  base::WireWriter writer_;
  base::Errc code_ = base::Errc::invalid_argument;
  std::string path_;
  std::string problem_;
};

void write_untyped(base::WireWriter& out, const Value& value, WholeFloats whole) {
  std::visit(
      [&](const auto& held) {
        using Held = std::remove_cvref_t<decltype(held)>;
        if constexpr (std::is_same_v<Held, std::monostate>) {
          out.nil();
        } else if constexpr (std::is_same_v<Held, double>) {
          whole == WholeFloats::as_floats ? base::detail::write_float64(out, held)
                                          : out.floating(held);
        } else if constexpr (base::detail::BuiltinField<Held>) {
          base::wire_encode(out, held);
        } else if constexpr (std::is_same_v<Held, Value::List>) {
          out.array(held.size());
          for (const auto& element : held) {
            write_untyped(out, element, whole);
          }
        } else {
          out.map(held.size());
          for (const auto& field : held) {
            out.text(field.name);
            write_untyped(out, field.value, whole);
          }
        }
      },
      value.data);
}

/// What a map may have as its keys.
enum class MapKeys : std::uint8_t { texts, any };

// These functions leave a failure in the reader, and their result then means nothing.

template <class T>
T read_plain(base::WireReader& in) {
  T value{};
  (void)base::wire_decode(in, value);
  return value;
}

Value read_value(base::WireReader& in, MapKeys keys);

Value read_list(base::WireReader& in, MapKeys keys) {
  if (const auto time = base::read_far_time(in)) {
    return time->text();
  }
  std::uint32_t count = 0;
  Value::List list;
  for (bool ok = in.enter_array(count); ok && count > 0; --count) {
    list.push_back(read_value(in, keys));
    ok = !in.failed() || in.fail_inside(std::to_string(list.size() - 1));
  }
  in.leave();
  return list;
}

std::string read_name(base::WireReader& in, MapKeys keys) {
  if (keys == MapKeys::texts || in.peek() == base::WireReader::Kind::text) {
    return read_plain<std::string>(in);
  }
  const Value key = read_value(in, MapKeys::texts);  // or escapes would double at each level
  return key.text() != nullptr ? *key.text() : to_json(key);
}

Value read_map(base::WireReader& in, MapKeys keys) {
  std::uint32_t count = 0;
  Value::Object fields;
  for (bool ok = in.enter_map(count); ok && count > 0; --count) {
    std::string name = read_name(in, keys);
    if (in.failed()) {
      break;
    }
    fields.push_back({std::move(name), read_value(in, keys)});
    ok = !in.failed() || in.fail_inside(fields.back().name);
  }
  in.leave();
  return fields;
}

Value read_value(base::WireReader& in, MapKeys keys) {
  using Wire = base::WireReader::Kind;
  constexpr std::byte uint64_head{0xCF};  // each other integer fits a signed one
  switch (in.peek()) {
    case Wire::boolean: return read_plain<bool>(in);
    case Wire::integer:
      return in.remaining().front() == uint64_head ? Value{read_plain<std::uint64_t>(in)}
                                                   : Value{read_plain<std::int64_t>(in)};
    case Wire::floating: return value_of(read_plain<double>(in));
    case Wire::text: {
      auto text = read_plain<std::string>(in);
      // JSON has only one null for all levels of nested optionals.
      return text.starts_with(base::detail::inner_empty_prefix) ? Value{} : Value{std::move(text)};
    }
    case Wire::binary: return to_base64(read_plain<base::Bytes>(in));
    case Wire::array: return read_list(in, keys);
    case Wire::map: return read_map(in, keys);
    default: (void)in.skip(); return {};  // nil, or else it fails
  }
}

base::Result<Value> decode_whole(base::ByteView body, MapKeys keys) {
  base::WireReader reader{body};
  Value value = read_value(reader, keys);
  if (reader.failed() || !reader.at_end()) {
    return base::detail::error_of_whole(reader, !reader.failed());
  }
  return value;
}

/// With the name of an enum in place of the type of its numbers.
std::string shown_type(const base::FieldSchema& field) {
  std::string type = field.type;
  if (const base::EnumSchema* const values = field.enum_at(0)) {
    const std::string numbers = base::innermost_type(type);
    type.replace(type.rfind(numbers), numbers.size(), base::short_name(values->name));
  }
  return type;
}

std::string described(const Structs& structs, std::string_view name, int depth) {
  const auto* schema = find_struct(structs, name);
  if (const std::size_t open = name.find('<'); !schema && open != name.npos) {  // list<Item>
    const std::string_view inner = name.substr(open + 1, name.size() - open - 2);
    return std::string{name.substr(0, open + 1)} + described(structs, inner, depth) + ">";
  }
  if (schema == nullptr || depth == 0) {
    return std::string{name};
  }
  if (base::detail::is_tuple_name(name)) {
    std::string list;
    for (const auto& field : schema->fields) {
      list.append(list.empty() ? "" : ", ")
          .append(described(structs, shown_type(field), depth - 1));
    }
    return fmt::format("[{}]", list);
  }
  const bool is_variant = name.find('|') != std::string_view::npos;
  std::string out = "{";
  for (const auto& field : schema->fields) {
    out += out.size() == 1 ? "\"" : is_variant ? "} or {\"" : ", \"";
    out += field.name + "\": " + described(structs, shown_type(field), depth - 1);
  }
  return out + "}";
}

}  // namespace

base::Result<base::CompactValue> encode_compact(const Structs& structs, std::string_view name,
                                                const Value& payload) {
  Encoder encoder{structs};
  if (!encoder.structure(name, payload)) {
    return encoder.error();
  }
  return encoder.take();
}

std::optional<Value> parse_integer(std::string_view text) {
  if (text.starts_with('-')) {
    return parse_number<std::int64_t>(text);
  }
  return parse_number<std::uint64_t>(text);
}

bool lacks_unit(std::string_view duration) {
  return duration.find_first_not_of("-.0123456789") == duration.npos &&
         duration.find_first_of("123456789") != duration.npos;
}

bool has_text_id(const Structs& structs, std::string_view name, std::string_view once) {
  const std::string_view type = field_type(structs, name, once);
  return type == "string" || type == "optional<string>";
}

bool has_request_id(const Value& payload, std::string_view once, const Structs& structs,
                    std::string_view name) {
  const Value* id = once.empty() ? nullptr : payload.find(once);
  if (id != nullptr && id->text() != nullptr && !has_text_id(structs, name, once)) {
    return parse_integer(*id->text()).value_or(0) != Value{0};
  }
  return id != nullptr && *id != Value{} && *id != Value{0} && *id != Value{0.0} &&
         *id != Value{""};
}

std::string_view field_type(const Structs& structs, std::string_view name, std::string_view field) {
  if (const auto* schema = find_struct(structs, name)) {
    for (const auto& one : schema->fields) {
      if (one.name == field) {
        return one.type;
      }
    }
  }
  return {};
}

bool is_stream(const Structs& structs, std::string_view reply) {
  return reply.substr(0, reply.find('#')) == "Stream" &&
         field_type(structs, reply, "source") == "ref";
}

base::Bytes encode_untyped(const Value& payload) {
  return encode_compact(payload).full();
}

base::CompactValue encode_compact(const Value& payload) {
  base::CompactValue encoded;
  base::WireWriter writer;
  writer.whole_floats = &encoded.whole_floats;
  write_untyped(writer, payload, WholeFloats::as_integers);
  encoded.bytes = writer.take();
  return encoded;
}

base::Result<Value> decode_value(base::ByteView body) {
  return decode_whole(body, MapKeys::texts);
}

base::Result<Value> decode_reply(base::ByteView body) {
  return decode_whole(body, MapKeys::any);
}

std::string describe_struct(const Structs& structs, std::string_view name) {
  return described(structs, name, described_depth_max);
}

}  // namespace troupe::base::json
