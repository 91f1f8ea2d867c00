#include "base/json/type_text.hpp"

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

/// Takes types off the front of a text.
class Parser {
 public:
  explicit Parser(std::string_view text) : rest_(text) {}

  bool type(TypeText& result, std::size_t depth) {
    const std::string_view word = take_word();
    if (word.empty() || depth > depth_max) {
      return false;
    }
    if (!rest_.starts_with('<')) {
      result.kind = Kind::structure;
      for (const auto& simple : simple_types) {
        if (simple.name == word) {
          result = {simple.kind, {}, simple.min, simple.max, simple.float_max, {}};
          return true;
        }
      }
      result.name = std::string{word};
      return true;
    }
    for (const auto& [name, kind] : outer_kinds) {
      if (name == word) {
        result.kind = kind;
        rest_.remove_prefix(1);
        return type(result.inner.emplace_back(), depth + 1) && take_close();
      }
    }
    // TROUPE_MESSAGE may name a template with its parameters, such as Stamped<T>.
    result.kind = Kind::structure;
    result.name = word;
    return is_ascii_upper(word.front()) && take_arguments(result.name);
  }
  [[nodiscard]] bool at_end() const { return rest_.empty(); }

 private:
  std::string_view take_word() {
    std::size_t length = 0;
    while (length < rest_.size() && rest_[length] != '<' && rest_[length] != '>' &&
           rest_[length] > ' ' && rest_[length] <= '~') {
      ++length;
    }
    const std::string_view word = rest_.substr(0, length);
    rest_.remove_prefix(length);
    return word;
  }
  bool take_arguments(std::string& name) {
    int open = 0;
    for (; !rest_.empty() && (open > 0 || rest_.front() != '>'); rest_.remove_prefix(1)) {
      open += rest_.front() == '<' ? 1 : rest_.front() == '>' ? -1 : 0;
      name += rest_.front();
    }
    return open == 0;
  }
  bool take_close() {
    if (!rest_.starts_with('>')) {
      return false;
    }
    rest_.remove_prefix(1);
    return true;
  }

  std::string_view rest_;
};

}  // namespace

base::Result<TypeText> parse_type(std::string_view text) {
  Parser parser{text};
  TypeText type;
  if (!parser.type(type, 1) || !parser.at_end()) {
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
