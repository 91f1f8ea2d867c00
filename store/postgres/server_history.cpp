#include "store/postgres/server_history.hpp"

#include <algorithm>
#include <tuple>

namespace troupe::store {

namespace {

using Holds = ServerHistory::Holds;
using Servers = std::vector<const ServerHistory*>;

base::Error no_server(std::string why) {
  return {base::Errc::unavailable, std::move(why)};
}

/// Of two primaries. Null if each has commits that the other lacks, and nothing else decides.
const ServerHistory* newer_of(const ServerHistory& first, const ServerHistory& second) {
  if (first.last == second.last && first.requests == second.requests) {
    if (first.is_subscriber != second.is_subscriber) {
      return first.is_subscriber ? &second : &first;
    }
    return second.timeline.follows(first.timeline) ? &second : &first;
  }
  const bool is_second_longer =
      std::tie(second.last.number, second.requests) > std::tie(first.last.number, first.requests);
  const ServerHistory& longer = is_second_longer ? second : first;
  const ServerHistory& shorter = is_second_longer ? first : second;
  // The timeline alone does not decide. A standby that was promoted by mistake has the higher one,
  // and lacks all that the nodes have stored since.
  if (longer.holds(shorter.last) == Holds::yes || longer.timeline.follows(shorter.timeline)) {
    return &longer;
  }
  if (longer.has_own_commits && !shorter.has_own_commits &&
      !shorter.timeline.follows(longer.timeline)) {
    return &longer;
  }
  return shorter.has_own_commits && !longer.has_own_commits ? &shorter : nullptr;
}

/// Empty if no server has the store. Those that take writes come first.
Servers with_store(const std::vector<ServerHistory>& servers, std::uint64_t store) {
  Servers found;
  for (const bool takes_writes : {true, false}) {
    for (const ServerHistory& each : servers) {
      if (each.takes_writes == takes_writes && each.store != 0 &&
          (store == 0 || each.store == store)) {
        store = each.store;
        found.push_back(&each);
      }
    }
  }
  return found;
}

/// A standby that was asked after its primary may seem ahead, so this asks the primary again.
bool is_ahead(const ServerHistory& standby, const ServerHistory& other) {
  return standby.last.number > other.last.number && other.holds(standby.last) == Holds::no;
}

base::Result<const ServerHistory*> newest_of(const Servers& servers, bool only_reads) {
  const ServerHistory* best = servers.front();
  for (const ServerHistory* each : servers) {
    if (each != best && each->takes_writes) {
      const ServerHistory* const newer = newer_of(*best, *each);
      if (newer == nullptr) {
        const bool are_apart =
            best->holds(each->last) == Holds::too_old || each->holds(best->last) == Holds::too_old;
        return no_server(best->name + " and " + each->name + " both take writes, and " +
                         (are_apart ? "their histories are too far apart to be compared"
                                    : "each has commits that the other lacks") +
                         "; stop the one whose commits you give up");
      }
      best = newer;
    } else if (only_reads && is_ahead(*each, *best)) {
      best = each;
    }
  }
  return best;
}

/// A loss counts only if no listed host has the commits.
base::Result<void> check_loss(const ServerHistory& best, const Servers& servers,
                              const ServerWish& wish) {
  for (const ServerHistory* each : servers) {
    if ((each->has_own_commits && !best.has_own_commits) ||
        (!each->takes_writes && is_ahead(*each, best))) {
      return no_server(best.name + " lacks commits that " + each->name + " has; " +
                       (each->takes_writes
                            ? "stop the one whose commits you give up"
                            : "promote " + each->name + " instead, or stop it to give them up"));
    }
  }
  if (!best.has_own_commits && !wish.unasked_server.empty()) {
    return no_server(best.name + " lacks commits that " + wish.unasked_server +
                     " may have; let the node connect to that one, or stop it to give them up");
  }
  // An old primary that has started again must not get the cluster back while the new one restarts.
  const bool is_outdated =
      wish.timeline.follows(best.timeline) || std::ranges::count(wish.left, best.timeline) != 0;
  if (!best.has_own_commits && is_outdated && !wish.silent_server.empty()) {
    return no_server(best.name + " has an earlier history than " + wish.silent_server +
                     ", which does not answer; start that one, or restart all nodes to give up "
                     "its commits");
  }
  return {};
}

}  // namespace

base::Result<std::size_t> choose_server(const std::vector<ServerHistory>& servers,
                                        const ServerWish& wish) {
  const auto position = [&](const ServerHistory* one) {
    return static_cast<std::size_t>(one - servers.data());
  };
  const Servers holders = with_store(servers, wish.store);
  if (holders.empty()) {
    // There the store is founded, or the caller says what it finds instead.
    const auto primary = std::ranges::find(servers, true, &ServerHistory::takes_writes);
    if (primary != servers.end() || (wish.only_reads && !servers.empty())) {
      return primary != servers.end() ? position(&*primary) : 0;
    }
  }
  if (holders.empty() || (!holders.front()->takes_writes && !wish.only_reads)) {
    std::string why;
    for (const ServerHistory& each : servers) {
      why += (why.empty() ? "" : "; ") + each.name +
             (each.takes_writes ? " does not have the store" : " is read-only");
    }
    return no_server(why);
  }
  const auto best = newest_of(holders, wish.only_reads);
  TROUPE_RETURN_IF_ERROR(best);
  if (!wish.only_reads) {
    const base::Result<void> checked = check_loss(**best, holders, wish);
    return checked ? base::Result<std::size_t>{position(*best)} : checked.error();
  }
  const auto standby = std::ranges::find_if(holders, [&](const ServerHistory* each) {
    return wish.prefers_standby && !each->takes_writes && (*best)->holds(each->last) == Holds::yes;
  });
  return position(standby != holders.end() ? *standby : *best);
}

}  // namespace troupe::store
