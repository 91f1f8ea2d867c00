#include <fmt/format.h>
#include <fmt/ranges.h>

// This copy of toml++ has a namespace of its own (cmake/sealed_libraries.cmake), so its code comes
// from the headers.
#undef TOML_HEADER_ONLY
#undef TOML_SHARED_LIB
#include <toml++/toml.h>

#include <algorithm>
#include <fstream>
#include <functional>
#include <sstream>

#include "base/text/suggest.hpp"
#include "node/child/command_template.hpp"
#include "node/child/own_program.hpp"
#include "node/config/config_sources.hpp"
#include "node/config/pool_settings.hpp"

namespace troupe::node::detail {

namespace {

/// Reads the settings of a parsed file. Tables may group them: `level` in [log] is log-level,
/// `timeout` in [drain] is drain-timeout, `listen` in [http] is http. [node] adds no prefix. Each
/// key in [labels] is a label, and each table in [pools] is a pool of commands.
class FileReader {
 public:
  explicit FileReader(std::string path) : path_(std::move(path)) {}

  std::optional<Mistake> read(const toml::table& table, const std::string& prefix = {}) {
    for (const auto& [name, node] : table) {
      const std::string key = prefix + with_dashes(std::string{name.str()});
      const auto line = name.source().begin.line;
      auto mistake = read_one(key, node, line);
      if (mistake) {
        return mistake;
      }
    }
    return {};
  }

  GivenSettings take() { return std::move(given_); }

 private:
  static std::string with_dashes(std::string key) {
    std::replace(key.begin(), key.end(), '_', '-');
    return key;
  }

  std::optional<Mistake> read_one(const std::string& key, const toml::node& node, unsigned line) {
    if (const toml::table* section = node.as_table()) {
      if (key == "labels" || key == "label" || key == "node-labels") {
        return read_labels(*section);
      }
      if (key == "pools") {
        return read_pools(*section);
      }
      if (key == "node") {
        return read(*section);
      }
      if (key == "log" || key == "drain" || key == "http") {
        return read(*section, key + "-");
      }
      return unknown(key, line, true);
    }
    const Setting* setting = find_setting(key == "http-listen" ? "http" : key);
    if (setting == nullptr) {
      return unknown(key, line, false);
    }
    Given given{{}, Source::file, place(line, key)};
    const auto fits = [&](const toml::node& one) { return has_type_of(*setting, one); };
    if ((node.is_array() && !setting->takes_many()) || !read_texts(node, fits, given.values)) {
      return Mistake{fmt::format("{}: {} is not allowed here", given.place, type_of(node)),
                     fmt::format("{} must be {}", setting->key, setting->allowed),
                     example(*setting, Source::file)};
    }
    if (!given_.emplace(setting->key, given).second) {
      return Mistake{fmt::format("{}: given twice", given.place),
                     fmt::format("the file sets {} in another place too", setting->key),
                     "remove one of the two"};
    }
    return {};
  }

  std::optional<Mistake> read_labels(const toml::table& labels) {
    for (const auto& [name, node] : labels) {
      const auto value = node.value<std::string>();
      const unsigned line = name.source().begin.line;
      const std::string key{name.str()};
      if (!node.is_string() || !value) {
        return Mistake{fmt::format("{}: {} is not allowed here", place(line, key), type_of(node)),
                       "a label's value is a string", fmt::format("{} = \"a\"", key)};
      }
      Given& given =
          given_.try_emplace("label", Given{{}, Source::file, place(line, "labels")}).first->second;
      given.is_whole = true;
      given.values.push_back(key + "=" + *value);
    }
    return {};
  }

  std::optional<Mistake> read_pools(const toml::table& pools) {
    constexpr const char* todo = "[pools.thumbs] and below it command = \"convert {from} {to}\"";
    for (const auto& [name, pool] : pools) {
      if (!pool.is_table()) {
        return Mistake{fmt::format("{}: {} is not allowed here",
                                   place(name.source().begin.line, std::string{name.str()}),
                                   type_of(pool)),
                       "each pool is a table", todo};
      }
      for (const auto& [key, node] : *pool.as_table()) {
        const std::string option = with_dashes(std::string{key.str()});
        const std::string at = place(key.source().begin.line, option);
        if (std::string why = read_pool_key(std::string{name.str()}, option, node, at);
            !why.empty()) {
          return Mistake{fmt::format("{} of the pool '{}' is not allowed", at, name.str()),
                         std::move(why), "correct this line"};
        }
      }
    }
    return {};
  }

  /// Turns the key into values of `pool` or `pool-option`. Returns why it is not allowed, or nothing.
  std::string read_pool_key(const std::string& pool, const std::string& key, const toml::node& node,
                            const std::string& at) {
    std::vector<std::string> texts;
    const auto fits = [&](const toml::node& one) {
      return one.is_number() || one.is_string() || (key == "blame" && node.is_boolean());
    };
    if (!read_texts(node, fits, texts)) {
      return "its value is a string, a number, or an array of these";
    }
    const bool is_command = key == "command";
    if (is_command && node.is_array()) {
      texts = {join_command(texts)};
    } else if (node.is_array() && key != "env" && key != "fields") {
      texts = {fmt::format("{}", fmt::join(texts, ","))};
    }
    for (const std::string& text : texts) {
      const std::string value = pool + (is_command ? "" : "." + key) + "=" + text;
      Config trial;  // now, while the line is known
      if (auto why = (is_command ? take_pool : take_pool_option)(value, trial); !why.empty()) {
        return why;
      }
      given_.try_emplace(is_command ? "pool" : "pool-option", Given{{}, Source::file, at})
          .first->second.values.push_back(value);
    }
    return {};
  }

