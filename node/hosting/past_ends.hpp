#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <string>
#include <utility>

#include "actors/rules/exit_reason.hpp"
#include "base/clock.hpp"
#include "protocol/control_protocol.hpp"

namespace troupe::node {

/// Remembers how the last `kept_max` named actors of this node ended, for `troupe why`. Not
/// thread-safe.
class PastEnds {
 public:
  static constexpr std::size_t kept_max = 256;

  struct End {
    control::NameRow where;  ///< as it was
    actors::ExitReason reason = actors::ExitReason::stopped;
    std::string text;  ///< for a person
    base::TimePoint at;
  };

  void add(End end) {
    if (ends_.size() == kept_max) {
      ends_.pop_front();
    }
    ends_.push_back(std::move(end));
  }
  /// The last end of an actor with this name, or null. Valid until add().
  [[nodiscard]] const End* find(const std::string& name) const {
    const auto found = std::find_if(ends_.rbegin(), ends_.rend(),
                                    [&](const End& end) { return end.where.name == name; });
    return found == ends_.rend() ? nullptr : &*found;
  }

 private:
  std::deque<End> ends_;
};

}  // namespace troupe::node
