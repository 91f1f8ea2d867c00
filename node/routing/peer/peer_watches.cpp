#include "node/routing/peer/peer_watches.hpp"

#include <algorithm>
#include <utility>

#include "base/text/characters.hpp"
#include "base/wire/message.hpp"
#include "base/wire/record.hpp"
#include "node/routing/envelope_codec.hpp"

namespace troupe::node {

using base::Outcome;
using base::RecordKind;

namespace {

/// Shortens a UTF-8 text. Never cuts inside a character.
std::string cut_text(const std::string& text, std::size_t bytes_max) {
  return text.size() <= bytes_max ? text
                                  : text.substr(0, base::start_of_character(text, bytes_max));
}

}  // namespace

Outcome PeerWatches::watch(const Pair& pair, transport::Link& link) {
  base::MutexLock lock{mutex_};
  if (lost_) {
    return Outcome::node_lost;
  }
  const auto entry = watches_.try_emplace(pair).first;
  entry->second.is_wanted = true;
  const Outcome outcome = say(*entry, link);
  if (outcome == Outcome::accepted || outcome == Outcome::mailbox_full) {
    settle(entry);
    return Outcome::accepted;
  }
  waiting_.erase(pair);
  watches_.erase(entry);
  return outcome;
}

void PeerWatches::unwatch(const Pair& pair, transport::Link& link) {
  base::MutexLock lock{mutex_};
  const auto entry = watches_.find(pair);
  if (entry == watches_.end() || !std::exchange(entry->second.is_wanted, false)) {
    return;
  }
  (void)say(*entry, link);
  settle(entry);
}

/// Tells the peer about a change of a watch.
Outcome PeerWatches::say(Watches::value_type& entry, transport::Link& link) {
  auto& [pair, watch] = entry;
  if (watch.is_told == watch.is_wanted) {
    return Outcome::accepted;
  }
  const RecordKind order = watch.is_wanted ? RecordKind::watch : RecordKind::unwatch;
  base::Bytes record;
  base::append_record(record, order, {}, pair.watched.value, pair.watcher.value);
  const Outcome outcome = link.send_notice(record);
  if (outcome == Outcome::accepted) {
    watch.is_told = watch.is_wanted;
  }
  return outcome;
}

void PeerWatches::settle(Watches::iterator entry) {
  const auto& [pair, watch] = *entry;
  if (watch.is_told != watch.is_wanted) {
    waiting_.insert(pair);
    return;
  }
  waiting_.erase(pair);
  if (!watch.is_wanted) {
    watches_.erase(entry);
  }
}

void PeerWatches::tell_end(const Pair& pair, actors::ExitReason reason, const std::string& text,
                           transport::Link& link, const std::string& restarting_parent) {
  const base::Bytes body = base::to_wire(TerminatedBody{
      static_cast<std::uint8_t>(reason), cut_text(text, end_text_bytes_max), restarting_parent});
  base::Bytes record;
  base::append_record(record, RecordKind::terminated, body, pair.watcher.value, pair.watched.value);
  base::MutexLock lock{mutex_};
  theirs_.erase(pair);
  if (!lost_ && link.send_notice(record) == Outcome::mailbox_full) {
    ends_.try_emplace(pair, std::move(record));
  }
}

bool PeerWatches::end(const Pair& pair) {
  base::MutexLock lock{mutex_};
  const auto entry = watches_.find(pair);
  if (entry == watches_.end()) {
    return false;
  }
  const bool is_wanted = entry->second.is_wanted;
  // The peer has no watch for this pair any more. A later one is new.
  waiting_.erase(pair);
  watches_.erase(entry);
  return is_wanted;
}

void PeerWatches::watched(const Pair& pair) {
  base::MutexLock lock{mutex_};
  theirs_.insert(pair);
}

void PeerWatches::unwatched(const Pair& pair) {
  base::MutexLock lock{mutex_};
  ends_.erase(pair);
  theirs_.erase(pair);
}

void PeerWatches::say_waiting(transport::Link& link) {
  base::MutexLock lock{mutex_};
  while (!ends_.empty()) {
    if (link.send_notice(ends_.begin()->second) == Outcome::mailbox_full) {
      return;
    }
    ends_.erase(ends_.begin());
  }
  while (!waiting_.empty()) {
    const auto entry = watches_.find(*waiting_.begin());
    const Outcome outcome = say(*entry, link);
    settle(entry);
    if (outcome != Outcome::accepted) {
      return;
    }
  }
}

std::vector<PeerWatches::Pair> PeerWatches::lose() {
  std::vector<Pair> ours;
  base::MutexLock lock{mutex_};
  lost_ = true;
  for (const auto& [pair, watch] : watches_) {
    if (watch.is_wanted) {
      ours.push_back(pair);
    }
  }
  watches_.clear();
  waiting_.clear();
  ends_.clear();
  return ours;
}

std::set<PeerWatches::Pair> PeerWatches::take_theirs() {
  base::MutexLock lock{mutex_};
  return std::exchange(theirs_, {});
}

std::size_t PeerWatches::waiting() const {
  base::MutexLock lock{mutex_};
  return waiting_.size() + ends_.size();
}

}  // namespace troupe::node
