#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "actors/jobs/run_tracker.hpp"
#include "base/log.hpp"
#include "node/names/store_identity.hpp"
#include "node/node_core.hpp"
#include "transport/address.hpp"

// A living node was declared down, because the network was cut or it stood still; or its address
// has changed. It stops its named actors and joins again. Its other actors continue.

namespace troupe::node {

using base::LogLevel;

namespace {

/// How long to wait for the named actors. A running handler cannot be interrupted.
constexpr base::Duration stop_wait_max = std::chrono::seconds{10};

}  // namespace

void NodeCore::follow_address() {
  if (ending_ || drain_.has_begun() || self_down_) {
    return;
  }
  // A new life costs the named actors their memory. So a member keeps its address while it is
  // alone, as on a laptop that changes its network; and always if that is loopback.
  const auto needs_address = [this](const registry::Member& member) {
    return member.id.name != config_.name && member.state != registry::MemberState::left;
  };
  const std::string present = transport_.address();
  const auto parsed = transport::parse_address(present);
  const bool is_needed = std::ranges::any_of(cluster_->members(), needs_address) ||
                         transport_.is_address_wrong() || !cluster_->unjoined().empty();
  if (has_joined_ && ((parsed.ok() && parsed->is_loopback()) || !is_needed)) {
    return;
  }
  if (const std::string next = transport_.next_address(); next != present) {
    apply(cluster_->on_new_address(next, clock_.now()));
  }
}

void NodeCore::on_self_down(const registry::SelfDown& down) {
  if (ending_ || drain_.has_left()) {
    return;
  }
  if (drain_.is_running()) {
    drain_.finish();  // the other nodes have its names already
    return;
  }
  if (down.cause == registry::SelfDown::Cause::store_went_back) {
    base::log(LogLevel::error, "node",
              "the store went back to an earlier state, so acknowledged changes may be lost; all "
              "named actors start again from what it has, with higher epochs");
  }
  const std::vector<std::string> held = hosting_.held_names();
  const std::string what = down.cause == registry::SelfDown::Cause::new_address
                               ? "this node began a new life"
                           : down.cause == registry::SelfDown::Cause::gave_way
                               ? "this node gave way"
                               : "the cluster declared this node down";
  base::log(LogLevel::warn, "node", "{} ({}); joining again{}{}", what, down.reason,
            held.empty() ? "" : "; stopping its named actors: ", fmt::join(held, ", "));
  // The other causes are no faults of this node's machine or network.
  if (down.cause == registry::SelfDown::Cause::other) {
    steadiness_.note_lost_life(id(), cluster_->members(), clock_.now());
  }
  self_down_ = down;
  last_end_ = what + ": " + down.reason;
  system_.core().lease().end_life();
  has_joined_ = false;
  knows_names_ = false;
  {
    base::MutexLock lock{mutex_};
    ready_ = false;
    not_ready_because_ = "not joined yet; " + last_end_;
  }
  names_.expect_all();
  (void)system_.timers().add(clock_.now() + stop_wait_max, [this, down] {
    if (self_down_ && self_down_->incarnation == down.incarnation) {
      join_again();
    }
  });
  loop_.post([this] { join_again_when_stopped(); });  // after the orders to stop the actors
}

void NodeCore::join_again_when_stopped() {
  if (self_down_ && hosting_.catalog().slots().empty()) {
    join_again();
  }
}

void NodeCore::join_again() {
  const registry::SelfDown down = *std::exchange(self_down_, std::nullopt);
  if (ending_ || drain_.has_left()) {
    return;
  }
  hosting_.reset();
  // Their senders begin these jobs again elsewhere, and no cancel would ever reach them here (G20).
  system_.core().runs().stop_all("its node was declared down");
  names_.expect_all();  // again, because actors have stopped since
  names_access_.leave();
  departed_.clear();
  router_.add_own(id());
  system_.set_node({config_.name, parts_.next_incarnation(down.incarnation)});
  const std::string address_before = transport_.address();
  transport_.rejoin(id().incarnation);
  // A seed that named this node still does, so that it may form a cluster as before.
  std::ranges::replace(cluster_options_.seeds, address_before, transport_.address());
  if (down.cause == registry::SelfDown::Cause::copy_of_store) {
    stay_outside(down.reason + ": " + store_text(own_store_) +
                 ". Let --store lead all nodes to one copy, and start this node again");
    // It may be the right node, and have met a wrong one before its own cluster.
    const bool may_return = config_.discovers_by_store && !is_temporary(own_store_) &&
                            cluster_options_.store_tie == registry::StoreTie::bound;
    cluster_options_.store_tie = may_return ? registry::StoreTie::own_copy : registry::StoreTie::joins_only;
    own_store_ = may_return ? own_store_ : registry::StoreId{};
  }
  registry::ClusterOptions options = cluster_options_;
  options.contacts = down.contacts;
  options.awaited = down.awaited;
  options.awaits_quick_store = down.awaits_quick_store;
  if (down.cause == registry::SelfDown::Cause::store_went_back) {
    options.membership.form_alone_again = options.membership.form_alone_first;
    if (options.contacts.empty()) {
      options.contacts = {transport_.address()};  // it was a member, so it need not be a seed
      options.membership.form_alone_again = {};
    }
  }
  cluster_.emplace(self(), std::move(options),
                   base::Random{system_.core().seed() ^ id().incarnation});
  publish_view();
  apply(cluster_->start(clock_.now()));
}

}  // namespace troupe::node
