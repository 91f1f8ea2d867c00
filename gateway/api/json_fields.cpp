#include "gateway/api/json_fields.hpp"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "base/check.hpp"

namespace troupe::node::gateway {

using base::json::Value;

void JsonFields::explain(std::initializer_list<Note> notes) {
  if (schemas_ == nullptr) {
    return;
  }
  for (const Note& note : notes) {
    const auto field = std::ranges::find(properties_, note.field, &Value::Field::name);
    TROUPE_CHECK(field != properties_.end(), "a note names no field");
    if (!note.schema.empty()) {
      field->value = base::json::parse_json(note.schema).value();
    }
    if (!note.description.empty()) {
      std::get<Object>(field->value.data).push_back({"description", std::string{note.description}});
    }
  }
}

std::string_view JsonFields::renamed(std::string_view field, std::initializer_list<Renaming> all) {
  const auto* const found = std::ranges::find(all, field, &Renaming::field);
  return found == all.end() ? field : found->name;
}

/// No count reaches 2^63, and no rate is NaN. So they get the plain types that all generators know.
Value JsonFields::plain_schema(const std::string& type, JsonSchemas::Way way) {
  if (type == "float") {
    return Object{{"type", "number"}, {"format", "double"}};
  }
  return JsonSchemas{std::vector<control::KindRow>{}}.of({}, type == "uint64" ? "int" : type, way);
}

Value JsonFields::define() {
  Object schema{{"type", "object"},
                schemas_->way == JsonSchemas::Way::reply
                    ? Value::Field{"required", std::move(required_)}
                    : Value::Field{"additionalProperties", false},
                {"properties", std::move(properties_)}};
  for (Value::Field& keyword : keywords_) {
    std::erase_if(schema, [&](const Value::Field& one) { return one.name == keyword.name; });
    if (!keyword.value.is_null()) {
      schema.push_back(std::move(keyword));
    }
  }
  const std::string name = "troupe." + std::string{name_};
  if (std::ranges::count(schemas_->all, name, &Value::Field::name) == 0) {
    schemas_->all.push_back({name, std::move(schema)});
  }
  return Object{{"$ref", "#/components/schemas/" + name}};
}

}  // namespace troupe::node::gateway
