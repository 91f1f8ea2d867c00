#include "node/names/join_report.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.hpp"
#include "base/errors.hpp"
#include "registry/unjoined_node.hpp"
#include "transport/address.hpp"

namespace troupe::node {

namespace {

/// Longer than the pause between two attempts at one address.
constexpr base::Duration redial_time_max = std::chrono::seconds{5};
/// Longer than the transport goes on dialling, because it reports a failure only once.
constexpr base::Duration dial_kept = std::chrono::minutes{1};

bool is_on_loopback(const std::string& address) {
  const auto parsed = transport::parse_address(address);
  return parsed.ok() && parsed->is_loopback();
}

/// "m2 at tcp://10.0.0.2:7400 (and 2 more)"
std::string unjoined_text(const registry::UnjoinedNode& first, std::size_t count) {
  return first.id.name + (first.address.empty() ? "" : " at " + first.address) +
         (count > 1 ? fmt::format(" (and {} more)", count - 1) : "");
}

}  // namespace

std::string old_nodes_text(const std::set<std::string>& names) {
  if (names.empty()) {
    return {};
  }
  return unjoined_text({.id = {*names.begin(), 0}}, names.size()) +
         " runs a release before 0.6.0. Upgrade all nodes to 0.6.0 first, or stop them all";
}

void JoinReport::note_dial(const std::string& address) {
  dials_[address].wanted_at = clock_.now();
}

void JoinReport::note_failure(const std::string& address, base::Error error) {
  if (const auto dial = dials_.find(address); dial != dials_.end()) {
    dial->second.failure = std::move(error);
    dial->second.fails_until = base::time_never;
  }
}

void JoinReport::note_success(const std::string& address) {
  if (const base::Error* failure = failure_of(address)) {
    // A node that cannot connect back welcomes each attempt before it refuses it.
    const base::Duration doubt =
        failure->code == base::Errc::refused ? redial_time_max : base::Duration{};
    base::TimePoint& until = dials_.at(address).fails_until;
    until = std::min(until, clock_.now() + doubt);
  }
}

void JoinReport::forget_old_dials() {
  const base::TimePoint oldest = clock_.now() - dial_kept;
  std::erase_if(dials_, [oldest](const auto& at) { return at.second.wanted_at < oldest; });
}

const base::Error* JoinReport::failure_of(const std::string& address) const {
  const auto at = dials_.find(address);
  if (at == dials_.end()) {
    return nullptr;
  }
  const Dial& dial = at->second;
  return dial.failure && clock_.now() < dial.fails_until ? &*dial.failure : nullptr;
}

std::string JoinReport::failed_dial() const {
  std::string text;
  for (const auto& [address, dial] : dials_) {
    const base::Error* failure = failure_of(address);
    // A node that answers says more than one that does not run.
    if (failure != nullptr && clock_.now() < dial.wanted_at + redial_time_max &&
        (text.empty() || failure->code != base::Errc::unavailable)) {
      text = address + " cannot be reached: " + failure->text();
    }
  }
  return text;
}

std::string JoinReport::cause_and_cure(const registry::UnjoinedNode& apart,
                                       const View& view) const {
  const base::Error* failure = failure_of(apart.address);
  if (failure != nullptr && failure->code == base::Errc::version_mismatch) {
    return ": " + failure->context;
  }
  if (apart.address.empty()) {
    const std::string failed = failed_dial();
    return ": it tells the store no address, because it has the setting discovery = seeds. Name "
           "it in --seeds" +
           (failed.empty() ? "" : "; " + failed);
  }
  std::string cause = failure == nullptr ? "" : ": " + failure->context;
  const bool is_own_loopback = is_on_loopback(view.address);
  if (is_own_loopback != is_on_loopback(apart.address) ||
      (is_own_loopback && apart.address == view.address)) {
    return fmt::format(
        "{}. {} listens on loopback, which other machines cannot reach: give it "
        "--keys, and no --listen that leads to 127.x",
        cause, is_own_loopback ? "This node" : apart.id.name);
  }
  if (apart.address == view.address) {
    return ": both nodes tell this address. Give each its own --advertise";
  }
  if (const auto own = transport::parse_address(view.address);
      own.ok() && own->host != "localhost" && !transport::is_numeric(own->host)) {
    cause += ". A host's name in --listen may mean 127.0.1.1";
  }
  return cause +
         ". The two need the same keys, different names, and a way to each other's port; an "
         "unrelated program needs its own --cluster";
}

std::string JoinReport::reason(const View& view) const {
  std::vector<registry::UnjoinedNode> members = view.unjoined;
  std::erase_if(members,
                [](const auto& one) { return one.kind == registry::UnjoinedNode::Kind::waiting; });
  if (!members.empty()) {
    return unjoined_text(members.front(), members.size()) +
           " uses this store, but cannot be joined" + cause_and_cure(members.front(), view);
  }
  const std::string failed = failed_dial();
  std::string text;
  if (view.hindrance == registry::Hindrance::no_seed) {
    text = fmt::format(
        "no seed has let it into a cluster, and it forms none, because none of its seeds leads to "
        "itself, at {}. Start a seed, or add this address to --seeds. Nodes with the same --store "
        "need no seeds",
        view.address);
  } else if (view.hindrance == registry::Hindrance::used_store) {
    text = "other nodes have just used its store, and it waits to see whether they still run";
  }
  return failed + (failed.empty() || text.empty() ? "" : "; ") + text;
}

std::string JoinReport::split(const View& view) const {
  using Apart = registry::UnjoinedNode::Kind;
  std::vector<registry::UnjoinedNode> lasting = view.unjoined;
  std::erase_if(lasting, [&](const auto& one) {
    return !one.is_lasting || (!view.is_member && one.kind == Apart::waiting);
  });
  if (lasting.empty()) {
    return {};
  }
  const registry::UnjoinedNode& first = lasting.front();
  const std::string who = unjoined_text(first, lasting.size());
  if (!view.is_member) {
    return who + " runs a cluster on this store, without this node";
  }
  switch (first.kind) {
    case Apart::waiting:
      return who +
             " uses this store, but cannot join, and is not ready; `troupe health` on its "
             "machine says why";
    case Apart::unreached_member:
      return "the member " + who + " runs, but this node reaches neither it nor its actors" +
             (first.address == view.address ? cause_and_cure(first, view)
                                            : "; check the network between the two");
    case Apart::other_cluster: break;
  }
  return who + " runs another cluster on this store, whose actors this node cannot reach" +
         cause_and_cure(first, view);
}

std::string JoinReport::foreign_seed(const View& view) const {
  for (const std::string& seed : view.seeds) {
    const base::Error* failure = failure_of(seed);
    if (view.is_member && failure != nullptr && failure->code == base::Errc::cluster_mismatch) {
      return fmt::format(
          "the seed {} belongs to another cluster ({}); give both nodes the same "
          "--cluster, or remove it from --seeds",
          seed, failure->context);
    }
  }
  return {};
}

}  // namespace troupe::node
