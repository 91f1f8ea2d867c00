#include "registry/names/names.hpp"

#include <algorithm>
#include "registry/names/tree_bytes.hpp"

namespace troupe::registry {

// ---- The store ---------------------------------------------------------------------------------

void Names::start(Now now) {
  if (!is_started_) {
    is_started_ = true;
    is_due_ = true;
    renew_at_ = now;
  }
}

void Names::on_view(const std::vector<Member>& members, std::set<base::NodeId> silent, Now now) {
  lives_.on_view(members, std::move(silent));
  deals_.clear();
  staying_deals_.clear();
  look_for_orphans(now);
  is_due_ = true;
}

base::TimePoint Names::next_tick() const {
  const Now next = request_ ? repeat_at_ : renew_at_;
  return pauses_.empty() ? next : std::min(next, pauses_.begin()->first);
}

void Names::tick(Now now, Outbox& out) {
  if (request_ && repeat_at_ <= now) {
    repeat_at_ = now + options_.with_lease(request_->lease).repeat_interval;
    out.store(*request_);
  }
  is_due_ = is_due_ || renew_at_ <= now;
  while (!pauses_.empty() && pauses_.begin()->first <= now) {
    const std::string name = pauses_.begin()->second;
    pauses_.erase(pauses_.begin());
    const auto hold = holds_.find(name);
    if (hold != holds_.end() && hold->second.phase == Phase::pausing) {
      hold->second.phase = Phase::failed;
      open_.insert(name);
      is_due_ = true;
    }
  }
}

void Names::flush(Now now, Outbox& out) {
  if (is_started_ && is_due_ && !request_) {
    send(now, out);
  }
  if (leaving_ && !drained_ && holds_.empty() && new_events_.empty()) {
    drained_ = true;
    out.event(Drained{moved_});
  }
}

void Names::send(Now now, Outbox& out) {
  is_due_ = false;
  request_ = StoreRequest{.number = ++number_,
                          .seen = revision_,
                          .boot = boot_,
                          .puts = {},
                          .endings = lives_.endings(),
                          .silent = lives_.silent(),
                          .epoch_min = epoch_min_,
                          .lease = lives_.lease(),
                          .lease_wanted = options_.lease};
  sent_at_ = now;
  request_->puts.reserve(std::min(open_.size(), store_bytes_max / sizeof(Record)));
  std::size_t bytes = 0;
  for (auto at = open_.begin(); at != open_.end() && bytes < store_bytes_max;) {
    if (std::optional<Record> record = next_write(*at)) {
      bytes += sizeof(Record) + base::held_bytes(*record);
      const Record* const tree = is_tree(*at) ? table_.find(*at) : nullptr;
      request_->puts.push_back(tree != nullptr ? shortened_put(tree->args, std::move(*record))
                                               : Put{std::move(*record)});
      ++at;
    } else {
      at = open_.erase(at);
    }
  }
  repeat_at_ = now + options_.with_lease(request_->lease).repeat_interval;
  out.store(*request_);
}

void Names::on_store(const StoreAnswer& answer, Now now, Outbox& out) {
  if (!request_ || answer.number != request_->number) {
    return;  // it answers a repetition
  }
  const StoreRequest request = std::move(*request_);
  request_.reset();
  answered_ = answer.more ? answered_ : request.number;
  const std::vector<Member> staying = lives_.staying();
  const bool has_one_ended = lives_.on_answer(answer.lives, now);
  // The others wait for the lease that the store has last heard of. So a longer lease holds only
  // when its request is answered, and a shorter one before its request is sent.
  const NamesOptions times = options_.with_lease(std::min(request.lease, lives_.lease()));
  lease_ends_ = sent_at_ + times.lease;
  // An answer changes only which members count, and most answers do not. Dealing is expensive.
  if (!std::ranges::equal(staying, lives_.staying(), {}, &Member::id, &Member::id)) {
    deals_.clear();
    staying_deals_.clear();
  }
  if (has_one_ended) {
    for (const auto& [name, record] : table_.records()) {
      if (is_held(record.state) && lives_.has_ended(record.holder)) {
        orphans_.insert(name);
        open_.insert(name);
      }
    }
  }
  look_for_orphans(now);
  note_written(request, answer);
  read_changes(answer, out);
  forget_noted(request, answer, out);

  renew_at_ = sent_at_ + (lives_.may_be_dead() ? times.watch_interval : times.renew_interval);
  is_due_ = is_due_ || answer.more || request.lease != lives_.lease() ||
            std::any_of(open_.begin(), open_.end(),
                        [this](const std::string& name) { return next_write(name).has_value(); });
  const bool wrote =
      std::find(answer.written.begin(), answer.written.end(), true) != answer.written.end();
  if (wrote || request.number == 1 || (has_one_ended && !request.endings.empty())) {
    const base::Bytes nudge = encode_message(Nudge{revision_});
    for (const auto& [id, member] : lives_.members()) {
      if (id != self_) {
        out.put(id, nudge);
      }
    }
  }
}

bool Names::shows_namesake(const StoreAnswer& answer) const {
  // Each request renews once, however often it is sent, and this life has sent only one.
  return number_ == 1 && std::ranges::any_of(answer.lives, [this](const Life& life) {
           return life.id == self_ && life.renewals > 1;
         });
}

void Names::note_written(const StoreRequest& request, const StoreAnswer& answer) {
  for (std::size_t i = 0; i < std::min(request.puts.size(), answer.written.size()); ++i) {
    const Record& record = request.puts[i].record;
    const auto at = waiting_.find({record.name, record.claim.number});
    if (at != waiting_.end() && answer.written[i] && record.claim.requester == self_) {
      at->second.written = request.number;
    }
  }
}

void Names::read_changes(const StoreAnswer& answer, Outbox& out) {
  revision_ = answer.revision;
  boot_ = answer.boot;
  std::set<std::string> unsettled = std::exchange(unsettled_, {});
  for (const Record& record : answer.changed) {
    if (is_tree(record.name)) {  // first, because it says what may start
      table_.put(record, out);
    }
  }
  for (const Record& record : answer.changed) {
    if (is_tree(record.name)) {
      continue;
    }
    table_.put(record, out);
    look(record.name, &record, out);
    unsettled.erase(record.name);
  }
  if (answer.more) {  // the claims wait for a complete copy, and the next request leaves at once
    unsettled.merge(unsettled_);
    unsettled_ = std::move(unsettled);
    return;
  }
  for (const std::string& name : unsettled) {
    look(name, table_.find(name), out);
  }
}

/// The warden tries to place them again whenever it has other nodes to choose from.
void Names::look_for_orphans(Now now) {
  if (!lives_.take_changed()) {
    return;
  }
  changed_at_ = now;
  if (lives_.is_warden()) {
    open_.insert(orphans_.begin(), orphans_.end());
  }
}

// ---- What this node holds ----------------------------------------------------------------------

void Names::look(const std::string& name, const Record* row, Outbox& out) {
  if (is_tree(name)) {
    return;
  }
  answer_claims(name, row, out);
  if (row != nullptr && row->state == NameState::released && row->kind == name) {
    formers_[name] = row->former;
  }
  const bool is_orphan = row != nullptr && row->state != NameState::released &&
                         (row->state == NameState::unplaced || lives_.has_ended(row->holder));
  if (is_orphan) {
    orphans_.insert(name);
  } else {
    orphans_.erase(name);
  }
  const bool is_mine = row != nullptr && is_held(row->state) && row->holder == self_;
  auto hold = holds_.find(name);
  if (hold != holds_.end() && (!is_mine || hold->second.epoch != row->epoch)) {
    holds_.erase(hold);  // only this node could write that, after its actor had stopped
    hold = holds_.end();
  }
  if (is_mine && hold == holds_.end()) {
    Hold& fresh =
        holds_[name] = {.epoch = row->epoch, .actor = {}, .phase = Phase::stopped, .text = {}};
    if (row->state == NameState::starting && !leaving_) {
      fresh.phase = Phase::starting;
      fresh.was_granted = true;
      const auto claim = waiting_.find({name, row->claim.number});
      const bool is_own = row->claim.requester == self_ && claim != waiting_.end();
      out.event(StartHere{*row, is_own ? claim->second.token : 0});
    }
  } else if (is_mine && hold->second.phase < Phase::stopping &&
             (row->state == NameState::moving || leaving_)) {
    stop(name, hold->second, leaving_ ? "its node is leaving" : "withdrawn", out);
  }
  const auto is_claimed = [&] {
    const auto claim = waiting_.lower_bound({name, 0});
    return claim != waiting_.end() && claim->first.first == name;
  };
  if (is_mine || is_orphan || is_claimed()) {  // next_write() has nothing for other names
    open_.insert(name);
  }
}

void Names::stop(const std::string& name, Hold& hold, const std::string& why, Outbox& out) {
  hold.phase = Phase::stopping;
  out.event(StopHere{name, hold.epoch, hold.actor, why});
}

void Names::bound(const std::string& name, std::uint64_t epoch, base::ActorId actor, Outbox& out) {
  const auto hold = holds_.find(name);
  if (hold == holds_.end() || hold->second.epoch != epoch) {
    out.event(StopHere{name, epoch, actor, "its epoch is over"});
    return;
  }
  hold->second.actor = actor;
  if (hold->second.phase == Phase::starting) {
    hold->second.phase = Phase::bound;
  } else if (hold->second.phase != Phase::bound) {
    out.event(StopHere{name, epoch, actor, "it was to stop before it ran"});
  }
  open_.insert(name);
  is_due_ = true;
}

void Names::failed(const std::string& name, std::uint64_t epoch, std::string text, Now now) {
  const auto hold = holds_.find(name);
  if (hold == holds_.end() || hold->second.epoch != epoch ||
      hold->second.phase != Phase::starting) {
    stopped(name, epoch);
    return;
  }
  hold->second.text = std::move(text);
  // Nobody waits for an actor that ran before, so it is started again after a pause.
  const Record* row = table_.find(name);
  const bool ran = row != nullptr && row->ran;
  hold->second.phase = ran ? Phase::pausing : Phase::failed;
  if (ran) {
    // Only a started name gets beyond start_failures_max.
    const std::uint32_t beyond = row->failures - std::min(row->failures, options_.start_failures_max);
    pauses_.emplace(now + options_.restart_pause * (1U << std::min(beyond, 5U)), name);
  }
  open_.insert(name);
  is_due_ = true;
}

void Names::stopped(const std::string& name, std::uint64_t epoch, bool moves,
                    std::vector<std::string> resumed) {
  const auto hold = holds_.find(name);
  if (hold == holds_.end() || hold->second.epoch != epoch || hold->second.phase >= Phase::stopped) {
    return;
  }
  const Record* row = table_.find(name);
  moved_ += leaving_ && row != nullptr && row->respawn ? 1 : 0;
  hold->second.phase = Phase::stopped;
  hold->second.moves = moves;
  hold->second.was_started = row != nullptr && row->is_started;
  hold->second.resumed = std::move(resumed);
  open_.insert(name);
  is_due_ = true;
}

std::vector<Misplaced> Names::misplaced(Now now, bool is_quiet) const {
  std::vector<Misplaced> all;
  if (leaving_ || (!is_quiet && now < changed_at_ + options_.quiet_before_moves)) {
    return all;
  }
  for (const auto& [name, hold] : holds_) {
    const Record* record = table_.find(name);
    const auto node =
        record != nullptr && hold.phase == Phase::bound ? better_place(*record) : std::nullopt;
    if (node) {
      all.push_back({name, *node});
    }
  }
  return all;
}

// ---- The end -----------------------------------------------------------------------------------

void Names::leave(Outbox& out) {
  leaving_ = true;
  for (auto at = waiting_.begin(); at != waiting_.end();) {
    if (outlasts_leaving(at->second.record, at->second.wish)) {
      ++at;
      continue;
    }
    out.event(ClaimDone{at->second.token, base::Error{base::Errc::closed, "this node is leaving"}});
    at = waiting_.erase(at);
  }
  for (auto& [name, hold] : holds_) {
    if (hold.phase < Phase::stopping) {
      stop(name, hold, "its node is leaving", out);
    }
  }
}

void Names::stop_all(const std::string& why, Outbox& out) {
  lease_ends_ = {};
  for (auto& [name, hold] : holds_) {
    if (hold.phase < Phase::stopping) {
      stop(name, hold, why, out);
    }
  }
  for (const auto& [key, waiting] : waiting_) {
    out.event(ClaimDone{waiting.token, base::Error{base::Errc::unavailable, why}});
  }
  for (auto& [tree, events] : new_events_) {
    for (NewEvent& each : events) {
      out.event(TreeEventLost{std::move(each.event)});
    }
  }
  holds_.clear();
  waiting_.clear();
  new_events_.clear();
}

}  // namespace troupe::registry
