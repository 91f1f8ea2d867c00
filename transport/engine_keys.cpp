#include <map>
#include <utility>

#include "base/log.hpp"
#include "transport/engine.hpp"

namespace troupe::transport {

/// Connections whose key is no longer allowed end now. The session with a node stays: the node may
/// have a new key. If it does not come back, the failure detector declares it down.
void Engine::use_keys(Keys keys, base::TimePoint now) {
  carrier_.use_keys(keys);
  allowed_ = std::move(keys.allowed);
  std::map<base::NodeId, base::Error> revoked;
  for (auto& [connection, inbound] : inbounds_) {
    if (inbound.peer == nullptr || inbound.refused) {
      continue;
    }
    const PeerInfo& peer = inbound.peer->link->peer();
    auto error = check_key(inbound.key, peer.is_client, peer.id.name);
    if (!error && peer.is_client &&
        (peer.role != rights_of(inbound.key).role ||
         peer.patterns != rights_of(inbound.key).patterns ||
         peer.key_name != rights_of(inbound.key).name)) {
      error = base::Error{base::Errc::unavailable, "the role of the key has changed"};
    }
    if (error) {
      revoked.insert_or_assign(peer.id, *error);
      if (!peer.is_client) {
        refuse(connection, inbound, {base::Errc::unavailable, error->context});
      }
    }
  }
  for (const auto& [id, error] : revoked) {
    base::log(base::LogLevel::warn, "transport", "{} is cut off: {}", id.text(), error.context);
    Peer& peer = *find(id);
    if (peer.is_client()) {
      cut(id, error);
      continue;
    }
    peer.has_shown_key = false;
    const auto dial = dials_.find(peer.dial_address);
    if (dial != dials_.end() && dial->second.peer == id) {
      for (std::size_t lane = 0; lane < lane_count; ++lane) {
        fail_line(dial->second, lane, {base::Errc::unavailable, error.context}, now);
      }
    }
  }
}

std::optional<base::Error> Engine::check_key(const std::string& key, bool is_client,
                                             const std::string& name) const {
  if (!allowed_) {
    return std::nullopt;
  }
  if (!is_client) {
    return allowed_->check_node(key, name);
  }
  const base::Error stranger{base::Errc::refused, "the key of this client is not allowed here"};
  return allows(key) ? std::nullopt : std::optional{stranger};
}

AllowedKey Engine::rights_of(const std::string& key) const {
  return allowed_ ? *allowed_->find(key) : AllowedKey{.role = Role::admin};
}

/// The dial that was answered under this name, if its node has not shown its own key yet.
const Engine::Dial* Engine::claimed_by(const base::NodeId& id) const {
  for (const auto& [address, dial] : dials_) {
    if (dial.claimed == id) {
      return &dial;
    }
  }
  return nullptr;
}

/// Repeats the hello where this node has answered before it showed its key.
void Engine::believe(const base::NodeId& id) {
  for (auto& [address, dial] : dials_) {
    if (dial.claimed == id) {
      dial.claimed = {};
      if (dial.lines[0].state == LineState::greeting) {
        greet(dial, 0);
      }
    }
  }
}

}  // namespace troupe::transport
