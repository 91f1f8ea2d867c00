#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <unordered_map>
#include <vector>

#include "node/hosting/catalog.hpp"
#include "registry/tree.hpp"

namespace troupe::node {

/// Lets the names of a tree end in reverse order in a drain, if no node stays that could go on with
/// them. A name that moves waits for nobody. Owned by the cluster thread.
class StopOrder : private HostingParts {
 public:
  /// Nodes that are stopped together know of each other after this time.
  static constexpr base::Duration news_time = std::chrono::milliseconds{100};
  /// At the end of a drain; at most an eighth of it.
  static constexpr base::Duration last_saves_time = std::chrono::milliseconds{2500};

  explicit StopOrder(const HostingParts& parts) : HostingParts(parts) {}

  /// The order holds until the time is nearly over, so that one long handler cannot cost the others
  /// their last saves. It outlasts the mail of a last node, for which the actors stay too.
  void begin_drain(base::Duration time);
  /// The name has another entry in its tree, or a new actor.
  void on_changed(const std::string& name);
  void on_moved(const std::string& record) { sequences_.erase(record); }
  /// A name that has to end before this one, or null.
  [[nodiscard]] const registry::TreeName* awaited_by(const registry::Tree& tree,
                                                     const registry::TreeName& name);

 private:
  struct Sequence {
    std::vector<std::string> names;  ///< see registry::start_sequence()
    std::unordered_map<std::string, std::size_t> indexes;
    std::size_t ended_from = 0;  ///< the names from this index on run nowhere
  };

  [[nodiscard]] Sequence& sequence_of(const registry::Tree& tree, const std::string& name);
  [[nodiscard]] bool may_stop_for_good(const std::string& name) const;
  [[nodiscard]] bool is_about_to_end(const registry::TreeName& name) const;

  base::TimePoint knows_leavers_at_{};
  base::TimePoint holds_until_ = base::TimePoint::min();
  std::map<std::string, Sequence> sequences_;  ///< by the record of the tree
};

}  // namespace troupe::node
