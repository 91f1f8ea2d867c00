#pragma once

#include <array>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "actors/rules/name_rule.hpp"
#include "base/mutex.hpp"
#include "registry/member.hpp"

namespace troupe::node {

/// Every node hosts the actors of topics: "system/topic/NAME".
using actors::topic_prefix;
inline constexpr const char* topic_pattern = "system/topic/*";

/// The kinds that the nodes of the cluster host, or have hosted. Thread-safe.
class HostedKinds {
 public:
  void add(const std::vector<registry::Member>& members);
  /// A kind of which the store has a record. It hosts the names that no member's kind hosts, so that
  /// they wait for their node. contains() ignores it.
  void add_stored(const std::string& kind);
  [[nodiscard]] bool contains(const std::string& kind) const;
  /// Sorted, without those that every node has.
  [[nodiscard]] std::vector<std::string> all() const;
  /// The kind that hosts the name: its own, or the longest pattern. Empty if there is none.
  /// Callers on different threads do not wait for each other, up to 32 of them.
  [[nodiscard]] std::string host_of(const std::string& name) const;
  /// The nodes that host the kind now and are not leaving, as of the last add().
  [[nodiscard]] std::vector<base::NodeId> hosts_of(const std::string& kind) const;
  /// The same with those that are leaving, cordoned or suspect.
  [[nodiscard]] std::vector<base::NodeId> members_with(const std::string& kind) const;

  /// Whether a member hosts the name now, by any kind.
  [[nodiscard]] bool has_host(const std::string& name) const;
  /// The kinds that lie within a known pattern, and have a host that is not leaving.
  [[nodiscard]] std::set<std::string> nested() const;
  /// The known kinds without such a host, each with the hosted pattern that fits its names.
  [[nodiscard]] std::map<std::string, std::string> replaced() const;
  /// The kind counts as only stored, until a member hosts it again. False if it did already.
  bool retire(const std::string& kind);

 private:
  using Names = std::set<std::string, std::less<>>;
  /// The padding keeps two mutexes out of one cache line.
  struct Stripe {
    base::Mutex mutex;
    std::array<char, 64> padding{};
  };

  [[nodiscard]] base::Mutex& own_stripe() const;
  void insert(Names& names, const std::string& kind) TROUPE_REQUIRES(mutex_);

  /// Each Actor::key() reads the two sets, and they rarely grow. So a reader locks only the stripe
  /// of its thread, and a writer locks `mutex_` and then all stripes.
  mutable std::array<Stripe, 32> stripes_;
  Names kinds_;
  Names stored_;
  mutable base::Mutex mutex_;
  std::vector<registry::Member> members_ TROUPE_GUARDED_BY(mutex_);
  Names present_ TROUPE_GUARDED_BY(mutex_);  ///< of the members that are not dead
  Names retired_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node
