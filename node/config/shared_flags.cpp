#include "node/config/shared_flags.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>
#include <utility>

namespace troupe::node::detail {

namespace {

/// Never add to this list: later settings are --troupe-KEY only.
constexpr std::array<std::string_view, 5> shared_keys{"gateway", "http-pages", "otlp",
                                                      "trace-ratio", "lease"};

/// One use of a shared flag.
struct SharedFlag {
  std::ptrdiff_t first = 0;  ///< its place among the arguments
  std::ptrdiff_t words = 1;
  Given given;
};

/// The first use from the place `from` on. Arguments behind `--` are the program's alone.
std::optional<SharedFlag> find_shared(const Setting& setting,
                                      const std::vector<std::string>& arguments,
                                      std::ptrdiff_t from) {
  const std::string name = "--" + std::string{setting.key};
  const auto end = std::ranges::find(arguments, "--");
  for (auto word = arguments.begin() + from; word < end; ++word) {
    SharedFlag flag{word - arguments.begin(), 1, {{""}, Source::flag, name}};
    std::string& value = flag.given.values.front();
    if (word->starts_with(name + "=")) {
      value = word->substr(name.size() + 1);
    } else if (*word != name) {
      continue;
    } else if (setting.kind == ValueKind::flag) {
      value = "true";
    } else if (word + 1 < end && !word[1].starts_with("--")) {
      value = word[1];
      flag.words = 2;
    }
    return flag;
  }
  return std::nullopt;
}

/// Empty if the node can use the flag.
std::string why_unusable(const Setting& setting, const SharedFlag& flag, Config config) {
  if (flag.given.values.front().empty()) {
    return "it has no value";
  }
  if (const auto taken = detail::apply(setting, flag.given, config); !taken.ok()) {
    return taken.error().why;
  }
  const bool needs_http = setting.key == "gateway" ? config.gateway : setting.key == "http-pages";
  return needs_http && config.http.empty() ? "the node has no --http" : "";
}

/// Whether the other settings show that a usable flag is meant for the node.
bool is_for_node_alone(const Setting& setting, const Config& config) {
  if (setting.key == "lease") {
    return !config.seeds.empty() || !config.store.empty() || !config.data.empty();
  }
  return setting.key != "trace-ratio" || !config.otlp.empty();
}

}  // namespace

std::optional<Given> claim_shared_flag(const Setting& setting, Config& config) {
  if (std::ranges::count(shared_keys, setting.key) == 0) {
    return std::nullopt;
  }
  std::vector<std::string>& arguments = config.arguments;
  std::optional<Given> claimed;
  std::vector<std::string> words;
  std::ptrdiff_t from = 0;
  while (auto flag = find_shared(setting, arguments, from)) {
    from = flag->first;
    if (!why_unusable(setting, *flag, config).empty()) {
      from += flag->words;
      continue;
    }
    const auto first = arguments.begin() + from;
    words.insert(words.end(), first, first + flag->words);
    arguments.erase(first, first + flag->words);
    claimed = std::move(flag->given);
  }
  if (!is_for_node_alone(setting, config)) {
    // Behind the others, because a program of bb915d7 finds its own arguments by their places.
    arguments.insert(std::ranges::find(arguments, "--"), words.begin(), words.end());
  }
  return claimed;
}

std::vector<std::string> unclaimed_shared_flags(const Config& config) {
  std::vector<std::string> warnings;
  for (const std::string_view key : shared_keys) {
    const Setting& setting = *find_setting(key);
    const auto flag = find_shared(setting, config.arguments, 0);
    if (const auto why = flag ? why_unusable(setting, *flag, config) : ""; !why.empty()) {
      warnings.push_back(fmt::format(
          "--{0} is left to the program, and the node ignores it: {1}. To set the node's, write "
          "--troupe-{0}",
          key, why));
    }
  }
  return warnings;
}

}  // namespace troupe::node::detail
