#include "base/json/json.hpp"

// The parser asserts that strtod() has read a whole number. That fails in a locale whose decimal
// point has several bytes; see number_in_any_locale().
#define JSON_ASSERT(condition) static_cast<void>(0)

#include <algorithm>
#include <clocale>
#include <cstdlib>
#include <nlohmann/json.hpp>
#include <set>

#include "base/text/characters.hpp"

namespace troupe::base::json {

namespace {

using Json = nlohmann::ordered_json;

/// The parser puts the first byte of the locale's decimal point into the token. Its own value lacks
/// the fraction if that point has more bytes.
double number_in_any_locale(double parsed, const std::string& token) {
  const std::size_t point = token.find_first_not_of("0123456789+-eE");
  if (point == std::string::npos || token[point] == '.') {
    return parsed;
  }
  static const locale_t classic = ::newlocale(LC_ALL_MASK, "C", nullptr);
  std::string text = token;
  text[point] = '.';
  return ::strtod_l(text.c_str(), nullptr, classic);
}

/// Builds a Value from the parser's events; returning false ends the parsing.
class Builder final : public nlohmann::json_sax<nlohmann::json> {
 public:
  bool null() override { return add(Value{}); }
  bool boolean(bool value) override { return add(Value{value}); }
  bool number_integer(number_integer_t value) override { return add(Value{value}); }
  bool number_unsigned(number_unsigned_t value) override { return add(Value{value}); }
  bool number_float(number_float_t value, const string_t& text) override {
    if (text.find_first_not_of("-0123456789") == string_t::npos) {
      return fail("expected an int of at most 64 bits, got " + abridged(text, 40));
    }
    value = number_in_any_locale(value, text);
    // The linker may have taken the parser's own check from a program with -ffast-math.
    if (!__builtin_isfinite(value)) {
      return fail("expected a float of at most 64 bits, got " + abridged(text, 40));
    }
    return add(Value{value});
  }
  bool string(string_t& value) override { return add(Value{std::move(value)}); }
  bool binary(binary_t&) override { return fail("binary"); }

  bool start_object(std::size_t) override { return open(Value{Value::Object{}}); }
  bool end_object() override {
    auto& fields = std::get<Value::Object>(open_.back().data);
    std::set<std::string_view> names;
    for (auto field = fields.begin(); field != fields.end(); ++field) {
      const auto is_same = [&](const Value::Field& other) { return other.name == field->name; };
      // A few names are compared sooner than a set is built.
      if (fields.size() <= 16 ? std::any_of(fields.begin(), field, is_same)
                              : !names.insert(field->name).second) {
        fields.back().name = field->name;  // for the path in the error
        return fail("given twice");
      }
    }
    return close();
  }
  bool start_array(std::size_t) override { return open(Value{Value::List{}}); }
  bool end_array() override { return close(); }

  bool key(string_t& name) override {
    auto& fields = std::get<Value::Object>(open_.back().data);
    if (open_.size() == 1) {  // inner objects may be very many
      fields.reserve(8);
    }
    fields.emplace_back().name = std::move(name);
    return true;
  }

  bool parse_error(std::size_t, const std::string&,
                   const nlohmann::json::exception& error) override {
    std::string text = error.what();
    const auto start = text.find("parse error at ");
    problem_ = start == std::string::npos ? text : "at " + text.substr(start + 15);
    return false;
  }

  base::Result<Value> take(bool complete) {
    if (!complete) {
      return base::Error{code_, abridged(problem_)};
    }
    return std::move(root_);
  }

 private:
  bool add(Value&& value) {
    if (open_.empty()) {
      root_ = std::move(value);
    } else if (auto* list = std::get_if<Value::List>(&open_.back().data)) {
      list->push_back(std::move(value));
    } else {
      std::get<Value::Object>(open_.back().data).back().value = std::move(value);
    }
    return true;
  }
  bool open(Value&& container) {
    if (open_.size() == json_depth_max) {
      return fail("expected at most " + std::to_string(json_depth_max) + " nested levels");
    }
    open_.push_back(std::move(container));
    return true;
  }
  bool close() {
    Value done = std::move(open_.back());
    open_.pop_back();
    return add(std::move(done));
  }
  bool fail(const std::string& what) {
    std::string path;
    for (const auto& one : open_) {
      path += '/';
      const auto* list = one.list();
      path += list ? std::to_string(list->size())
                   : (one.object()->empty() ? "" : one.object()->back().name);
    }
    code_ = base::Errc::invalid_argument;
    problem_ = path.empty() ? what : path + ": " + what;
    return false;
  }

  Value root_;
  std::vector<Value> open_;
  base::Errc code_ = base::Errc::malformed;
  std::string problem_;
};

Json to_library(const Value& value) {
  return std::visit(
      [](const auto& held) -> Json {
        using Held = std::remove_cvref_t<decltype(held)>;
        if constexpr (std::is_same_v<Held, std::monostate>) {
          return nullptr;
        } else if constexpr (std::is_same_v<Held, Value::List>) {
          Json list = Json::array();
          for (const auto& element : held) {
            list.push_back(to_library(element));
          }
          return list;
        } else if constexpr (std::is_same_v<Held, Value::Object>) {
          Json object = Json::object();
          auto& fields = object.template get_ref<Json::object_t&>();
          fields.reserve(held.size());
          std::set<std::string_view> names;  // the library would search all fields for each
          for (const auto& field : held) {
            Json& path = names.insert(field.name).second
                             ? fields.emplace_back(field.name, nullptr).second
                             : fields[field.name];
            path = to_library(field.value);
          }
          return object;
        } else if constexpr (std::is_same_v<Held, double>) {
          return __builtin_isfinite(held) ? Json(held) : Json(nullptr);  // also with -ffast-math
        } else {
          return held;
        }
      },
      value.data);
}

}  // namespace

base::Result<Value> parse_json(std::string_view text) {
  if (text.find('\0') != std::string_view::npos) {  // the library takes it for the end
    return base::Error{base::Errc::malformed, "it has a zero byte; write it in UTF-8"};
  }
  Builder builder;
  const bool complete = nlohmann::json::sax_parse(text, &builder);
  return builder.take(complete);
}

std::string to_json(const Value& value, JsonStyle style) {
  const auto is_plain = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
  if (const auto* plain = std::get_if<std::string>(&value.data);
      plain != nullptr && std::all_of(plain->begin(), plain->end(), is_plain)) {
    return '"' + *plain + '"';
  }
  const std::string text = to_library(value).dump(style == JsonStyle::indented ? 2 : -1, ' ', false,
                                                  Json::error_handler_t::replace);
  // The library leaves U+007F to U+009F and layout controls as they are; terminals obey them.
  constexpr std::string_view digits = "0123456789abcdef";
  std::string out;
  for (const char c : text) {
    const auto code = static_cast<unsigned char>(c);
    if (code >= 0x80 && code < 0xA0 && out.ends_with('\xC2')) {
      out.back() = '\\';
      out += {'u', '0', '0', digits[code / 16], digits[code % 16]};
    } else if (code == 0x7F) {
      out += "\\u007f";
    } else {
      out += c;
      if (const std::size_t at = out.size() - 3;
          code >= 0x80 && out.size() >= 3 && starts_with_layout_control({&out[at], 3})) {
        out.replace(at, 3, escaped({&out[at], 3}));
      }
    }
  }
  return out;
}

}  // namespace troupe::base::json
