#include "cli/payload/yaml.hpp"

#include <algorithm>
#include <array>
#include <cctype>

#include "cli/payload/json.hpp"

namespace troupe::cli {

namespace {

/// A word that YAML 1.1 and 1.2 both read as this very string.
bool is_plain(const std::string& text) {
  static constexpr std::array<std::string_view, 9> reserved{"true", "false", "yes", "no", "on",
                                                            "off",  "null",  "y",   "n"};
  if (text.empty() || std::isalpha(static_cast<unsigned char>(text.front())) == 0) {
    return false;
  }
  std::string lower;
  for (const char c : text) {
    const auto letter = static_cast<unsigned char>(c);
    if (letter > 0x7F || (std::isalnum(letter) == 0 && c != '_' && c != '-' && c != '.')) {
      return false;
    }
    lower += static_cast<char>(std::tolower(letter));
  }
  return std::find(reserved.begin(), reserved.end(), lower) == reserved.end();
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

void write(const Value& value, const std::string& indent, std::string& out);

/// What follows "name:" or "-".
void write_after(const Value& value, const std::string& indent, std::string& out) {
  if (!is_block(value)) {
    out += " " + scalar(value) + "\n";
    return;
  }
  out += "\n";
  write(value, indent + "  ", out);
}

void write(const Value& value, const std::string& indent, std::string& out) {
  if (!is_block(value)) {
    out += indent + scalar(value) + "\n";
  } else if (const auto* list = value.list()) {
    for (const auto& element : *list) {
      out += indent + "-";
      write_after(element, indent, out);
    }
  } else {
    for (const auto& field : *value.object()) {
      constexpr std::size_t implicit_key_max = 1000;
      const std::string key = scalar(Value{field.name});
      out += indent + (key.size() > implicit_key_max ? "? " + key + "\n" + indent : key) + ":";
      write_after(field.value, indent, out);
    }
  }
}

}  // namespace

std::string to_yaml(const Value& value) {
  std::string out;
  write(value, "", out);
  return out;
}

}  // namespace troupe::cli
