#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/clock.hpp"
#include "base/errors.hpp"
#include "registry/unjoined_node.hpp"

namespace troupe::node {

/// Names the first of these nodes of releases before 0.6.0, and the cure. Empty without any.
[[nodiscard]] std::string old_nodes_text(const std::set<std::string>& names);

/// Says why a node is not in one cluster with the others, and what to do about it. It keeps the
/// present failure of each address that the node dials, and forgets addresses that it dials no
/// more.
///
/// Owned by the cluster thread.
class JoinReport {
 public:
  /// What the registry knows.
  struct View {
    std::string address{};  ///< of this node
    bool is_member = false;
    registry::Hindrance hindrance = registry::Hindrance::none;
    std::vector<registry::UnjoinedNode> unjoined{};
    std::vector<std::string> seeds{};
  };

  explicit JoinReport(const base::Clock& clock) : clock_(clock) {}

  void note_dial(const std::string& address);
  void note_failure(const std::string& address, base::Error error);
  void note_success(const std::string& address);
  /// Call it now and then.
  void forget_old_dials();

  /// Why a node that is no member has not joined. Empty if nothing is known.
  [[nodiscard]] std::string reason(const View& view) const;
  /// The texts of the conditions with these names. Empty if the node does not have them.
  [[nodiscard]] std::string split(const View& view) const;
  [[nodiscard]] std::string foreign_seed(const View& view) const;

 private:
  struct Dial {
    base::TimePoint wanted_at{};
    std::optional<base::Error> failure{};
    base::TimePoint fails_until = base::time_never;
  };

  [[nodiscard]] const base::Error* failure_of(const std::string& address) const;
  [[nodiscard]] std::string failed_dial() const;
  [[nodiscard]] std::string cause_and_cure(const registry::UnjoinedNode& apart,
                                           const View& view) const;

  const base::Clock& clock_;
  std::map<std::string, Dial> dials_;
};

}  // namespace troupe::node
