#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <span>
#include <string_view>
#include <utility>

#include "actors/message/chain.hpp"
#include "actors/message/envelope.hpp"
#include "actors/message/equal_bodies.hpp"
#include "actors/system/system_core.hpp"
#include "base/clock.hpp"
#include "base/ids.hpp"
#include "base/mutex.hpp"
#include "base/number_map.hpp"
#include "base/outcome.hpp"
#include "base/wire/record.hpp"
#include "node/routing/peer/brief_flows.hpp"

namespace troupe::node {

class NameDirectory;

/// The messages that one incarnation of another node sends to the actors and names of this one.
/// Each receiver has a flow of its own, so a slow one stops only those that send to it.
///
/// A flow begins with its first message. It may fill base::first_credit places, even in a full
/// mailbox. After that it gets places that are reserved for it: twice as many each time, but at
/// most `credit_max` and half of the free ones. So every message that the other node accepts has
/// its place. While a name has no holder here, its messages wait in its NameSink.
///
/// deliver(), done() and clear() belong to one thread at a time. Credits are told from any thread,
/// each while a lock is held, so that they stay in order. Shared by the router and timers. Call
/// lose() before the end.
class Inflow final : public std::enable_shared_from_this<Inflow> {
 public:
  static constexpr std::uint32_t credit_max = 32'768;
  /// A flow ends when nothing has come for this time, or for twice as long. As often the other node
  /// is told that a flow has ended, until it answers.
  static constexpr base::Duration idle_time = std::chrono::seconds{1};

  /// Sends a credit to the other node. Must neither fail nor wait, nor call this object.
  using Tell = std::function<void(const base::Credit&)>;

  Inflow(actors::SystemCore& system, NameDirectory& names, Tell tell)
      : system_(system), names_(names), tell_(std::move(tell)) {}
  ~Inflow();
  Inflow(const Inflow&) = delete;
  Inflow& operator=(const Inflow&) = delete;

  /// Puts the message into the mailbox of its target or, if there is a name, of the name's holder.
  /// As MessageSink::deliver(), but it returns mailbox_full only if the message alone is larger
  /// than the mailbox.
  [[nodiscard]] base::Outcome deliver(actors::Envelope&& message, std::string_view name = {});
  /// The same for several messages that fill one place each. Returns false if it has not taken
  /// them: deliver them one by one.
  [[nodiscard]] bool deliver(const actors::MessageChain::Common& common,
                             std::span<const base::ByteView> bodies, std::string_view name);
  /// The other node has ended a flow; see base::Credit::target. What it sends from now on begins a
  /// new one.
  void done(std::uint64_t target);
  /// The other node was lost: its places are free. Thread-safe; nothing is reserved afterwards.
  void lose();
  /// As lose(), and frees the flows. For the thread that delivers, which uses them without the lock.
  void clear();

  /// The number of flows.
  [[nodiscard]] std::size_t size() const;

 private:
  struct Flow;
  class Places;

  [[nodiscard]] bool count_as_brief(std::string_view name, std::uint32_t places);
  base::Outcome give_by_name(std::string_view name, actors::Envelope& ask);
  [[nodiscard]] Flow& flow_to(base::ActorId actor, std::string_view name);
  [[nodiscard]] Flow& find_flow(std::uint64_t target, std::string_view name);
  base::Outcome give(Flow& flow, actors::Envelope& message);
  void bind(Flow& flow, base::ActorId actor);
  /// Counts what has come. It may be time for more places.
  void note_came(Flow& flow, std::uint32_t places);
  void ask_for_places(Flow& flow);
  void grant(Flow& flow, std::uint32_t places) TROUPE_REQUIRES(mutex_);
  void end(Flow& flow, base::Outcome outcome) TROUPE_REQUIRES(mutex_);
  [[nodiscard]] std::size_t rounds() const TROUPE_REQUIRES(mutex_);
  void look_later() TROUPE_REQUIRES(mutex_);
  void look();
  void free_flows();

  actors::SystemCore& system_;
  NameDirectory& names_;
  const Tell tell_;
  /// The flow of the last message.
  Flow* last_ = nullptr;
  actors::EqualBodies bodies_;
  mutable base::Mutex mutex_;
  base::NumberMap<std::shared_ptr<Flow>> flows_ TROUPE_GUARDED_BY(mutex_);
  /// The flows in the order in which they are looked at, to find the idle ones.
  std::deque<std::weak_ptr<Flow>> looks_ TROUPE_GUARDED_BY(mutex_);
  /// None of them is in `flows_`.
  BriefFlows brief_ TROUPE_GUARDED_BY(mutex_);
  bool is_armed_ TROUPE_GUARDED_BY(mutex_) = false;
  bool is_lost_ TROUPE_GUARDED_BY(mutex_) = false;
};

}  // namespace troupe::node
