#include "node/routing/peer_table.hpp"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>

#include "actors/system/system_core.hpp"

namespace troupe::node {

namespace {

using PeerSinks = std::vector<std::unique_ptr<PeerSink>>;

PeerSinks::const_iterator end_of_peer(const PeerSinks& sinks, const base::NodeId& node) {
  return std::ranges::upper_bound(sinks, node, {}, &PeerSink::peer);
}

std::ptrdiff_t count_of_peer(const PeerSinks& sinks, const base::NodeId& node) {
  return end_of_peer(sinks, node) - std::ranges::lower_bound(sinks, node, {}, &PeerSink::peer);
}

}  // namespace

actors::MessageSink* PeerTable::refer(const base::NodeId& node) {
  const base::MutexLock lock{mutex_};
  // A lost sink stays until its link is down, so that no sink is made for a link that is closing.
  const auto found = entries_.find(node);
  if (found != entries_.end() && found->second.kept_until == base::time_never) {
    return &found->second.remote->refer();
  }
  if (strangers_ >= strangers_max && count_of_peer(sinks_, node) == 0) {
    return nullptr;
  }
  Entry& entry = entry_of(node);
  entry.kept_until = system_.clock().now() + unlinked_kept;
  sweep_later();
  return &entry.remote->refer();
}

std::shared_ptr<RemoteSink> PeerTable::link_up(const base::NodeId& node) {
  const base::MutexLock lock{mutex_};
  Entry& entry = entry_of(node);
  entry.kept_until = base::time_never;
  strangers_ -= count_of_peer(sinks_, node) == 1 ? 1U : 0U;
  return entry.remote;
}

void PeerTable::link_down(const base::NodeId& node) {
  const base::MutexLock lock{mutex_};
  if (const auto found = entries_.find(node); found != entries_.end()) {
    found->second.kept_until = system_.clock().now() + unlinked_kept;
    retire(found);
  }
}

PeerTable::Entry& PeerTable::entry_of(const base::NodeId& node) {
  if (const auto found = entries_.find(node); found != entries_.end()) {
    if (!found->second.remote->is_lost()) {
      return found->second;
    }
    found->second.kept_until = system_.clock().now() + unlinked_kept;
    retire(found);
  }
  const auto end = end_of_peer(sinks_, node);
  const bool is_known = count_of_peer(sinks_, node) > 0;
  // A reference that was made before the first link must work with it, however late that comes.
  const bool is_awaited = is_known && !(*std::prev(end))->has_ended();
  PeerSink& sink = is_awaited ? **std::prev(end)
                              : **sinks_.insert(end, std::make_unique<PeerSink>(system_, node));
  strangers_ += is_known ? 0U : 1U;
  // No reference points to a RemoteSink, so its memory need not outlive it.
  auto remote = std::make_shared<RemoteSink>(system_, names_, node, &sink);
  if (is_awaited) {
    (void)remote->refer();
  }
  sink.attach(*remote);
  return entries_[node] = {std::move(remote), &sink, {}};
}

PeerTable::Entries::iterator PeerTable::retire(Entries::iterator entry) {
  Entry& retired = retired_.emplace_back(std::move(entry->second));
  retired.sink->detach();
  if (!retired.remote->is_referred()) {
    retired.sink = nullptr;
    sinks_.erase(std::prev(end_of_peer(sinks_, entry->first)));
  }
  sweep_later();
  return entries_.erase(entry);
}

void PeerTable::sweep_later() {
  if (!std::exchange(is_sweep_planned_, true)) {
    (void)system_.timers().add(system_.clock().now() + unlinked_kept, [this] { sweep(); });
  }
}

void PeerTable::sweep() {
  const base::TimePoint now = system_.clock().now();
  std::vector<Entry> retired;
  {
    const base::MutexLock lock{mutex_};
    for (auto entry = entries_.begin(); entry != entries_.end();) {
      entry = entry->second.kept_until <= now ? retire(entry) : std::next(entry);
    }
    retired.swap(retired_);
  }
  // Without the lock, because this calls senders and mailboxes.
  std::erase_if(retired, [now](const Entry& entry) {
    if (now < entry.kept_until || (entry.sink != nullptr && entry.sink->is_pinned())) {
      return false;
    }
    // A send to a name may still wait here, and would never end without its RoomWaits.
    entry.remote->waits().serve_all();
    return entry.remote->waits().is_empty();
  });
  const base::MutexLock lock{mutex_};
  std::ranges::move(retired, std::back_inserter(retired_));
  is_sweep_planned_ = false;
  const auto is_unlinked = [](const auto& each) {
    return each.second.kept_until != base::time_never;
  };
  if (!retired_.empty() || std::ranges::any_of(entries_, is_unlinked)) {
    sweep_later();
  }
}

std::shared_ptr<RemoteSink> PeerTable::find(const base::NodeId& node) const {
  const base::MutexLock lock{mutex_};
  const auto found = entries_.find(node);
  return found == entries_.end() ? nullptr : found->second.remote;
}

std::vector<std::shared_ptr<RemoteSink>> PeerTable::all() const {
  const base::MutexLock lock{mutex_};
  return std::ranges::to<std::vector>(
      std::views::transform(std::views::values(entries_), &Entry::remote));
}

bool PeerTable::has_returned(const base::NodeId& node) const {
  const base::MutexLock lock{mutex_};
  return count_of_peer(sinks_, node) > 1;
}

}  // namespace troupe::node
