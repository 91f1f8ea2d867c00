#include "node/routing/permissions.hpp"

#include <algorithm>

#include "node/control_protocol.hpp"

namespace troupe::node {

using transport::Role;

namespace {

template <class... Messages>
void add(std::vector<Permission>& table, Role role) {
  (table.push_back({Messages::troupe_message_name(), role}), ...);
}

Role least_role(std::string_view name, std::uint32_t type) {
  if (name != control::actor_name) {
    return Role::operate;
  }
  const auto& table = control_permissions();
  const auto found = std::find_if(table.begin(), table.end(), [&](const Permission& one) {
    return base::fnv1a(one.message) == type;
  });
  return found == table.end() ? Role::member : found->role;
}

}  // namespace

const std::vector<Permission>& control_permissions() {
  static const std::vector<Permission> table = [] {
    using namespace control;
    std::vector<Permission> all;
    add<Status, NodeStats, Health, List, Tree, Types, Describe, Why, Ledger>(all, Role::observe);
    add<States, ReadState>(all, Role::operate);
    add<Spawn, Work, Start, Stop, EraseState, Recall, Drain, Cordon, Rebalance>(all, Role::admin);
    add<SetState>(all, Role::admin);
    return all;
  }();
  return table;
}

std::optional<std::string> refusal_for(const transport::PeerInfo& client, std::string_view name,
                                       std::uint32_t type) {
  if (name.empty()) {
    return "clients reach actors by name only";
  }
  const Role least = least_role(name, type);
  if (client.role >= least) {
    return std::nullopt;
  }
  return "this needs a key with the role " + std::string{transport::to_string(least)} +
         "; yours has the role " + std::string{transport::to_string(client.role)};
}

}  // namespace troupe::node
