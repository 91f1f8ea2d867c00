#pragma once

#include <chrono>
#include <map>
#include <set>
#include <vector>

#include "base/clock.hpp"
#include "base/ids.hpp"
#include "registry/member.hpp"

namespace troupe::registry {

/// Decides when names may move to even out the shares, and which members count for the shares.
///
/// Names wait until the members have stayed the same for a while, so that a scale-up moves each
/// name once. A node in a crash loop would keep them waiting for ever. So the wait ends after
/// `wait_max`, and from then on a member counts only when it has lasted for the quiet time itself.
///
/// Not thread-safe. A part of Names.
class QuietTime {
 public:
  using Now = base::TimePoint;
  static constexpr base::Duration wait_max = std::chrono::minutes{1};

  explicit QuietTime(base::Duration quiet) : quiet_(quiet) {}

  /// The members have changed. This node waits for `turn` longer than the first one.
  void restart(Now now, base::Duration turn);
  /// Takes Lives::staying() and Lives::members(). Returns true if left_out() has changed.
  bool follow(const std::vector<Member>& staying, const std::map<base::NodeId, Member>& members,
              Now now);

  [[nodiscard]] bool is_over(Now now) const { return is_overdue_ || now >= quiet_at_; }
  /// The members that do not count. Empty unless the wait was ended by `wait_max`.
  [[nodiscard]] const std::set<base::NodeId>& left_out() const { return left_out_; }

 private:
  struct Seen {
    Now since;
    bool has_lasted = false;
  };

  base::Duration quiet_;
  Now quiet_at_;    ///< unless the members change before
  Now overdue_at_;  ///< unless it is quiet before
  bool is_overdue_ = false;
  std::map<base::NodeId, Seen> seen_;
  std::set<base::NodeId> left_out_;
};

}  // namespace troupe::registry