  /// Of a value, or of each one in an array. False if one of them does not fit.
  static bool read_texts(const toml::node& node, const std::function<bool(const toml::node&)>& fits,
                         std::vector<std::string>& texts) {
    if (const toml::array* array = node.as_array()) {
      return std::all_of(array->begin(), array->end(), [&](const toml::node& one) {
        return !one.is_array() && read_texts(one, fits, texts);
      });
    }
    if (node.is_integer()) {
      texts.push_back(std::to_string(node.value_or(std::int64_t{0})));
    } else if (node.is_floating_point()) {
      texts.push_back(fmt::format("{}", node.value_or(0.0)));
    } else if (node.is_boolean()) {
      texts.emplace_back(node.value_or(true) ? "true" : "false");
    } else {
      texts.push_back(node.value_or(std::string{}));
    }
    return fits(node);
  }

  static bool has_type_of(const Setting& setting, const toml::node& node) {
    switch (setting.kind) {
      case ValueKind::number: return node.is_integer();
      case ValueKind::flag: return node.is_boolean();
      case ValueKind::ratio: return node.is_number() || node.is_string();
      default: return node.is_string() || (node.is_integer() && setting.key == "memory");
    }
  }

  static std::string_view type_of(const toml::node& node) {
    switch (node.type()) {
      case toml::node_type::string: return "a string";
      case toml::node_type::integer: return "an integer";
      case toml::node_type::floating_point: return "a float";
      case toml::node_type::boolean: return "a boolean";
      case toml::node_type::array: return "this array";
      case toml::node_type::table: return "a table";
      default: return "a date or time";
    }
  }

  Mistake unknown(const std::string& key, unsigned line, bool is_section) const {
    std::vector<std::string> known = setting_keys();
    if (is_section) {
      known = {"node", "log", "drain", "http", "labels", "pools"};
    }
    const std::string closest = base::closest(key, known);
    return {fmt::format("{}: there is no {} '{}'", place(line), is_section ? "section" : "setting",
                        key),
            fmt::format("known are {}", fmt::join(known, ", ")),
            closest.empty() ? "remove it" : fmt::format("did you mean '{}'?", closest)};
  }

  [[nodiscard]] std::string place(unsigned line, const std::string& key = {}) const {
    return fmt::format("{}:{}", path_, line) + (key.empty() ? "" : ": " + key);
  }

  std::string path_;
  GivenSettings given_;
};

/// toml++ follows the parts of a dotted key by recursion, without a bound.
constexpr std::ptrdiff_t dots_max = 10'000;

std::ptrdiff_t count_dots(const std::string& text) {
  std::ptrdiff_t dots = 0;
  std::istringstream lines{text};
  for (std::string line; std::getline(lines, line);) {
    const bool is_comment = line.starts_with('#') && line.find_first_of("\"'") == std::string::npos;
    dots += is_comment ? 0 : std::count(line.begin(), line.end(), '.');
  }
  return dots;
}

/// A worker with a process of its own gets the text that its node has read, because a deployment
/// may have replaced the file.
std::optional<std::string> text_of_config_file(const std::string& path) {
  if (const WorkerOrder* order = OwnProgram::get().order(); order && order->texts.contains(path)) {
    return order->texts.at(path);
  }
  std::ifstream in{path, std::ios::binary};
  std::string text(file_bytes_max + 1, '\0');
  in.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (!in.eof() && in.fail()) {
    return std::nullopt;
  }
  text.resize(static_cast<std::size_t>(in.gcount()));
  OwnProgram::get().keep_text(path, text);
  return text;
}

}  // namespace

base::Result<GivenSettings, Mistake> read_file(const std::string& path) {
  const std::optional<std::string> read = text_of_config_file(path);
  if (!read) {
    return Mistake{fmt::format("the configuration file '{}' cannot be read", path),
                   "there is no such file, or this user may not read it",
                   "--config or TROUPE_CONFIG with the path of a TOML file"};
  }
  const std::string& text = *read;
  if (text.size() > file_bytes_max) {
    return Mistake{fmt::format("the configuration file '{}' is too large", path),
                   fmt::format("a configuration has at most {} bytes", file_bytes_max),
                   "check whether this is the right file"};
  }
  if (count_dots(text) > dots_max) {
    return Mistake{fmt::format("the configuration file '{}' is nested too deeply", path),
                   fmt::format("a configuration has at most {} dots", dots_max),
                   "check whether this is the right file"};
  }
  try {
    FileReader reader{path};
    if (auto mistake = reader.read(toml::parse(text, path))) {
      return *mistake;
    }
    return reader.take();
  } catch (const toml::parse_error& error) {
    return Mistake{fmt::format("{}:{}: this is not TOML", path, error.source().begin.line),
                   std::string{error.description()},
                   "correct this line; https://toml.io says how the format looks"};
  }
}

}  // namespace troupe::node::detail
