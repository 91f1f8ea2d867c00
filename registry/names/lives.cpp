#include "registry/names/lives.hpp"

#include <algorithm>

namespace troupe::registry {

bool Lives::on_view(const std::vector<Member>& members, std::set<base::NodeId> silent) {
  const auto before = std::exchange(members_, {});
  for (const Member& member : members) {
    if (is_live(member)) {
      members_.emplace(member.id, member);
    }
  }
  const auto has_same_id = [](const auto& a, const auto& b) { return a.first == b.first; };
  const bool is_same = silent == silent_ && std::ranges::equal(before, members_, has_same_id);
  silent_ = std::move(silent);
  regroup();
  count_sides();
  return !is_same;
}

bool Lives::on_answer(const std::vector<Life>& lives, Now now) {
  const bool was_away = now - answered_at_ > options_.with_lease(lease_).renew_interval * 2;
  answered_at_ = now;
  lease_ = options_.lease;
  std::set<base::NodeId> living;
  bool has_one_begun = false;
  for (const Life& life : lives) {
    living.insert(life.id);
    const auto [at, is_new] = lives_.try_emplace(life.id);
    Watched& watched = at->second;
    has_one_begun = has_one_begun || is_new || watched.ended;
    watched.lease = life.lease;
    lease_ = std::max(lease_, life.lease_wanted);
    if (!answers(life.id) && !watched.last_renewals) {
      watched.last_renewals = life.renewals;
    }
    watched.witnessed -= watched.witnessed > 0 && life.renewals != watched.renewals ? 1 : 0;
    watched.renewed = watched.renewed || (!is_new && life.renewals != watched.renewals);
    if (is_new || life.renewals != watched.renewals || was_away) {
      watched.renewals = life.renewals;
      watched.renewed_at = now;
    }
  }
  // So the wait before forming a cluster does not add to the wait for the leases of dead nodes.
  for (const auto& [id, since] : std::exchange(unrenewed_, {})) {
    if (const auto at = lives_.find(id); at != lives_.end()) {
      at->second.renewed_at = since;
    }
  }
  bool has_one_ended = false;
  for (auto at = lives_.begin(); at != lives_.end();) {
    const bool has_ended = !living.contains(at->first);
    has_one_ended = has_one_ended || (has_ended && !at->second.ended);
    at->second.ended = has_ended;
    at = has_ended && !members_.contains(at->first) ? lives_.erase(at) : std::next(at);
  }
  if (has_one_begun || has_one_ended) {
    regroup();
  }
  count_sides();
  return has_one_ended;
}

bool Lives::answers(const base::NodeId& id) const {
  const auto member = members_.find(id);
  return id == self_ || (member != members_.end() && member->second.state != MemberState::suspect);
}

bool Lives::is_silent(const base::NodeId& id) const {
  return id != self_ && (!members_.contains(id) || silent_.contains(id));
}

void Lives::regroup() {
  const std::vector<Member> placeable_before = std::exchange(placeable_, {});
  const std::vector<Member> staying_before = std::exchange(staying_, {});
  const std::set<base::NodeId> cordoned_before = std::exchange(cordoned_, {});
  is_one_missing_ = false;
  for (const auto& [id, member] : members_) {
    const auto life = lives_.find(id);
    is_one_missing_ = is_one_missing_ || life == lives_.end();
    if (life == lives_.end() || life->second.ended) {
      continue;
    }
    if (is_placeable(member)) {
      placeable_.push_back(member);
    }
    Member& staying = staying_.emplace_back(member);
    staying.state = member.leaving ? MemberState::leaving : MemberState::up;
    if (std::exchange(staying.cordoned, false)) {
      cordoned_.insert(id);
    }
  }
  const auto is_same = [](const Member& a, const Member& b) {
    return a.id == b.id && a.hosts == b.hosts && a.leaving == b.leaving && a.labels == b.labels;
  };
  changed_ = changed_ || !std::ranges::equal(placeable_before, placeable_, is_same);
  regrouped_ = regrouped_ || cordoned_before != cordoned_ ||
               !std::ranges::equal(staying_before, staying_, is_same);
}

/// Of two sides of a cut network, the larger one counts, or that with the oldest life.
void Lives::count_sides() {
  std::size_t all = 0;
  std::size_t silent = 0;
  std::size_t suspects = 0;
  const base::NodeId* oldest = nullptr;
  const base::NodeId* warden = nullptr;
  for (auto& [id, life] : lives_) {
    if (answers(id)) {
      life.last_renewals.reset();
    }
    life.silent_since =
        silent_.contains(id) ? life.silent_since.value_or(answered_at_) : std::optional<Now>{};
    if (life.ended ||
        answered_at_ - life.renewed_at >= options_.with_lease(life.lease).renew_interval * 2) {
      continue;
    }
    ++all;
    silent += is_silent(id) ? 1 : 0;
    suspects += answers(id) ? 0 : 1;
    oldest = oldest == nullptr || is_older(id, *oldest) ? &id : oldest;
    const auto member = members_.find(id);
    const bool may_be_warden =
        member != members_.end() && member->second.state == MemberState::up;
    warden = may_be_warden && (warden == nullptr || is_older(id, *warden)) ? &id : warden;
  }
  const auto is_minority = [&](std::size_t count, bool has_oldest) {
    return 2 * count < all || (2 * count == all && !has_oldest);
  };
  if (oldest == nullptr || !is_minority(suspects, !answers(*oldest))) {
    hears_most_since_.reset();
  } else if (!hears_most_since_) {
    hears_most_since_ = answered_at_;
  }
  const bool is_warden =
      warden != nullptr && *warden == self_ && is_minority(silent, is_silent(*oldest));
  changed_ = std::exchange(is_warden_, is_warden) != is_warden || changed_;
}

bool Lives::awaits_long_lease() const {
  return std::ranges::any_of(lives_, [this](const auto& at) {
    const Watched& life = at.second;
    return !life.ended && life.lease > lease_default &&
           answered_at_ - life.renewed_at >= lease_default;
  });
}

bool Lives::has_ended(const base::NodeId& id) const {
  const auto at = lives_.find(id);
  return at == lives_.end() || at->second.ended;
}

bool Lives::is_certain(const base::NodeId& id) const {
  const auto at = lives_.find(id);
  return at == lives_.end() || at->second.ended || at->second.renewed || answers(id);
}

void Lives::note_witnessed(const base::NodeId& id) {
  if (const auto at = lives_.find(id); at != lives_.end()) {
    at->second.witnessed = 3;
  }
}

// The connections of a dead process break. So a report about a node that answers ends nothing.
bool Lives::has_witnessed() const {
  return std::ranges::any_of(lives_, [this](const auto& at) {
    return at.second.witnessed > 0 && !at.second.ended && !answers(at.first);
  });
}

std::vector<Ending> Lives::endings() const {
  std::vector<Ending> wanted;
  for (const auto& [id, life] : lives_) {
    // A dead process renews no more. If its last renewal is not known here yet, the next try succeeds.
    if (life.witnessed > 0 && !life.ended && !answers(id)) {
      wanted.push_back({id, Ending::How::if_unrenewed, life.renewals});
      continue;
    }
    const bool is_own_earlier = id.name == self_.name && is_older(id, self_);
    if (life.ended || id == self_ || !(is_warden_ || is_own_earlier)) {
      continue;
    }
    if (answered_at_ - life.renewed_at >= options_.with_lease(life.lease).takeover_after) {
      wanted.push_back({id, Ending::How::if_unrenewed, life.renewals});
    }
    if (!answers(id)) {
      wanted.push_back({id, Ending::How::if_dead, 0});
    }
  }
  return wanted;
}

std::vector<base::NodeId> Lives::silent() const {
  std::vector<base::NodeId> silent;
  // When a cut network heals, connections are made again one after another.
  const bool may_judge = hears_most_since_ && answered_at_ - *hears_most_since_ >=
                                                  options_.with_lease(lease_default).takeover_after;
  for (const base::NodeId& id : silent_) {
    // The times of membership fit the default lease. A longer one forgives a longer silence, too.
    const auto life = lives_.find(id);
    if (may_judge && life != lives_.end() &&
        answered_at_ - life->second.silent_since.value_or(answered_at_) >= lease_ - lease_default) {
      silent.push_back(id);
    }
  }
  return silent;
}

bool Lives::may_be_dead() const {
  return is_warden_ && std::any_of(lives_.begin(), lives_.end(), [this](const auto& at) {
           const Watched& life = at.second;
           return !life.ended && !answers(at.first) &&
                  life.last_renewals.value_or(life.renewals) == life.renewals;
         });
}

std::vector<base::NodeId> Lives::dead_members(bool is_fresh) const {
  std::vector<base::NodeId> dead;
  for (const auto& [id, member] : members_) {
    const auto life = lives_.find(id);
    const bool is_dead =
        life == lives_.end() ? is_fresh && silent_.contains(id) : life->second.ended;
    if (is_dead && id != self_) {
      dead.push_back(id);
    }
  }
  return dead;
}

}  // namespace troupe::registry
