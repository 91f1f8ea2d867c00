#pragma once

#include <cstddef>
#include <initializer_list>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "base/json/json.hpp"
#include "base/text/time_text.hpp"
#include "base/wire/message.hpp"
#include "base/wire/schema.hpp"
#include "gateway/api/json_schemas.hpp"
#include "gateway/api/message_body.hpp"

namespace troupe::node::gateway {

/// A value that is JSON already. Only a JsonFields::Note can give it a schema.
struct RawJson {
  std::string text = "null";
};

/// Takes the fields of one object of the gateway's own routes, and makes either its JSON or its
/// schema. So one overload of list_fields() describes both. Not thread-safe.
///
/// For a schema, the description gets a default value. The JSON is written without a tree of
/// values, because each submitted job is answered with one.
class JsonFields {
 public:
  using Object = base::json::Value::Object;
  struct Renaming {
    std::string_view field;
    std::string_view name;  ///< empty: the field is left out
  };
  struct Note {
    std::string_view field;
    std::string_view description;
    std::string_view schema{};  ///< as JSON, in place of that of its type
  };

  /// Appends one line.
  template <class T>
  static void write(std::string& text, const T& value);
  /// For #/components/schemas: these types and each struct inside them, as troupe.NAME.
  template <class... T>
  [[nodiscard]] static Object schemas_of(JsonSchemas::Way way) {
    Definitions schemas{way};
    (schema_of<T>(schemas), ...);
    return schemas.all;
  }

  /// Gives the schema another name than its struct has.
  void call(std::string_view name) { name_ = name; }
  template <class T>
  void add(std::string_view name, const T& value) {
    add_if(true, name, value);
    if (schemas_ != nullptr) {
      required_.emplace_back(std::string{name});
    }
  }
  /// For a field that some answers lack.
  template <class T>
  void add_if(bool is_there, std::string_view name, const T& value) {
    if (schemas_ != nullptr) {
      properties_.push_back({std::string{name}, schema_of<T>(*schemas_)});
    } else if (is_there) {
      text_->append(text_->back() == '{' ? "\"" : ",\"").append(name).append("\":");
      write(*text_, value);
    }
  }
  /// Adds the fields of its TROUPE_MESSAGE.
  template <base::Message T>
  void add_all(const T& message, std::initializer_list<Renaming> renamings = {}) {
    using Fields = base::detail::MessageFields<T>;
    std::size_t at = 0;
    const auto add_one = [&](const auto& value) {
      if (const auto name = renamed(Fields::names.at(at++), renamings); !name.empty()) {
        add(name, value);
      }
    };
    Fields::visit(message, [&](const auto&... values) { (add_one(values), ...); });
  }
  /// Precondition: these fields were added.
  void explain(std::initializer_list<Note> notes);
  /// Adds a keyword of JSON Schema, such as "minProperties". A null value removes it.
  void set_keyword(const std::string& keyword, base::json::Value value) {
    keywords_.push_back({keyword, std::move(value)});
  }

 private:
  struct Definitions {
    JsonSchemas::Way way;
    Object all{};
  };

  template <class T>
  static base::json::Value schema_of(Definitions& schemas);
  static std::string_view renamed(std::string_view field, std::initializer_list<Renaming> all);
  static base::json::Value plain_schema(const std::string& type, JsonSchemas::Way way);
  /// Returns the reference to it.
  base::json::Value define();

  // Exactly one of these two is set.
  std::string* text_ = nullptr;
  Definitions* schemas_ = nullptr;
  std::string_view name_;
  Object properties_;
  base::json::Value::List required_;
  Object keywords_;
};

/// A struct without an overload of its own shows all its fields.
template <base::Message T>
void list_fields(JsonFields& out, const T& message) {
  out.add_all(message);
}

template <class T>
concept HasJsonFields = requires(JsonFields& out, const T& value) { list_fields(out, value); };
template <class T>
concept JsonList =
    base::detail::ListLike<T> && !std::is_same_v<T, base::Bytes> && !std::is_same_v<T, std::string>;

template <class T>
void JsonFields::write(std::string& text, const T& value) {
  if constexpr (std::is_same_v<T, RawJson>) {
    text += value.text;
  } else if constexpr (std::is_same_v<T, bool>) {
    text += value ? "true" : "false";
  } else if constexpr (std::is_integral_v<T>) {
    text += std::to_string(value);
  } else if constexpr (std::is_same_v<T, std::string> || std::is_same_v<T, double>) {
    text += base::json::to_json(value);
  } else if constexpr (std::is_same_v<T, base::WallTime> || std::is_same_v<T, base::Duration>) {
    text += base::json::to_json(base::exact_text(value));
  } else if constexpr (base::detail::IsOptional<T>::value) {
    value ? write(text, *value) : write(text, RawJson{});
  } else if constexpr (JsonList<T>) {
    text += '[';
    for (const auto& element : value) {
      text += text.back() == '[' ? "" : ",";
      write(text, element);
    }
    text += ']';
  } else if constexpr (HasJsonFields<T>) {
    JsonFields fields;
    fields.text_ = &(text += '{');
    list_fields(fields, value);
    text += '}';
  } else {
    text += reply_json(base::to_wire_by_name(value)).value_or("null");
  }
}

template <class T>
base::json::Value JsonFields::schema_of(Definitions& schemas) {
  using List = base::json::Value::List;
  if constexpr (std::is_same_v<T, RawJson>) {
    return Object{};
  } else if constexpr (base::detail::IsOptional<T>::value) {
    const Object null{{"type", "null"}};
    return Object{{"anyOf", List{schema_of<typename T::value_type>(schemas), null}}};
  } else if constexpr (JsonList<T>) {
    return Object{{"type", "array"}, {"items", schema_of<typename T::value_type>(schemas)}};
  } else if constexpr (HasJsonFields<T>) {
    JsonFields fields;
    fields.schemas_ = &schemas;
    if constexpr (base::Message<T>) {
      fields.call(T::troupe_message_name());
    }
    list_fields(fields, T{});
    return fields.define();
  } else {
    return plain_schema(base::SchemaBuilder{}.add<T>(), schemas.way);
  }
}

}  // namespace troupe::node::gateway
