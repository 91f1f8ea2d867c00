#include "node/control/lost_nodes.hpp"

#include <algorithm>
#include <functional>
#include <string_view>
#include <utility>

#include "base/wire/message.hpp"

namespace troupe::node {

namespace {

constexpr std::string_view lost_node_setting = "lost/";

std::string setting_of_lost(const std::string& name) {
  return std::string{lost_node_setting} + name;
}

/// A node that was declared down on its way out has left on purpose.
bool has_returned_or_left(const control::LostNode& node,
                          const std::vector<registry::Member>& members) {
  return std::ranges::any_of(members, [&](const registry::Member& member) {
    return member.id.name == node.name &&
           (member.state == registry::MemberState::left
                ? member.id.incarnation >= node.incarnation
                : is_live(member) && member.id.incarnation > node.incarnation);
  });
}

}  // namespace

void LostNodes::note_down(const registry::Member& member, base::WallTime now) {
  unstored_[member.id.name] = {member.id.name, member.id.incarnation, member.address, now};
}

void LostNodes::follow(const registry::Record* record) {
  const std::uint64_t revision = record != nullptr ? record->revision : 0;
  if (std::exchange(revision_, revision) != revision) {
    stored_.clear();
    for (const auto& [key, value] : registry::settings_in(record, lost_node_setting)) {
      stored_[key.substr(lost_node_setting.size())] =
          base::from_wire<control::LostNode>(value).value_or({});
    }
  }
  std::erase_if(unstored_, [this](const auto& own) {
    const auto stored = stored_.find(own.first);
    return stored != stored_.end() && stored->second.incarnation >= own.second.incarnation;
  });
}

registry::Settings LostNodes::remove(const std::string& name) {
  unstored_.erase(name);
  return {{setting_of_lost(name), base::Bytes{}}};
}

registry::Settings LostNodes::change(const std::vector<registry::Member>& members) {
  std::erase_if(unstored_,
                [&](const auto& own) { return has_returned_or_left(own.second, members); });
  registry::Settings change;
  for (const auto& [name, node] : stored_) {
    change[setting_of_lost(name)] = {};
  }
  std::vector<control::LostNode> kept = all(members);
  std::ranges::stable_sort(kept, std::greater{}, &control::LostNode::since);
  for (std::size_t index = 0; index < kept.size(); ++index) {
    const control::LostNode& node = kept[index];
    if (index >= nodes_max) {
      unstored_.erase(node.name);
    } else if (unstored_.contains(node.name)) {
      change[setting_of_lost(node.name)] = base::to_wire(node);
    } else {
      change.erase(setting_of_lost(node.name));
    }
  }
  return change;
}

std::vector<control::LostNode> LostNodes::all(const std::vector<registry::Member>& members) const {
  std::map<std::string, control::LostNode> known = unstored_;
  known.insert(stored_.begin(), stored_.end());
  std::vector<control::LostNode> lost;
  for (auto& [name, node] : known) {
    if (!has_returned_or_left(node, members)) {
      lost.push_back(std::move(node));
    }
  }
  return lost;
}

}  // namespace troupe::node
