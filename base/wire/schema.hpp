#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/wire/message.hpp"

namespace troupe::base {

/// A field's name and type. A type is "bool", "int", "float", "string", "bytes", "list<T>",
/// "optional<T>", "map<T>" (keys are strings), "duration", "time", "ref" (an actor), or a struct's
/// name. "int" and "float" have 64 bits; others are "int8" to "int32", "uint8" to "uint64", and
/// "float32". Enums have the type of their numbers.
struct FieldSchema {
  std::string name;
  std::string type;
  TROUPE_MESSAGE(FieldSchema, name, type)
};

/// A message or a struct inside one.
struct StructSchema {
  std::string name;
  std::vector<FieldSchema> fields;
  bool is_variant = false;  ///< a value has exactly one of the fields
  TROUPE_MESSAGE(StructSchema, name, fields, is_variant)
};

namespace detail {
[[nodiscard]] std::string integer_name(std::size_t bytes, bool is_signed);

template <Message T>
std::string struct_name(std::type_identity<T>) {
  return std::string{T::troupe_message_name()};
}
template <class... T>
std::string struct_name(std::type_identity<std::variant<T...>>) {
  return variant_name<T...>() + (sizeof...(T) == 1 ? "|" : "");  // not the name of its struct
}
template <Message T>
FieldTypes<T> fields_of(std::type_identity<T>) {
  return {};
}
template <class... T>
TypeList<T...> fields_of(std::type_identity<std::variant<T...>>) {
  return {};
}

}  // namespace detail

/// The name of the type. Adds the structs that it uses to `structs`, each once.
template <Serialisable T>
std::string schema_of(std::vector<StructSchema>& structs) {
  if constexpr (HasWireCodec<T>) {
    return std::string{WireCodec<T>::schema()};
  } else if constexpr (std::is_same_v<T, bool>) {
    return "bool";
  } else if constexpr (std::is_enum_v<T>) {
    return schema_of<std::underlying_type_t<T>>(structs);
  } else if constexpr (std::is_integral_v<T>) {
    return detail::integer_name(sizeof(T), std::is_signed_v<T>);
  } else if constexpr (std::is_floating_point_v<T>) {
    return sizeof(T) < sizeof(double) ? "float32" : "float";
  } else if constexpr (std::is_same_v<T, std::string>) {
    return "string";
  } else if constexpr (std::is_same_v<T, Bytes>) {
    return "bytes";
  } else if constexpr (detail::IsOptional<T>::value) {
    return "optional<" + schema_of<typename T::value_type>(structs) + ">";
  } else if constexpr (detail::ListLike<T> || detail::IsArray<T>::value) {
    return "list<" + schema_of<typename T::value_type>(structs) + ">";
  } else if constexpr (detail::MapLike<T>) {
    return "map<" + schema_of<typename T::mapped_type>(structs) + ">";
  } else {
    const std::string name = detail::struct_name(std::type_identity<T>{});
    for (const auto& known : structs) {
      if (known.name == name) {
        return name;
      }
    }
    const std::size_t at = structs.size();
    structs.push_back({name, {}, detail::IsVariant<T>::value});
    std::vector<FieldSchema> fields;
    const auto add = [&]<class... Fields>(detail::TypeList<Fields...>) {
      if constexpr (detail::IsVariant<T>::value) {
        (fields.push_back({schema_of<Fields>(structs), schema_of<Fields>(structs)}), ...);
      } else {
        constexpr auto names = T::troupe_field_names();
        (fields.push_back({std::string{names[fields.size()]}, schema_of<Fields>(structs)}), ...);
      }
    };
    add(detail::fields_of(std::type_identity<T>{}));
    structs[at].fields = std::move(fields);
    return name;
  }
}

/// The shape number of a message. Messages with equal names, fields and types have the same number.
/// The width of numbers does not matter, because each value on the wire tells its own.
[[nodiscard]] std::uint32_t fingerprint(const std::vector<StructSchema>& structs,
                                        std::string_view type);

template <Serialisable T>
[[nodiscard]] std::uint32_t fingerprint_of() {
  static const std::uint32_t value = [] {
    std::vector<StructSchema> structs;
    const std::string type = schema_of<T>(structs);
    return fingerprint(structs, type);
  }();
  return value;
}

}  // namespace troupe::base
