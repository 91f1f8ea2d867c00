#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/hosting/locator.hpp"
#include "node/loop/cluster_tasks.hpp"
#include "node/migration/silent_peers.hpp"

namespace troupe::node {

/// A slot, with the epoch of its new holder.
struct MovedSlot {
  std::string name;
  std::uint64_t epoch = 0;
  TROUPE_MESSAGE(MovedSlot, name, epoch)
};
/// From the new holder to the former one. The reply follows the last message for these slots.
struct PassMessages {
  using Reply = bool;
  std::vector<MovedSlot> slots;
  TROUPE_MESSAGE(PassMessages, slots)
};
/// From the former holder to each member. The reply follows the last message for these slots.
struct HoldMessages {
  using Reply = bool;
  std::vector<MovedSlot> slots;
  TROUPE_MESSAGE(HoldMessages, slots)
};

/// Empties the old way to a slot before the new one opens, so that a planned move keeps the order
/// of each sender. All nodes hold their messages back while the slot's record is `starting`.
///
/// 1. The new holder asks the former one to pass its messages on.
/// 2. The former holder asks each member to confirm that it sends no more. New holders that ask
///    meanwhile share the next round.
/// 3. It passes on what it has, and replies.
/// 4. The new holder opens the slot. Messages from other nodes go first there; see
/// NameSink::Origin.
///
/// Owned by the cluster thread. Each step takes as long as its links need. If a node is down or
/// silent, the slot opens without it.
class Handover : private HostingParts {
 public:
  using Then = std::function<void()>;

  Handover(const HostingParts& parts, Locator& locator) : HostingParts(parts), locator_(locator) {}

  /// Calls `open` when the former holder has no more messages for a slot that this node has got.
  void take(const registry::Record& slot, const Then& open);
  void on(const PassMessages& request, const Then& reply);
  void on(const HoldMessages& request, const Then& reply) {
    tasks_.spawn(stop_sending(request.slots, reply));
  }

  void begin_drain() { is_leaving_ = true; }
  /// This node leaves, and must stay until the next holder of the slot has its messages.
  void owe(const std::string& slot) { owed_.insert(slot); }
  /// The same for a slot that moves before a drain, because one may begin meanwhile.
  void follow(const registry::Record& slot);
  [[nodiscard]] bool owes_messages();
  /// The nodes that are heard, and with which a handover is not finished.
  [[nodiscard]] std::set<base::NodeId> unfinished_with();
  /// The next holders that have failed while the messages of this node were on their way to them.
  [[nodiscard]] std::set<base::NodeId> failed_holders();
  /// Also those that no slot waits for any more.
  [[nodiscard]] std::size_t open_requests() const { return open_requests_.size(); }
  /// The other members, but for those that SilentPeers finds.
  [[nodiscard]] std::set<base::NodeId> heard_members();

 private:
  struct Batch {
    PassMessages request;
    std::vector<Then> opens;
  };
  using Slots = std::vector<MovedSlot>;
  struct Pass {
    Slots slots;
    Then reply;
  };
  /// Messages that this node has passed on.
  struct Passed {
    std::shared_ptr<RemoteSink> to;
    std::uint64_t queued_bytes = 0;  ///< of that link, behind the last one
  };

  Task<> take_from(base::NodeId former);
  Task<> hand_over();
  Task<> pass_on(Slots slots, Then reply);
  Task<> stop_sending(Slots slots, Then reply);
  Task<bool> await_records(Slots slots);
  template <class Request>
  Task<> ask(std::set<base::NodeId> nodes, Request request);
  template <class Request>
  Task<> send(base::NodeId node, Request request, Signal end);
  void note_passed(const base::NodeId& holder);
  void forget_arrived();
  /// Null unless the slot waits for this holder.
  [[nodiscard]] const registry::Record* find_starting(const MovedSlot& slot) const;
  [[nodiscard]] base::TimePoint now() const { return system_.clock().now(); }

  ClusterTasks tasks_{loop_, system_};
  Locator& locator_;
  std::map<base::NodeId, Batch> batches_;  ///< by former holder
  std::set<std::string> owed_;
  std::vector<Pass> passes_;          ///< for which the members have not been asked yet
  std::optional<Signal> last_round_;  ///< raised when the members have confirmed
  std::multiset<base::NodeId> open_requests_;
  std::map<base::NodeId, Passed> passed_;  ///< in a drain, until they are acknowledged
  bool is_leaving_ = false;
  SilentPeers silent_;
};

}  // namespace troupe::node
