#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "actors/actor_system.hpp"
#include "node/control_protocol.hpp"
#include "node/hosting/hosted_kinds.hpp"
#include "registry/cluster.hpp"

namespace troupe::node {

/// The record of a name, for the command line and HTTP.
[[nodiscard]] control::NameRow row_of(const registry::Record& record);
/// Whether a record is a slot with one name: neither a part of a pattern nor a tree.
[[nodiscard]] bool is_single(const std::string& record);

/// Where the registry keeps a name.
struct Place {
  std::string kind;  ///< that hosts the name; empty if no message can start it
  std::string slot;  ///< the name of the record; empty if the name can have none
  bool is_single = true;
};

/// This node's way to the registry: its open requests, and its reports about the slots that it
/// holds.
///
/// Owned by the cluster thread. Each request ends in one call of its `done`. Every function that
/// changes the registry may carry out its events before it returns.
class Claims {
 public:
  struct Registry {
    std::function<registry::Cluster&()> cluster;  ///< another one after the node has joined again
    std::function<void(registry::Effects)> carry_out;
  };
  using Done = std::function<void(const base::Result<control::NameRow>&)>;
  /// Takes a name that was granted to this node, in place of the usual start.
  using Grant = std::function<void(const registry::Record&)>;
  static constexpr base::Duration grant_wait_max = std::chrono::seconds{10};

  Claims(Registry registry, actors::ActorSystem& system, const HostedKinds& hosted)
      : registry_(std::move(registry)), system_(system), hosted_(hosted) {}

  /// Claims a name without "*". With `grant`, it fails with timed_out after grant_wait_max.
  void claim(registry::Claim claim, Done done, Grant grant = nullptr);
  /// Claims the slot of a hosted name. `placement` counts for a slot with one name.
  void claim_slot(const Place& place, const std::string& placement, Done done);
  /// See registry::Cluster::keep().
  void keep(const Place& place, const registry::Keep& keep, Done done);
  /// Ends when the name is free.
  void withdraw(const std::string& name, Done done);
  /// `done` may be empty. An event that was lost keeps its request when it is noted again.
  void note(registry::TreeEvent event, Done done = nullptr);

  void report_bound(const std::string& slot, std::uint64_t epoch, base::ActorId actor);
  void report_failed(const std::string& slot, std::uint64_t epoch, const std::string& why);
  void report_stopped(const std::string& slot, std::uint64_t epoch,
                      std::vector<std::string> resumed = {});
  /// The state of this name has a higher epoch than its slot. Asks for higher epochs, which ends
  /// this life. Returns false if that has been tried too often.
  [[nodiscard]] bool report_outdated(const std::string& name);
  void give_away(const std::string& slot, std::uint64_t epoch,
                 std::vector<std::string> resumed = {});

  /// Returns true if a request has taken the name, or has ended before it was granted.
  bool on_granted(const registry::StartHere& order);
  void on_done(const registry::ClaimDone& done);
  /// The node has left or ends: requests fail with `closed`, and nothing is reported any more.
  void close();

  [[nodiscard]] bool is_closed() const { return is_closed_; }
  [[nodiscard]] const registry::Cluster& cluster() const { return registry_.cluster(); }
  [[nodiscard]] Place place_of(const std::string& name) const;
  /// The record of the name's slot, or null.
  [[nodiscard]] const registry::Record* record_of(const std::string& name) const;

 private:
  struct Request {
    Done done;
    Grant grant;
  };

  /// Returns the token, or 0 if the request has failed already.
  std::uint64_t open(Done done, Grant grant = nullptr);
  [[nodiscard]] base::TimePoint now() const { return system_.clock().now(); }

  const Registry registry_;
  actors::ActorSystem& system_;
  const HostedKinds& hosted_;
  std::map<std::uint64_t, Request> requests_;
  std::uint64_t last_token_ = 0;
  std::uint32_t raises_ = 0;     ///< of the epochs, in a row
  std::uint64_t raised_by_ = 0;  ///< the incarnation that asked last
  base::TimePoint raised_at_;
  bool is_closed_ = false;
};

}  // namespace troupe::node
