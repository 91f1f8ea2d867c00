#include "node/routing/unknown_names.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <span>

#include "actors/rules/name_rule.hpp"
#include "base/text/suggest.hpp"

namespace troupe::node {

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

std::string UnknownNames::explain(const std::string& name, const std::vector<std::string>& hosted) {
  if (std::string rule = actors::broken_key_rule(name); !rule.empty()) {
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

bool UnknownNames::should_warn(std::string_view name, base::TimePoint now) {
  const base::MutexLock lock{mutex_};
  if (now >= period_ends_) {
    period_ends_ = now + period;
    warned_.clear();
  }
  return warned_.size() < warnings_max && warned_.emplace(name.substr(0, name.find('/'))).second;
}

}  // namespace troupe::node
