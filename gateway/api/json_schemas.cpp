#include "gateway/api/json_schemas.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/json/json_payload.hpp"
#include "base/wire/enum_names.hpp"

namespace troupe::node::gateway {

namespace json = base::json;
using json::Value;

namespace {

using Object = Value::Object;
using List = Value::List;

const base::StructSchema* struct_in(const control::KindRow& kind, std::string_view type) {
  while (type.starts_with("list<") || type.starts_with("map<") || type.starts_with("optional<")) {
    type.remove_suffix(1);
    type.remove_prefix(type.find('<') + 1);
  }
  const auto found = std::ranges::find(kind.structs, type, &base::StructSchema::name);
  return found == kind.structs.end() ? nullptr : &*found;
}

/// Equal for structs that have the same fields, down to the innermost one.
std::string deep_shape(const control::KindRow& kind, const base::StructSchema& outer) {
  std::vector<const base::StructSchema*> reached{&outer};
  base::Bytes shape;
  for (std::size_t i = 0; i < reached.size(); ++i) {
    base::append(shape, base::to_wire(*reached[i]));
    for (const base::FieldSchema& field : reached[i]->fields) {
      const base::StructSchema* inner = struct_in(kind, field.type);
      if (inner != nullptr && std::ranges::find(reached, inner) == reached.end()) {
        reached.push_back(inner);
      }
    }
  }
  return std::string{base::as_text(shape)};
}

Value integer_schema(const json::TypeText& type, bool is_request) {
  if (type.max < json::TypeText{}.max) {
    Object bounded{{"type", "integer"}, {"minimum", type.min}, {"maximum", type.max}};
    if (std::cmp_greater(type.max, std::numeric_limits<std::int32_t>::max())) {
      bounded.push_back({"format", "int64"});  // generators take 32 bits with a sign otherwise
    }
    return bounded;
  }
  // Many tools read a bound as a double, which these are too large for.
  Value number = type.min < 0 ? Object{{"type", "integer"}, {"format", "int64"}}
                              : Object{{"type", "integer"}, {"format", "uint64"}, {"minimum", 0}};
  const Object text{{"type", "string"}, {"pattern", type.min < 0 ? "^-?[0-9]+$" : "^[0-9]+$"}};
  return is_request ? Value{Object{{"anyOf", List{number, text}}}} : number;
}

/// "Step: open = 0, paid = 1"
std::string enum_text(const base::EnumSchema& schema) {
  return std::string{base::short_name(schema.name)} + ": " + base::numbers_text(schema.enumerators);
}

/// A request may give a name. Any number stays valid, because a later version may know it.
Value with_names(Value number, const base::EnumSchema* schema, bool is_request) {
  if (schema == nullptr) {
    return number;
  }
  if (!is_request) {
    Object described = *number.object();
    described.push_back({"description", enum_text(*schema)});
    return described;
  }
  List names;
  for (const base::Enumerator& one : schema->enumerators) {
    names.emplace_back(one.name);
  }
  return Object{
      {"description", enum_text(*schema)},
      {"anyOf", List{Object{{"type", "string"}, {"enum", std::move(names)}}, std::move(number)}}};
}

Value map_schema(Value values, const base::EnumSchema* keys) {
  Object map{{"type", "object"}, {"additionalProperties", std::move(values)}};
  if (keys != nullptr) {
    map.push_back({"description", "By " + enum_text(*keys)});
  }
  return map;
}

Value duration_schema(bool is_request) {
  const char* const read = "^-?([0-9.]+|([0-9.]+(ns|us|\u00B5s|\u03BCs|ms|s|m|h|d))+)$";
  const char* const written = R"(^-?([0-9]+(\.[0-9]+)?(ns|us|ms|s|m|h|d))+$)";
  return Object{
      {"type", "string"}, {"pattern", is_request ? read : written}, {"examples", List{"1500ms"}}};
}

Value float_schema(const json::TypeText& type) {
  Object number{{"type", "number"}, {"format", "double"}};
  if (type.float_max < json::TypeText{}.float_max) {
    number.push_back({"minimum", -type.float_max});
    number.push_back({"maximum", type.float_max});
  }
  const Object named{{"type", "string"}, {"enum", List{"NaN", "Infinity", "-Infinity"}}};
  return Object{{"anyOf", List{std::move(number), named}}};
}

}  // namespace

JsonSchemas::JsonSchemas(const std::vector<control::KindRow>& kinds) {
  for (const control::KindRow& kind : kinds) {
    for (const control::MessageRow& message : kind.messages) {
      collect(kind, message.name, Way::request);
      if (!json::is_stream(kind.structs, message.reply)) {
        collect(kind, message.reply, Way::reply);
      }
    }
  }
  // Last, so that a second schema never takes the name by which generated clients know a struct.
  for (Struct& one : structs_) {
    const bool has_two = one.is_in_requests && one.is_in_replies;
    one.reply_name = has_two ? names_.take_fresh(one.name + "Output") : one.name;
  }
}

void JsonSchemas::collect(const control::KindRow& kind, std::string_view type, Way way) {
  const base::StructSchema* const schema = struct_in(kind, type);
  if (schema == nullptr) {
    return;
  }
  const auto [found_at, is_new] = indexes_.try_emplace(deep_shape(kind, *schema), structs_.size());
  if (is_new) {
    std::string plain = schema->name;
    if (base::detail::is_tuple_name(plain)) {
      plain = std::string{"Tuple"}.append(plain, base::detail::tuple_name.size());
    }
    std::erase(plain, '#');  // the namesake Limits#2 is Limits2
    const std::string name = identifier_of(plain);
    structs_.push_back(
        {&kind, schema,
         names_.take(name) ? name : names_.take_fresh(identifier_of(kind.kind + plain))});
  }
  Struct& one = structs_[found_at->second];
  if (!std::exchange(way == Way::request ? one.is_in_requests : one.is_in_replies, true)) {
    for (const base::FieldSchema& field : schema->fields) {
      collect(kind, field.type, way);
    }
  }
}

Value JsonSchemas::of(const control::KindRow& kind, const std::string& type, Way way) const {
  return of(kind, base::FieldSchema{{}, type}, way);
}

Value JsonSchemas::of(const control::KindRow& kind, const base::FieldSchema& field, Way way) const {
  const auto parsed = json::parse_type(field.type);
  return parsed.ok() ? of(kind, field, *parsed, 0, way) : Value{Object{}};
}

Value JsonSchemas::of(const control::KindRow& kind, const base::FieldSchema& field,
                      const json::TypeText& type, std::uint32_t maps, Way way) const {
  using Is = json::TypeText::Kind;
  const bool is_request = way == Way::request;
  const auto inner = [&] {
    return of(kind, field, type.inner.at(0), maps + (type.kind == Is::map ? 1 : 0), way);
  };
  switch (type.kind) {
    case Is::boolean: return with_names(Object{{"type", "boolean"}}, field.enum_at(0), is_request);
    case Is::integer:
      return with_names(integer_schema(type, is_request), field.enum_at(0), is_request);
    case Is::floating: return float_schema(type);
    case Is::text: return Object{{"type", "string"}};
    case Is::bytes: return Object{{"type", "string"}, {"contentEncoding", "base64"}};
    case Is::duration: return duration_schema(way == Way::request);
    case Is::time:
      return way == Way::request ? Object{{"$ref", "#/components/schemas/troupe.Time"}}
                                 : Object{{"type", "string"}, {"format", "date-time"}};
    case Is::ref: return Object{{"description", "An actor"}, {"readOnly", true}};
    case Is::list: return Object{{"type", "array"}, {"items", inner()}};
    case Is::map: return map_schema(inner(), field.enum_at(maps + 1));
    case Is::optional: return Object{{"anyOf", List{inner(), Object{{"type", "null"}}}}};
    case Is::structure: break;
  }
  const base::StructSchema* const schema = struct_in(kind, type.name);
  const auto found_at =
      schema == nullptr ? indexes_.end() : indexes_.find(deep_shape(kind, *schema));
  if (found_at == indexes_.end()) {
    return Object{};
  }
  const Struct& one = structs_[found_at->second];
  Value named =
      Object{{"$ref", "#/components/schemas/" + (way == Way::request ? one.name : one.reply_name)}};
  if (way == Way::reply || !base::detail::is_tuple_name(schema->name)) {
    return named;
  }
  // A request may also give a tuple as an object with the keys "0", "1", and so on.
  Object properties;
  List keys;
  for (const base::FieldSchema& element : schema->fields) {
    properties.push_back({element.name, of(kind, element, way)});
    keys.emplace_back(element.name);
  }
  const Object by_key{{"type", "object"},
                      {"properties", std::move(properties)},
                      {"required", std::move(keys)},
                      {"additionalProperties", false}};
  return Object{{"anyOf", List{std::move(named), by_key}}};
}

Object JsonSchemas::components() const {
  Object all;
  for (const Struct& one : structs_) {
    if (one.is_in_requests) {
      all.push_back({one.name, define(one, Way::request)});
    }
    if (one.is_in_replies) {
      all.push_back({one.reply_name, define(one, Way::reply)});
    }
  }
  return all;
}

Value JsonSchemas::define(const Struct& one, Way way) const {
  if (base::detail::is_tuple_name(one.schema->name)) {
    List items;
    for (const base::FieldSchema& field : one.schema->fields) {
      items.push_back(of(*one.kind, field, way));
    }
    const std::uint64_t count = items.size();
    Object tuple{{"type", "array"}, {"minItems", count}, {"maxItems", count}};
    if (count > 0) {  // JSON Schema forbids an empty list here
      tuple.push_back({"prefixItems", std::move(items)});
    }
    return tuple;
  }
  Object properties;
  List names;
  for (const base::FieldSchema& field : one.schema->fields) {
    if (way == Way::reply || field.type != "ref") {  // only an actor can send one
      properties.push_back({field.name, of(*one.kind, field, way)});
      names.emplace_back(field.name);
    }
  }
  const Value::Field no_others{"additionalProperties", false};
  if (one.schema->is_variant) {
    List choices;
    for (const Value::Field& property : properties) {
      choices.emplace_back(Object{{"type", "object"},
                                  {"properties", Object{property}},
                                  {"required", List{property.name}},
                                  no_others});
    }
    return Object{{"oneOf", std::move(choices)}};
  }
  return Object{{"type", "object"},
                {"properties", std::move(properties)},
                way == Way::request ? no_others : Value::Field{"required", std::move(names)}};
}

}  // namespace troupe::node::gateway
