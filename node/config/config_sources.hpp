#pragma once

#include <charconv>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/errors.hpp"
#include "node/config/config.hpp"

namespace troupe::node::detail {

/// `lines` may be repeated like `list`, but commas belong to its values. A variable has one value a
/// line, and the values of all sources add up. A `place` is a text that must not be empty, not even
/// in a variable. An `action` takes no value.
enum class ValueKind { text, place, number, flag, list, pairs, ratio, lines, action };

/// A setting, for all sources.
struct Setting {
  std::string_view key;  ///< the name of the flag without its dashes, and the key in the file
  ValueKind kind = ValueKind::text;
  std::string_view placeholder;  ///< in the help
  std::string_view allowed;      ///< completes "KEY must be …"
  std::string_view example;      ///< a value that is allowed
  std::string_view help;

  [[nodiscard]] bool needs_value() const {
    return kind != ValueKind::flag && kind != ValueKind::action;
  }
  [[nodiscard]] bool takes_many() const {
    return kind == ValueKind::list || kind == ValueKind::pairs || kind == ValueKind::lines;
  }
};

/// It names the file, so it has a flag and a variable, but no key.
inline constexpr Setting file_setting{
    "config", ValueKind::place, "FILE", "a file", "node.toml", "read settings from this TOML file"};

[[nodiscard]] const std::vector<Setting>& settings();
/// Null for a key that does not exist.
[[nodiscard]] const Setting* find_setting(std::string_view key);
[[nodiscard]] std::vector<std::string> setting_keys();

enum class Source { flag, environment, file };

/// "TROUPE_LOG_LEVEL" for "log-level".
[[nodiscard]] std::string variable_of(std::string_view key);
/// An example of the setting, in the form of that source.
[[nodiscard]] std::string example(const Setting& setting, Source source);

/// The unchecked values of a setting from one source. Flags are "true" or "false", pairs are
/// "KEY=VALUE".
struct Given {
  std::vector<std::string> values;
  Source source = Source::flag;
  std::string place;  ///< "--workers", "TROUPE_WORKERS", "node.toml:3: workers"
  bool is_whole = false;  ///< commas belong to the values
};
using GivenSettings = std::map<std::string, Given, std::less<>>;

/// A mistake of the user: what is wrong, why, and what to do.
struct Mistake {
  std::string what;
  std::string why;
  std::string todo;

  [[nodiscard]] std::string text() const;
};

/// For an empty value with which the node would run without its store, its keys or its file.
[[nodiscard]] Mistake empty_place(const Setting& setting, const Given& given);

/// The parsed arguments. --help and --version set `text`.
struct CommandLine {
  GivenSettings given;            ///< with `file_setting`
  std::vector<std::string> rest;  ///< the program's own arguments, in their order
  std::optional<std::string> text;
  std::uint64_t check_states = 0;
};

/// `arguments` without the program's name. The help text uses `program`.
[[nodiscard]] base::Result<CommandLine, Mistake> read_flags(
    const std::string& program, const std::vector<std::string>& arguments, Config::Program whose);

/// A TOML file of at most `file_bytes_max`.
inline constexpr std::size_t file_bytes_max = 1U << 20U;
[[nodiscard]] base::Result<GivenSettings, Mistake> read_file(const std::string& path);

/// Checks the values of a setting and stores them.
[[nodiscard]] base::Result<void, Mistake> apply(const Setting& setting, const Given& given,
                                                Config& config);

/// The parts of "a,b,c", without empty ones.
[[nodiscard]] std::vector<std::string> split(std::string_view list, char separator = ',');
/// The seeds of "m1,m2:7401", each with its scheme and its port. A wrong one stays as it is.
[[nodiscard]] std::vector<std::string> full_seeds(const std::string& list);
/// "512M", "1.5 GiB", "2gb", or bytes. The units are powers of 1024, as for Docker and systemd.
[[nodiscard]] std::optional<std::uint64_t> parse_size(const std::string& text);

template <class T>
using Word = std::pair<std::string_view, T>;

// These three return whether the text is allowed. If not, `to` may have any value.
template <class Number>
bool read_between(const std::string& text, Number min, Number max, Number& to) {
  const char* const end = text.data() + text.size();
  const auto read = std::from_chars(text.data(), end, to);
  return read.ec == std::errc{} && read.ptr == end && to >= min && to <= max;
}
bool read_time_between(const std::string& text, base::Duration min, base::Duration max,
                       base::Duration& to);
bool read_word(const std::string& text, const auto& words, auto& to) {
  for (const auto& [word, value] : words) {
    if (word == text) {
      to = value;
      return true;
    }
  }
  return false;
}

inline constexpr std::uint32_t http_threads_max = 64;

/// Why a value is not allowed, or empty if it is. These checks depend on no other setting.
[[nodiscard]] std::string why_not_name(const std::string& name);
[[nodiscard]] std::string why_not_listen(const std::string& address);
[[nodiscard]] std::string why_not_advertise(const std::string& address);
[[nodiscard]] std::string why_not_seed(const std::string& seed);
[[nodiscard]] std::string why_not_http(const std::string& address);
[[nodiscard]] std::string why_not_label(const std::string& pair);

}  // namespace troupe::node::detail
