#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/actor_system.hpp"
#include "node/hosting/hosted_kinds.hpp"
#include "protocol/control_protocol.hpp"
#include "registry/cluster.hpp"

namespace troupe::node {

/// The record of a name, for the command line and HTTP.
[[nodiscard]] control::NameRow row_of(const registry::Record& record);
/// Whether a record is a slot with one name: neither a part of a pattern nor a tree.
[[nodiscard]] bool is_single(const std::string& record);

/// Where the registry keeps a name.
struct NameLocation {
  std::string kind;  ///< that hosts the name; empty if no message can start it
  std::string slot;  ///< the name of the record; empty if the name can have none
  bool is_single = true;
};

/// This node's way to the registry: its open requests, and its reports about the slots that it
/// holds.
///
/// Owned by the cluster thread. Each request ends in one call of its `done`. Every function that
/// changes the registry may carry out its events before it returns.
///
/// A request that starts or stops a name ends only when its result outlives a power cut. If the
/// store goes back before that, it fails with `unavailable`. The claim of a slot and a claim with a
/// Grant do not wait for the disk: a message or the program makes them again.
class Claims {
 public:
  struct Registry {
    std::function<registry::Cluster&()> cluster;  ///< another one after the node has joined again
    std::function<void(registry::Effects)> carry_out;
    /// See NamesAccess::when_synced().
    std::function<void(std::function<void(bool is_kept)>)> when_synced;
  };
  using Done = std::function<void(const base::Result<control::NameRow>&)>;
  /// Takes a name that was granted to this node, in place of the usual start.
  using Grant = std::function<void(const registry::Record&)>;
  /// Of a command that a stored actor has given: Lease::boot() at that time. If the store goes
  /// back, the command fails, and the actor's next holder gives it again unless it is lost (G15).
  using Origin = std::optional<std::uint64_t>;
  static constexpr base::Duration grant_wait_max = std::chrono::seconds{10};

  Claims(Registry registry, actors::ActorSystem& system, const HostedKinds& hosted)
      : registry_(std::move(registry)), system_(system), hosted_(hosted) {}

  /// Claims a name without "*". With `grant`, it fails with timed_out after grant_wait_max.
  void claim(registry::Claim claim, Done done, Grant grant = nullptr);
  /// Claims the slot of a hosted name.
  void claim_slot(const NameLocation& location, Done done);
  /// See registry::Cluster::keep().
  void keep(const NameLocation& location, const registry::Keep& keep, Done done);
  /// Ends when the name is free.
  void withdraw(const std::string& name, Done done);
  /// Calls `then` when the record is as new as this call, or after grant_wait_max.
  void look_up(const std::string& record, std::function<void()> then);
  /// `done` may be empty. An event that was lost keeps its request when it is noted again.
  void note(registry::TreeEvent event, Done done = nullptr, Origin origin = {});
  /// See registry::Cluster::set().
  void set(registry::Settings change, Done done = [](const auto& /*unused*/) {});

  void report_bound(const std::string& slot, std::uint64_t epoch, base::ActorId actor);
  void report_failed(const std::string& slot, std::uint64_t epoch, const std::string& why);
  void report_stopped(const std::string& slot, std::uint64_t epoch,
                      std::vector<std::string> resumed = {});
  /// The state of this name has a higher epoch than its slot. Asks for higher epochs, which ends
  /// this incarnation. Returns false if that has been tried too often.
  [[nodiscard]] bool report_outdated(const std::string& name);
  void give_away(const std::string& slot, std::uint64_t epoch,
                 std::vector<std::string> resumed = {}, base::NodeId target = {},
                 bool is_failing = false);

  /// Returns true if a request has taken the name, or has ended before it was granted.
  bool on_granted(const registry::StartHere& command);
  void on_done(const registry::ClaimDone& done);
  /// The node has left or ends: requests fail with `closed`, and nothing is reported any more.
  void close();

  [[nodiscard]] bool may_be_lost(Origin origin) const;
  [[nodiscard]] static base::Error lost_command();
  [[nodiscard]] bool is_closed() const { return is_closed_; }
  /// Whether a result waits for the disk.
  [[nodiscard]] bool awaits_sync() const { return unsynced_ > 0; }
  [[nodiscard]] const registry::Cluster& cluster() const { return registry_.cluster(); }
  [[nodiscard]] NameLocation location_of(const std::string& name) const;
  /// The record of the name's slot, or null.
  [[nodiscard]] const registry::Record* record_of(const std::string& name) const;
  /// The names of this kind have gone to a pattern. They need at least this epoch there.
  void set_epoch_min(const std::string& kind, std::uint64_t epoch);
  /// The node joins again, perhaps with another store. Its slots will be younger anyway.
  void reset_epochs() { epochs_min_.clear(); }
  /// The epoch of a name in a slot with this one. 0 stays 0.
  [[nodiscard]] std::uint64_t epoch_of(const std::string& name, std::uint64_t slot_epoch) const;

 private:
  /// What the result of a request outlives.
  enum class Lasts : std::uint8_t { process, power_cut };
  struct Request {
    Done done;
    Grant grant;
    Lasts lasts = Lasts::power_cut;
    std::optional<registry::TreeEvent> event{};  ///< noted again if the store loses it
    Origin origin{};                             ///< of that event
  };

  /// Returns the token, or 0 if the request has failed already.
  std::uint64_t open(Done done, Lasts lasts, Grant grant = nullptr);
  void on_synced(const registry::ClaimDone& done, bool is_kept);
  void finish(const registry::ClaimDone& done);
  [[nodiscard]] base::TimePoint now() const { return system_.clock().now(); }

  const Registry registry_;
  actors::ActorSystem& system_;
  const HostedKinds& hosted_;
  std::map<std::uint64_t, Request> requests_;
  std::map<std::string, std::uint64_t> epochs_min_;  ///< by kind
  std::uint64_t last_token_ = 0;
  std::size_t unsynced_ = 0;     ///< results that wait for the disk
  std::uint32_t raises_ = 0;     ///< of the epochs, in a row
  std::uint64_t raised_by_ = 0;  ///< the incarnation that asked last
  base::TimePoint raised_at_;
  bool is_closed_ = false;
};

}  // namespace troupe::node
