#include "base/wire/enum_names.hpp"

#include <algorithm>

#include "base/text/characters.hpp"

namespace troupe::base {

namespace {

/// As for a state, which may be deeper than a message.
constexpr WireLimits named_value_limits{.depth_max = 4'096, .elements_max = UINT32_MAX};

/// Copies a value. The names of structs and fields guide it to the enums.
class NameReplacer {
 public:
  NameReplacer(const std::vector<StructSchema>& structs, ByteView value)
      : structs_(structs), in_(value, nullptr, named_value_limits) {}

  Result<Bytes> run(const std::string& type, ByteView whole) {
    if (copy({}, type, 0) && in_.at_end()) {
      return out_.take();
    }
    if (problem_.empty()) {
      return Bytes{whole.begin(), whole.end()};  // its reader says what is wrong with it
    }
    return Error{Errc::invalid_argument, abridged(path_) + ": " + problem_};
  }

 private:
  using Wire = WireReader::Kind;

  /// `type` is a part of the field's type, inside so many maps.
  bool copy(const FieldSchema& field, std::string_view type, std::uint32_t maps) {
    const std::size_t open = type.find('<');
    const std::string_view outer = type.substr(0, open);
    const std::string_view inner =
        open == type.npos ? "" : type.substr(open + 1, type.size() - open - 2);
    const Wire given = in_.peek();
    if (outer == "optional") {
      return given == Wire::text && inner.starts_with("optional<") && is_inner_empty()
                 ? copy_as_it_is()
                 : copy(field, inner, maps);
    }
    if (outer == "list" && given == Wire::array) {
      return copy_members(nullptr, [&](auto, auto) { return copy(field, inner, maps); });
    }
    if (outer == "map" && given == Wire::map) {
      return copy_members(field.enum_at(maps + 1),
                          [&](auto, auto) { return copy(field, inner, maps + 1); });
    }
    if (const auto one = std::ranges::find(structs_, type, &StructSchema::name);
        one != structs_.end() && (given == Wire::array || given == Wire::map)) {
      return copy_struct(one->fields);
    }
    const EnumSchema* const schema = inner.empty() ? field.enum_at(0) : nullptr;
    return schema != nullptr && given == Wire::text ? replace(*schema, type) : copy_as_it_is();
  }
  bool copy_struct(const std::vector<FieldSchema>& fields) {
    const bool is_map = in_.peek() == Wire::map;
    return copy_members(nullptr, [&](std::uint32_t index, std::string_view name) {
      const auto field = is_map ? std::ranges::find(fields, name, &FieldSchema::name)
                                : std::ranges::next(fields.begin(), index, fields.end());
      return field == fields.end() ? copy_as_it_is() : copy(*field, field->type, 0);
    });
  }
  /// Of a list or a map. `copy_value` gets the index, and the key if that is a text.
  template <class CopyValue>
  bool copy_members(const EnumSchema* keys, const CopyValue& copy_value) {
    const bool is_map = in_.peek() == Wire::map;
    std::uint32_t count = 0;
    if (!(is_map ? in_.enter_map(count) : in_.enter_array(count))) {
      return false;
    }
    is_map ? out_.map(count) : out_.array(count);
    for (std::uint32_t i = 0; i < count; ++i) {
      std::string_view name;
      if (is_map && !copy_key(keys, name)) {
        return false;
      }
      if (!copy_value(i, name)) {
        path_.insert(0, "/" + (is_map ? std::string{name} : std::to_string(i)));
        return false;
      }
    }
    in_.leave();
    return true;
  }
  bool copy_key(const EnumSchema* keys, std::string_view& name) {
    if (in_.peek() != Wire::text || !in_.text(name)) {
      return copy_as_it_is();
    }
    const Result<std::string> key = key_of(keys, name);
    if (!key.ok()) {
      return fail(key.error());
    }
    out_.text(*key);
    return true;
  }
  bool replace(const EnumSchema& schema, std::string_view type) {
    std::string_view name;
    if (!in_.text(name)) {
      return false;
    }
    const Result<std::int64_t> number = number_of(schema, name);
    if (!number.ok()) {
      return fail(number.error());
    }
    type == "bool" ? out_.boolean(*number != 0) : out_.signed_integer(*number);
    return true;
  }
  bool copy_as_it_is() {
    const std::byte* const begin = in_.position();
    if (!in_.skip()) {
      return false;
    }
    out_.raw({begin, in_.position()});
    return true;
  }
  [[nodiscard]] bool is_inner_empty() const {
    WireReader ahead = in_;
    std::string_view text;
    return ahead.text(text) && text.starts_with(detail::inner_empty_prefix);
  }
  bool fail(const Error& error) {
    problem_ = error.context;
    return false;
  }

  const std::vector<StructSchema>& structs_;
  WireReader in_;
  WireWriter out_;
  std::string path_;
  std::string problem_;
};

}  // namespace

std::string_view short_name(std::string_view type) {
  return type.substr(type.rfind(':') + 1);
}

Result<std::int64_t> number_of(const EnumSchema& schema, std::string_view name) {
  if (const Enumerator* const found = find_enumerator(schema.enumerators, name)) {
    return found->number;
  }
  return Error{Errc::invalid_argument, std::string{short_name(schema.name)} +
                                           " has no enumerator '" + abridged(name, 40) +
                                           "'; it has " + numbers_text(schema.enumerators)};
}

Result<std::string> key_of(const EnumSchema* schema, std::string_view key) {
  if (schema == nullptr || key.find_first_of("-0123456789") == 0) {
    return std::string{key};
  }
  const Result<std::int64_t> number = number_of(*schema, key);
  return number.ok() ? Result<std::string>{std::to_string(*number)} : number.error();
}

Result<Bytes> with_enum_numbers(const std::vector<StructSchema>& structs, const std::string& type,
                                ByteView value) {
  const bool has_enums = std::ranges::any_of(structs, [](const StructSchema& one) {
    return std::ranges::any_of(one.fields,
                               [](const FieldSchema& field) { return !field.enums.empty(); });
  });
  return has_enums ? NameReplacer{structs, value}.run(type, value)
                   : Bytes{value.begin(), value.end()};
}

}  // namespace troupe::base
