#include "node/routing/client_gate.hpp"

#include <ranges>
#include <utility>

#include "node/routing/peer/stream_grants.hpp"
#include "node/routing/peer_sink.hpp"
#include "node/routing/remote_sink.hpp"
#include "protocol/control_protocol.hpp"

namespace troupe::node {

namespace {

/// Python names its connections py-PROCESS-CONNECTION; see docs/wire-protocol.md. Empty for any
/// other name.
std::string process_of_client(const std::string& name) {
  return name.starts_with("py-") ? name.substr(0, name.rfind('-')) : "";
}

}  // namespace

ClientGate::ClientGate(actors::SystemCore& system, NameDirectory& names)
    : system_(system), names_(names), grants_(std::make_shared<StreamGrants>(system.clock())) {}

void ClientGate::add(const std::shared_ptr<transport::Link>& link) {
  auto asks = std::make_shared<ClientAsks>(system_, link,
                                           link->peer().patterns.empty() ? nullptr : grants_);
  const base::MutexLock lock{mutex_};
  asks->set_intake(intake_for(*asks));
  clients_[link->peer().id] = std::move(asks);
}

std::shared_ptr<ClientAsks> ClientGate::find(const base::NodeId& client) const {
  const base::MutexLock lock{mutex_};
  const auto found = clients_.find(client);
  return found == clients_.end() ? nullptr : found->second;
}

void ClientGate::remove(const base::NodeId& client) {
  if (const std::shared_ptr<ClientAsks> asks = find(client)) {
    asks->end();
  }
  const base::MutexLock lock{mutex_};
  clients_.erase(client);
}

std::vector<std::shared_ptr<ClientAsks>> ClientGate::all() const {
  const base::MutexLock lock{mutex_};
  return std::ranges::to<std::vector>(std::views::values(clients_));
}

void ClientGate::set_intake(ClientIntake intake) {
  intake_ = intake;
  const base::MutexLock lock{mutex_};
  working_.clear();
  std::vector<ClientAsks*> others;
  for (const auto& [id, asks] : clients_) {
    if (!asks->is_worker()) {
      others.push_back(asks.get());
      continue;
    }
    asks->set_intake(intake);
    const ClientAsks::Debts debts = asks->debts();
    // At the end only messages count, or workers that connect again would keep the node for ever.
    if (!is_closed_ && (debts.at_workers > 0 || intake != ClientIntake::no_orders)) {
      working_.insert(process_of_client(id.name));
    }
  }
  working_.erase("");
  for (ClientAsks* const asks : others) {
    asks->set_intake(intake_for(*asks));
  }
}

/// A worker's handlers ask on other connections of its process, which may know no other node.
ClientIntake ClientGate::intake_for(const ClientAsks& client) const {
  return working_.contains(process_of_client(client.name())) ? ClientIntake::all : intake_.load();
}

void ClientGate::close() {
  is_closed_ = true;
  set_intake(ClientIntake::no_orders);
}

void ClientGate::advance() {
  auto earlier = std::exchange(marks_, {});
  for (const auto& asks : all()) {
    asks->advance([&](const std::string& name) {
      return has_arrived(name, marks_[{asks, name}] = earlier[{asks, name}]);
    });
  }
}

/// Whether no message through another node can overtake what this one has taken for the name.
bool ClientGate::has_arrived(const std::string& name, Mark& mark) {
  // The control service passes a Publish on. Only its answer tells that it has.
  if (name == control::actor_name || names_.parked_for(name) > 0) {
    mark = {};
    return false;
  }
  const actors::AnyRef known = names_.known_ref(name);
  auto* const holder = known ? dynamic_cast<PeerSink*>(known.sink()->reached({}).sink) : nullptr;
  if (holder == nullptr) {
    return true;  // they are in a mailbox here, which moves ahead of all that comes later
  }
  const PeerSink::Pin remote{*holder};
  if (!remote) {
    return false;  // they end with that node, or wait for the next holder
  }
  const transport::LinkProgress link = remote->progress();
  if (mark.node != holder->peer()) {
    mark = {holder->peer(), link.queued_bytes};
  }
  return link.acknowledged_bytes >= mark.bytes;
}

ClientAsks::Debts ClientGate::debts() const {
  ClientAsks::Debts sum;
  for (const auto& asks : all()) {
    const ClientAsks::Debts own = asks->debts();
    for (const auto& [name, count] : own.messages) {
      sum.messages[name] += count;
    }
    sum.orders += own.orders;
    sum.at_workers += own.at_workers;
    sum.has_early_work |= own.has_early_work;
    sum.may_get_work |= own.may_get_work;
    sum.unread_bytes += own.unread_bytes;
  }
  return sum;
}

}  // namespace troupe::node
