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

bool is_name(const std::string& text) {
  return !text.empty() && text.size() <= base::record_name_bytes_max &&
         std::none_of(text.begin(), text.end(),
                      [](unsigned char c) { return c <= ' ' || c == 0x7F || c == '*'; });
}

}  // namespace

bool is_actor_name(const std::string& name) {
  return is_name(name) && !name.starts_with("system/");
}

void HostedKinds::add(const std::vector<registry::Member>& members) {
  base::MutexLock lock{mutex_};
  for (const registry::Member& member : members) {
    for (const std::string& kind : member.hosts) {
      insert(kinds_, kind);
    }
  }
  members_ = members;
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
