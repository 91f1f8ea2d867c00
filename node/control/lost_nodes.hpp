#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/clock.hpp"
#include "protocol/control_protocol.hpp"
#include "registry/member.hpp"
#include "registry/record.hpp"

namespace troupe::node {

/// The nodes that went down, until they return or an operator removes them. Membership forgets them
/// after an hour, so they lie in the settings of the cluster, which also outlast its restart.
///
/// Not thread-safe. Has no I/O: its owner stores change(). Keeps the latest `nodes_max`, because
/// nodes may come under ever new names.
class LostNodes {
 public:
  static constexpr std::size_t nodes_max = 100;

  void note_down(const registry::Member& member, base::WallTime now);
  /// Reads the settings if they have changed. `record` is null if the cluster has none.
  void follow(const registry::Record* record);
  /// The change of the settings that forgets this node.
  [[nodiscard]] registry::Settings remove(const std::string& name);

  /// What the settings lack, or have too much. Each node may store it, so none has to survive.
  [[nodiscard]] registry::Settings change(const std::vector<registry::Member>& members);
  /// Sorted by name.
  [[nodiscard]] std::vector<control::LostNode> all(
      const std::vector<registry::Member>& members) const;
  [[nodiscard]] bool is_empty() const { return stored_.empty() && unstored_.empty(); }

 private:
  std::map<std::string, control::LostNode> stored_;
  std::map<std::string, control::LostNode> unstored_;
  std::uint64_t revision_ = 0;  ///< of the settings in stored_
};

}  // namespace troupe::node
