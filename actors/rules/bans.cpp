#include "actors/rules/bans.hpp"

#include <map>
#include <tuple>
#include <utility>

namespace troupe::actors {

bool Ban::covers(const base::ProcessDeath& work) const {
  return work.actor == death.actor && work.child == death.child && work.message == death.message &&
         (scope == Scope::own_messages ? work.is_own : work.fingerprint == death.fingerprint);
}

std::string Ban::text() const {
  const char* const result = scope == Scope::start ? "it is given up"
                             : scope == Scope::message
                                 ? "the same message is refused"
                                 : "its own messages of this type are refused";
  return culprit_of(death) + " has ended several processes (" + death.process + ": " + death.cause +
         "), so " + result + "; correct the program, then lift this with 'troupe start " +
         death.actor + "' or 'troupe stop " + death.actor + "'";
}

std::vector<Ban> bans_after(std::span<const base::ProcessDeath> deaths) {
  struct Counts {
    int unknown = 0;
    int own = 0;
    std::map<std::uint32_t, int> by_fingerprint;
  };
  const auto reaches = [](int& count, int more, int limit) {
    return std::exchange(count, count + more) < limit && count >= limit;
  };
  std::map<std::tuple<std::string, std::string, std::string>, Counts> all;
  std::vector<Ban> bans;
  for (const base::ProcessDeath& death : deaths) {
    Counts& counts = all[{death.actor, death.child, death.message}];
    if (!death.message.empty() && death.fingerprint == 0) {
      ++counts.unknown;
      continue;
    }
    const int more = 1 + std::exchange(counts.unknown, 0);
    if (reaches(counts.by_fingerprint[death.fingerprint], more, 2)) {
      bans.push_back({death.message.empty() ? Ban::Scope::start : Ban::Scope::message, death});
    }
    if (death.is_own && reaches(counts.own, more, 3)) {
      bans.push_back({Ban::Scope::own_messages, death});
    }
  }
  return bans;
}

std::string culprit_of(const base::ProcessDeath& death) {
  const std::string actor =
      "'" + (death.child.empty() ? "" : death.child + "' of '") + death.actor + "'";
  return death.message.empty() ? "the start, the end or a callback of " + actor
                               : "the message " + death.message + " to " + actor;
}

}  // namespace troupe::actors
