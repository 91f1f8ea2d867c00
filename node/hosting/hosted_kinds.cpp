#include "node/hosting/hosted_kinds.hpp"

#include <algorithm>
#include <list>

#include "actors/scheduler/thread_number.hpp"
#include "actors/state/failure_note.hpp"
#include "base/wire/record.hpp"
#include "protocol/batch_protocol.hpp"
#include "registry/slots.hpp"

namespace troupe::node {

namespace {

/// Whether the member will never get a name again.
bool is_going(const registry::Member& member) {
  return registry::is_dead(member) || member.leaving;
}

std::set<std::string, std::less<>> kinds_that_stay(const std::vector<registry::Member>& members) {
  std::set<std::string, std::less<>> kinds;
  for (const registry::Member& member : members) {
    if (!is_going(member)) {
      kinds.insert(member.hosts.begin(), member.hosts.end());
    }
  }
  return kinds;
}

/// The longest other pattern that fits all names of a kind of the program, or empty.
std::string pattern_around(std::string_view kind, const std::set<std::string, std::less<>>& kinds) {
  if (kind.starts_with("system/")) {
    return {};
  }
  kind.remove_suffix(registry::is_pattern(kind) ? 2 : 0);
  for (auto slash = kind.rfind('/'); slash != std::string_view::npos; slash = kind.rfind('/')) {
    kind = kind.substr(0, slash);
    if (std::string pattern = std::string{kind} + "/*"; kinds.contains(pattern)) {
      return pattern;
    }
  }
  return {};
}

}  // namespace

void HostedKinds::add(const std::vector<registry::Member>& members) {
  base::MutexLock lock{mutex_};
  present_.clear();
  for (const registry::Member& member : members) {
    for (const std::string& kind : member.hosts) {
      if (!registry::is_dead(member)) {
        present_.insert(kind);
      }
      if (!is_going(member)) {
        retired_.erase(kind);
      }
      if (!retired_.contains(kind)) {  // the dead stay among the members for a while
        insert(kinds_, kind);
      }
    }
  }
  members_ = members;
}

bool HostedKinds::has_host(const std::string& name) const {
  base::MutexLock lock{mutex_};
  return !registry::host_of(name, present_).empty();
}

std::set<std::string> HostedKinds::nested() const {
  std::set<std::string> kinds;
  base::MutexLock lock{mutex_};
  for (const std::string& kind : kinds_that_stay(members_)) {
    if (!pattern_around(kind, kinds_).empty()) {
      kinds.insert(kind);
    }
  }
  return kinds;
}

std::map<std::string, std::string> HostedKinds::replaced() const {
  std::map<std::string, std::string> patterns;
  base::MutexLock lock{mutex_};
  const Names staying = kinds_that_stay(members_);
  for (const Names* known : {&kinds_, &stored_}) {
    for (const std::string& kind : *known) {
      if (std::string pattern = staying.contains(kind) ? "" : pattern_around(kind, staying);
          !pattern.empty()) {
        patterns.emplace(kind, std::move(pattern));
      }
    }
  }
  return patterns;
}

bool HostedKinds::retire(const std::string& kind) {
  base::MutexLock lock{mutex_};
  if (!kinds_.contains(kind) || kinds_that_stay(members_).contains(kind)) {
    return false;
  }
  retired_.insert(kind);
  insert(stored_, kind);
  std::list<base::MutexLock> locks;
  for (Stripe& stripe : stripes_) {
    locks.emplace_back(stripe.mutex);
  }
  kinds_.erase(kind);
  return true;
}

std::vector<base::NodeId> HostedKinds::hosts_of(const std::string& kind) const {
  std::vector<base::NodeId> nodes;
  base::MutexLock lock{mutex_};
  for (const registry::Member& member : members_) {
    if (registry::is_placeable(member) && registry::does_host(member, kind)) {
      nodes.push_back(member.id);
    }
  }
  return nodes;
}

std::vector<base::NodeId> HostedKinds::members_with(const std::string& kind) const {
  std::vector<base::NodeId> nodes;
  base::MutexLock lock{mutex_};
  for (const registry::Member& member : members_) {
    if (!registry::is_dead(member) && registry::does_host(member, kind)) {
      nodes.push_back(member.id);
    }
  }
  return nodes;
}

bool HostedKinds::contains(const std::string& kind) const {
  base::MutexLock lock{own_stripe()};
  return kinds_.contains(kind);
}

std::vector<std::string> HostedKinds::all() const {
  std::vector<std::string> kinds;
  const base::MutexLock lock{own_stripe()};
  for (const std::string& kind : kinds_) {
    if (!kind.starts_with("system/")) {
      kinds.push_back(kind);
    }
  }
  return kinds;
}

std::string HostedKinds::host_of(const std::string& name) const {
  if (name.size() > base::record_name_bytes_max ||
      (name.starts_with("system/") && !name.starts_with(topic_prefix) &&
       !name.starts_with(control::batch_prefix) && !name.starts_with(actors::history_prefix) &&
       !name.starts_with(control::schedule_prefix))) {
    return {};
  }
  base::MutexLock lock{own_stripe()};
  // Each single job comes here eight times, and no other pattern can fit a batch.
  constexpr std::string_view batches = control::batch_pattern;
  if (name.size() >= batches.size() && name.starts_with(control::batch_prefix) &&
      kinds_.contains(batches)) {
    return std::string{batches};
  }
  std::string host = registry::host_of(name, kinds_);
  return host.empty() ? registry::host_of(name, stored_) : host;
}

void HostedKinds::add_stored(const std::string& kind) {
  base::MutexLock lock{mutex_};
  insert(stored_, kind);
}

base::Mutex& HostedKinds::own_stripe() const {
  return stripes_[actors::thread_number() % stripes_.size()].mutex;
}

void HostedKinds::insert(Names& names, const std::string& kind) {
  if (names.contains(kind)) {
    return;
  }
  std::list<base::MutexLock> locks;
  for (Stripe& stripe : stripes_) {
    locks.emplace_back(stripe.mutex);
  }
  names.insert(kind);
}

}  // namespace troupe::node
