#include "cli/payload/yaml.hpp"

#include <algorithm>
#include <array>

#include "base/text/classic_locale.hpp"
#include "cli/payload/json.hpp"

namespace troupe::cli {

namespace {

/// A word that YAML 1.1 and 1.2 both read as this very string.
bool is_plain(const std::string& text) {
  static constexpr std::array<std::string_view, 9> reserved{"true", "false", "yes", "no", "on",
                                                            "off",  "null",  "y",   "n"};
  std::string lower = text;
  std::ranges::transform(lower, lower.begin(), base::ascii_lower);
  return !text.empty() && base::is_ascii_letter(text.front()) &&
         lower.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_-.") == std::string::npos &&
         !std::ranges::contains(reserved, lower);
}

/// A JSON string, without the characters that YAML forbids or takes for line breaks.
std::string double_quoted(const Value& text) {
  static constexpr std::pair<std::string_view, std::string_view> escapes[] = {
      {"\xE2\x80\xA8", "\\u2028"}, {"\xE2\x80\xA9", "\\u2029"}, {"\xEF\xBB\xBF", "\\ufeff"},
      {"\xEF\xBF\xBE", "\\ufffe"}, {"\xEF\xBF\xBF", "\\uffff"}};
  std::string out;
  for (const char c : to_json(text)) {
    out += c;
    for (const auto& [raw, escape] : escapes) {
      if (c == raw.back() && out.ends_with(raw)) {
        out.replace(out.size() - raw.size(), raw.size(), escape);
      }
    }
  }
  return out;
}

std::string scalar(const Value& value) {
  if (const auto* text = value.text()) {
    return is_plain(*text) ? *text : double_quoted(value);
  }
  std::string text = to_json(value);  // null, numbers, empty list, empty object
  const std::size_t mark = text.find_first_of(".e");
  if (std::holds_alternative<double>(value.data) && mark != std::string::npos && text[mark] == 'e') {
    text.insert(mark, ".0");  // YAML 1.1 reads 1e-05 as a text
  }
  return text;
}

bool is_block(const Value& value) {
  const auto* list = value.list();
  const auto* object = value.object();
  return (list && !list->empty()) || (object && !object->empty());
}

std::string block_text(const Value& block, const std::string& indent) {
  std::string out;
  const auto add = [&](const std::string& head, const Value& item) {
    out += indent + head;
    out += is_block(item) ? "\n" + block_text(item, indent + "  ") : " " + scalar(item) + "\n";
  };
  if (const auto* list = block.list()) {
    for (const auto& element : *list) {
      add("-", element);
    }
  } else {
    for (const auto& field : *block.object()) {
      constexpr std::size_t implicit_key_max = 1000;
      const std::string key = scalar(Value{field.name});
      add((key.size() > implicit_key_max ? "? " + key + "\n" + indent : key) + ":", field.value);
    }
  }
  return out;
}

}  // namespace

std::string to_yaml(const Value& value) {
  return is_block(value) ? block_text(value, "") : scalar(value) + "\n";
}

}  // namespace troupe::cli
