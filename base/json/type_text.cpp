#include "base/json/type_text.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/text/classic_locale.hpp"

namespace troupe::base::json {

namespace {

using Kind = TypeText::Kind;

constexpr std::size_t depth_max = 16;

struct SimpleType {
  std::string_view name;
  Kind kind;
  std::int64_t min = TypeText{}.min;
  std::uint64_t max = TypeText{}.max;
  double float_max = TypeText{}.float_max;
};

template <class Integer>
SimpleType integer(std::string_view name) {
  using Limits = std::numeric_limits<Integer>;
  return {name, Kind::integer, static_cast<std::int64_t>(Limits::min()),
          static_cast<std::uint64_t>(Limits::max())};
}

const std::array<SimpleType, 16> simple_types{
    {{"bool", Kind::boolean},
     {"int", Kind::integer},
     integer<std::int8_t>("int8"),
     integer<std::int16_t>("int16"),
     integer<std::int32_t>("int32"),
     integer<std::uint8_t>("uint8"),
     integer<std::uint16_t>("uint16"),
     integer<std::uint32_t>("uint32"),
     integer<std::uint64_t>("uint64"),
     {"float", Kind::floating},
     {.name = "float32", .kind = Kind::floating, .float_max = std::numeric_limits<float>::max()},
     {"string", Kind::text},
     {"bytes", Kind::bytes},
     {"duration", Kind::duration},
     {"time", Kind::time},
     {"ref", Kind::ref}}};
constexpr std::array<std::pair<std::string_view, Kind>, 3> outer_kinds{
    {{"list", Kind::list}, {"optional", Kind::optional}, {"map", Kind::map}}};

std::string_view take_type_word(std::string_view& rest) {
  const auto is_end = [](char c) { return c == '<' || c == '>' || c <= ' ' || c > '~'; };
  const std::string_view word{rest.begin(), std::ranges::find_if(rest, is_end)};
  rest.remove_prefix(word.size());
  return word;
}

bool take_template_arguments(std::string_view& rest, std::string& name) {
  int open = 0;
  for (; !rest.empty() && (open > 0 || rest.front() != '>'); rest.remove_prefix(1)) {
    open += rest.front() == '<' ? 1 : rest.front() == '>' ? -1 : 0;
    name += rest.front();
  }
  return open == 0;
}

/// Takes a type off the front of a text. Precondition: `result` is new.
bool take_type(std::string_view& rest, TypeText& result, std::size_t depth) {
  const std::string_view word = take_type_word(rest);
  if (word.empty() || depth > depth_max) {
    return false;
  }
  if (!rest.starts_with('<')) {
    if (const auto simple = std::ranges::find(simple_types, word, &SimpleType::name);
        simple != simple_types.end()) {
      result = {simple->kind, {}, simple->min, simple->max, simple->float_max, {}};
    } else {
      result.name = word;
    }
    return true;
  }
  for (const auto& [name, kind] : outer_kinds) {
    if (name == word) {
      result.kind = kind;
      rest.remove_prefix(1);
      const bool is_closed =
          take_type(rest, result.inner.emplace_back(), depth + 1) && rest.starts_with('>');
      rest.remove_prefix(is_closed ? 1 : 0);
      return is_closed;
    }
  }
  // TROUPE_MESSAGE may name a template with its parameters, such as Stamped<T>.
  result.name = word;
  return is_ascii_upper(word.front()) && take_template_arguments(rest, result.name);
}

}  // namespace

base::Result<TypeText> parse_type(std::string_view text) {
  std::string_view rest = text;
  TypeText type;
  if (!take_type(rest, type, 1) || !rest.empty()) {
    return base::Error{base::Errc::malformed, "'" + std::string{text} + "' is not a type"};
  }
  return type;
}

std::string to_string(const TypeText& type) {
  for (const auto& simple : simple_types) {
    if (simple.kind == type.kind && simple.min == type.min && simple.max == type.max &&
        simple.float_max == type.float_max) {
      return std::string{simple.name};
    }
  }
  for (const auto& [name, kind] : outer_kinds) {
    if (kind == type.kind) {
      return std::string{name} + "<" + to_string(type.inner.at(0)) + ">";
    }
  }
  return type.name;
}

}  // namespace troupe::base::json
