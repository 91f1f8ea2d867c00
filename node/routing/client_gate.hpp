#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/mutex.hpp"
#include "node/routing/name_directory.hpp"
#include "node/routing/peer/client_asks.hpp"

namespace troupe::node {

/// The connected clients of a node, and which of their requests it still takes (G12).
///
/// The transport calls add(), find() and remove(). The drain calls the others, on one thread.
class ClientGate {
 public:
  ClientGate(actors::SystemCore& system, NameDirectory& names);

  void add(const std::shared_ptr<transport::Link>& link);
  /// Null if there is no such client.
  [[nodiscard]] std::shared_ptr<ClientAsks> find(const base::NodeId& client) const;
  void remove(const base::NodeId& client);

  [[nodiscard]] ClientIntake intake() const { return intake_; }
  /// Also for clients that connect later. Those in the process of a busy worker are spared, so call
  /// it again and again.
  void set_intake(ClientIntake intake);
  /// Sets the last intake, and spares nobody.
  void close();
  /// Call it every few milliseconds; see ClientAsks::advance().
  void advance();
  /// The sum for all clients.
  [[nodiscard]] ClientAsks::Debts debts() const;
  /// Whoever reads a stream for a client, also by HTTP, holds this until its end.
  [[nodiscard]] std::shared_ptr<void> stream() const { return streams_; }
  [[nodiscard]] bool has_streams() const { return streams_.use_count() > 1; }
  /// Thread-safe.
  [[nodiscard]] StreamGrants& stream_grants() const { return *grants_; }

 private:
  /// A place in the link to another node.
  struct Mark {
    base::NodeId node;
    std::uint64_t bytes = 0;
  };

  [[nodiscard]] std::vector<std::shared_ptr<ClientAsks>> all() const;
  [[nodiscard]] ClientIntake intake_for(const ClientAsks& client) const TROUPE_REQUIRES(mutex_);
  [[nodiscard]] bool has_arrived(const std::string& name, Mark& mark);

  actors::SystemCore& system_;
  NameDirectory& names_;
  std::atomic<ClientIntake> intake_{ClientIntake::all};
  std::map<std::pair<std::shared_ptr<ClientAsks>, std::string>, Mark> marks_;
  const std::shared_ptr<void> streams_ = std::make_shared<char>();
  const std::shared_ptr<StreamGrants> grants_;  ///< shared with the clients
  bool is_closed_ = false;
  mutable base::Mutex mutex_;
  std::set<std::string> working_ TROUPE_GUARDED_BY(mutex_);  ///< processes
  std::map<base::NodeId, std::shared_ptr<ClientAsks>> clients_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node
