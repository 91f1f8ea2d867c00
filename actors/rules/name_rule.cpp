#include "actors/rules/name_rule.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <span>

#include "base/text/suggest.hpp"
#include "base/wire/record.hpp"

namespace troupe::actors {

namespace {

constexpr std::size_t hosted_shown_max = 10;

/// Empty if no hosted name is near.
std::string guess_meant_name(const std::string& name, const std::vector<std::string>& hosted) {
  if (std::ranges::count(hosted, name + "/*") > 0) {
    return fmt::format("'{0}/*' is a pattern, so give find() a key, as in '{0}/7'.", name);
  }
  const std::size_t slash = name.rfind('/');
  if (slash == std::string::npos) {
    return base::did_you_mean(name, hosted);
  }
  const std::string stem = name.substr(0, slash);
  if (std::ranges::count(hosted, stem) > 0) {
    return fmt::format("'{0}' is a single name. For an actor for each key, host '{0}/*'.", stem);
  }
  const std::string pattern = base::did_you_mean(stem + "/*", hosted);
  return pattern.empty() ? base::did_you_mean(name, hosted) : pattern;
}

}  // namespace

std::string broken_key_rule(std::string_view name) {
  if (name.size() > base::record_name_bytes_max) {
    return "a name with its key has at most " + std::to_string(base::record_name_bytes_max) +
           " bytes, not " + std::to_string(name.size()) + "; shorten or hash the key";
  }
  if (name.ends_with('/')) {
    return "the key of '" + std::string{name} + "' is empty; a key has at least one byte";
  }
  if (name.starts_with("system/batch/")) {
    return "no node keeps batches: start the nodes with --store";
  }
  if (name.starts_with("system/schedule/")) {
    return "no node keeps schedules: start the nodes with --store";
  }
  return {};
}

std::string broken_topic_rule(std::string_view topic) {
  const std::size_t bytes_max = base::record_name_bytes_max - std::string_view{topic_prefix}.size();
  if (topic.empty() || topic.size() > bytes_max) {
    return "the name of a topic has 1 to " + std::to_string(bytes_max) + " bytes, not " +
           std::to_string(topic.size());
  }
  return {};
}

std::string explain_unknown_name(const std::string& name, const std::vector<std::string>& hosted) {
  if (std::string rule = broken_key_rule(name); !rule.empty()) {
    return rule;
  }
  const std::string guess = guess_meant_name(name, hosted);
  const std::span shown{hosted.data(), std::min(hosted.size(), hosted_shown_max)};
  return fmt::format(
      "no actor has the name '{}', and no node hosts it: {} The cluster hosts {}{}", name,
      guess.empty() ? "check its spelling, and that a node calls host() before it starts." : guess,
      fmt::join(shown, ", "),
      hosted.empty()                 ? "nothing"
      : hosted.size() > shown.size() ? " and more"
                                     : "");
}

}  // namespace troupe::actors
