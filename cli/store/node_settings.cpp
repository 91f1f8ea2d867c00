#include "cli/store/node_settings.hpp"

#include <fmt/format.h>
#include <toml++/toml.h>

#include <algorithm>
#include <fstream>
#include <utility>

namespace troupe::cli {

namespace {

constexpr std::size_t settings_bytes_max = 1U << 20U;
/// toml++ follows the parts of a dotted key by recursion, without a bound.
constexpr std::ptrdiff_t settings_dots_max = 10'000;

Problem unusable_settings(const std::string& path, std::string why) {
  return {ExitCode::configuration, "the file '" + path + "' of TROUPE_CONFIG cannot be used",
          std::move(why), "correct the file or the variable, or give --store and --cluster"};
}

Checked<NodeSettings> settings_in_table(const toml::table& table, const std::string& path) {
  NodeSettings settings;
  for (const auto& [key, value] :
       {std::pair{"cluster", &settings.cluster}, std::pair{"store", &settings.store},
        std::pair{"data", &settings.data}}) {
    const auto in_section = table["node"][key];
    if (in_section && table.contains(key)) {
      return unusable_settings(path, fmt::format("it sets {} twice", key));
    }
    const auto found = in_section ? in_section : table[key];
    if (found && !found.is_string()) {
      return unusable_settings(path, fmt::format("{} must be a string", key));
    }
    if (found && found.as_string()->get().empty()) {
      return unusable_settings(path, fmt::format("{} is empty", key));
    }
    *value = found.value_or(std::string{});
  }
  return settings;
}

}  // namespace

Checked<NodeSettings> read_node_settings(const std::string& path) {
  std::ifstream file{path, std::ios::binary};
  std::string text(settings_bytes_max + 1, '\0');
  file.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (file.fail() && !file.eof()) {
    return unusable_settings(path, "there is no such file, or this user may not read it");
  }
  text.resize(static_cast<std::size_t>(file.gcount()));
  if (text.size() > settings_bytes_max || std::ranges::count(text, '.') > settings_dots_max) {
    return unusable_settings(path, fmt::format("it has more than {} bytes or {} dots",
                                               settings_bytes_max, settings_dots_max));
  }
  try {
    return settings_in_table(toml::parse(text, path), path);
  } catch (const toml::parse_error& error) {
    return unusable_settings(path, fmt::format("line {} is not TOML: {}", error.source().begin.line,
                                               error.description()));
  }
}

}  // namespace troupe::cli
