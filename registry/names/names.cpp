#include "registry/names/names.hpp"

#include <algorithm>
#include "registry/names/stored_tree.hpp"
#include "registry/slots.hpp"

namespace troupe::registry {

namespace {

/// Up to so many members hear of each change at once.
constexpr std::size_t nudged_members_max = 8;
constexpr base::Duration second_look_delay = std::chrono::milliseconds{100};
/// All members of a larger cluster together read at most once in this time because of nudges
/// that go to all.
constexpr base::Duration nudged_read_interval = std::chrono::milliseconds{2};
/// Each move costs all members something. So those beyond nudged_members_max begin theirs in turn.
constexpr base::Duration turn_to_move = std::chrono::seconds{2};

bool is_first_start(const Record& record) {
  return is_slot(record.name) && record.state == NameState::starting && !record.ran;
}

}  // namespace

// ---- The store ---------------------------------------------------------------------------------

void Names::start(Now now) {
  if (!is_started_) {
    is_started_ = true;
    is_due_ = true;
    renew_at_ = now;
  }
}

void Names::on_view(const std::vector<Member>& members, std::set<base::NodeId> silent, Now now) {
  const bool has_other_members = lives_.on_view(members, std::move(silent));
  follow_members(now);
  // Only the warden acts on a suspicion. If many members asked the store for each one, a busy
  // cluster would get busier, and suspect more.
  is_due_ = is_due_ || has_other_members || lives_.members().size() <= nudged_members_max ||
            !open_.empty() || lives_.is_warden() || lives_.has_witnessed();
}

void Names::on(const Nudge& nudge, Now now) {
  if (nudge.revision <= revision_) {
    return;
  }
  // Slots move between many nodes at once. A read for each move would crowd out the renewals.
  // But the first start of a slot costs two reads, however many members there are.
  const std::size_t members = lives_.members().size();
  const Now earliest = sent_at_ + nudged_read_interval * static_cast<std::int64_t>(members);
  if (members <= nudged_members_max || nudge.is_for_parties || earliest <= now) {
    is_due_ = true;
  } else {
    read_at_ = std::min(read_at_, earliest);
  }
}

/// A nudge is dropped while there is no link, and a start would then wait for the next renewal.
void Names::on_link_up(const base::NodeId& peer, Outbox& out) const {
  if (nudged_revision_ != 0 && lives_.members().contains(peer)) {
    out.send(peer, Nudge{nudged_revision_});
  }
}

void Names::renew_for(const base::NodeId& joiner) {
  // The joiner may have seen the request that is under way, before it asked.
  joiners_.insert_or_assign(joiner, number_ + 1);
  is_due_ = true;
}

base::TimePoint Names::next_tick() const {
  const Now next = request_ ? repeat_at_ : std::min(renew_at_, read_at_);
  return pauses_.empty() ? next : std::min(next, pauses_.begin()->first);
}

void Names::set(std::uint64_t token, Settings change) {
  settings_.add(token, std::move(change), number_ + 1);
  write_soon(settings_record);
}

void Names::tick(Now now, Outbox& out) {
  if (request_ && repeat_at_ <= now) {
    repeat_at_ = now + options_.with_lease(request_->lease).repeat_interval;
    out.store(*request_);
  }
  is_due_ = is_due_ || std::min(renew_at_, read_at_) <= now;
  while (!pauses_.empty() && pauses_.begin()->first <= now) {
    const std::string name = pauses_.begin()->second;
    pauses_.erase(pauses_.begin());
    const auto hold = holds_.find(name);
    if (hold != holds_.end() && hold->second.phase == Phase::pausing) {
      hold->second.phase = Phase::failed;
      write_soon(name);
    }
  }
}

void Names::flush(Now now, Outbox& out) {
  if (is_started_ && is_due_ && !request_) {
    send(now, out);
  }
  if (leaving_ && !drained_ && holds_.empty() && new_events_.empty() && settings_.is_empty()) {
    drained_ = true;
    out.event(Drained{moved_});
  }
}

void Names::send(Now now, Outbox& out) {
  is_due_ = false;
  read_at_ = base::time_never;
  request_ = StoreRequest{.number = ++number_,
                          .seen = revision_,
                          .boot = boot_,
                          .puts = {},
                          .endings = lives_.endings(),
                          .silent = lives_.silent(),
                          .epoch_min = epoch_min_,
                          .lease = lives_.lease(),
                          .lease_wanted = options_.lease,
                          .keeps_marks = true};
  sent_at_ = now;
  request_->puts.reserve(std::min(open_.size(), store_bytes_max / sizeof(Record)));
  std::size_t bytes = 0;
  for (auto at = open_.begin(); at != open_.end() && bytes < store_bytes_max;) {
    if (std::optional<Record> record = next_write(*at)) {
      bytes += sizeof(Record) + base::held_bytes(*record);
      const Record* const tree = 
          is_tree(*at) && *at != settings_record ? table_.find(*at) : nullptr;
      request_->puts.push_back(tree != nullptr ? shortened_put(tree->args, std::move(*record))
                                               : Put{std::move(*record)});
      ++at;
    } else {
      at = open_.erase(at);
    }
  }
  request_->only_reads = only_reads(*request_, now);
  repeat_at_ = now + options_.with_lease(request_->lease).repeat_interval;
  out.store(*request_);
}

/// Otherwise each change of a name would cost a commit for each member.
bool Names::only_reads(const StoreRequest& request, Now now) const {
  const bool delays_renewal = now + round_trip_ >= renew_at_;
  return request.number != 1 && !delays_renewal && joiners_.empty() && request.puts.empty() &&
         request.endings.empty() && request.epoch_min == 0 && request.lease == told_lease_ &&
         request.silent == told_silent_;
}

void Names::on_store(const StoreAnswer& answer, Now now, Outbox& out) {
  if (!awaits(answer)) {
    return;  // it answers a repetition
  }
  const StoreRequest request = std::move(*request_);
  request_.reset();
  answered_ = answer.more ? answered_ : request.number;
  round_trip_ = now - sent_at_;
  unmarked_at_ = answer.unmarked_at.value_or(unmarked_at_);
  const bool has_one_ended = lives_.on_answer(answer.lives, now);
  // The store has not seen a read, so it grants no lease (G10).
  if (!request.only_reads) {
    renewed_at_ = sent_at_;
    told_lease_ = request.lease;
    told_silent_ = request.silent;
  }
  std::erase_if(joiners_, [&](const auto& joiner) {
    const bool has_renewed = joiner.second <= request.number;
    if (has_renewed) {
      out.send(joiner.first, Nudge{revision_});
    }
    return has_renewed;
  });
  // The others wait for the lease that the store has last heard of. So a longer lease holds only
  // when its request is answered, and a shorter one before its request is sent.
  const NamesOptions times = options_.with_lease(std::min(told_lease_, lives_.lease()));
  lease_ends_ = renewed_at_ + times.lease;
  if (has_one_ended) {
    for (const auto& [name, record] : table_.records()) {
      if (is_held(record.state) && lives_.has_ended(record.holder)) {
        orphans_.insert(name);
        open_.insert(name);
      }
    }
  }
  follow_members(now);
  const std::optional<std::set<base::NodeId>> parties = parties_to(request);
  note_written(request, answer);
  read_changes(answer, out);
  forget_noted(request, answer, out);
  if (!settings_.is_empty()) {
    settings_.forget_written(request, answer, table_.find(settings_record), out);
  }
  if (!settings_.is_empty()) {
    write_soon(settings_record);
  }

  renew_at_ = renewed_at_ + (lives_.may_be_dead() ? times.watch_interval : times.renew_interval);
  // An earlier process of this node may be dead. Its names would else wait for the next renewal.
  is_due_ = is_due_ || (request.number == 1 && !lives_.endings().empty());
  is_due_ = is_due_ || answer.more || lives_.has_witnessed() || request.lease != lives_.lease() ||
            std::any_of(open_.begin(), open_.end(),
                        [this](const std::string& name) { return next_write(name).has_value(); });
  const bool wrote = std::ranges::contains(answer.written, true);
  // Messages may wait here for a slot of whose start only its parties hear.
  if (lives_.members().size() > nudged_members_max &&
      std::ranges::any_of(answer.changed, is_first_start)) {
    read_at_ = std::min(read_at_, now + second_look_delay);
  }
  if (wrote || request.number == 1 || (has_one_ended && !request.endings.empty())) {
    nudged_revision_ = wrote ? revision_ : nudged_revision_;
    const base::Bytes nudge = encode_message(Nudge{revision_, parties.has_value()});
    for (const auto& [id, member] : lives_.members()) {
      if (id != self_ && (!parties || parties->contains(id))) {
        out.put(id, nudge);
      }
    }
  }
}

/// The first holders of slots are most of a cluster's changes, and no other node has anything to
/// correct for them. It learns of them with its next renewal, or when it claims the slot itself.
std::optional<std::set<base::NodeId>> Names::parties_to(const StoreRequest& request) const {
  if (lives_.members().size() <= nudged_members_max || request.number == 1 ||
      !request.endings.empty()) {
    return std::nullopt;
  }
  std::set<base::NodeId> parties;
  for (const Put& put : request.puts) {
    const Record* const row = table_.find(put.record.name);
    const bool is_first = row == nullptr
                              ? is_first_start(put.record)
                              : is_first_start(*row) && put.record.state == NameState::bound;
    if (!is_first || !put.record.args.empty()) {
      return std::nullopt;
    }
    parties.insert({put.record.holder, put.record.claim.requester});
  }
  return parties;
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

/// Dealing is expensive, so a deal is kept as long as its members are the same.
void Names::follow_members(Now now) {
  const bool has_regrouped = lives_.take_regrouped();
  if (has_regrouped) {
    const std::size_t rank = std::ranges::count_if(
        lives_.staying(), [this](const Member& member) { return member.id < self_; });
    const auto turn = static_cast<std::int64_t>(rank - std::min(rank, nudged_members_max));
    quiet_.restart(now, turn * turn_to_move);
    deals_.clear();
  }
  if (quiet_.follow(lives_.staying(), lives_.members(), now) || has_regrouped) {
    versions_.follow(lives_.staying());
    sharing_ = lives_.staying();
    std::erase_if(sharing_, [this](const Member& member) {
      return member.id != self_ && quiet_.left_out().contains(member.id);
    });
    staying_deals_.clear();
    misplaced_.reset();
  }
  if (!lives_.take_changed()) {
    return;
  }
  deals_.clear();
  misplaced_.reset();
  if (lives_.is_warden()) {  // it has other nodes to choose from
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
  if (is_mine || hold != holds_.end()) {
    misplaced_.reset();
  }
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
  } else if (is_mine && (row->state == NameState::moving || leaving_)) {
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
  if (hold.phase < Phase::stopping) {
    hold.phase = Phase::stopping;
    misplaced_.reset();
    out.event(StopHere{name, hold.epoch, hold.actor, why});
  }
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
  write_soon(name);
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
  write_soon(name);
}

void Names::stopped(const std::string& name, std::uint64_t epoch, bool moves,
                    std::vector<std::string> resumed, base::NodeId relief, bool is_failing) {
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
  hold->second.relief = std::move(relief);
  hold->second.is_failing = is_failing;
  misplaced_.reset();
  write_soon(name);
}

std::vector<Misplaced> Names::misplaced(Now now, bool is_quiet) const {
  if (leaving_ || (!is_quiet && !quiet_.is_over(now))) {
    return {};
  }
  if (misplaced_) {
    return *misplaced_;
  }
  std::vector<Misplaced> all;
  for (const auto& [name, hold] : holds_) {
    const Record* record = table_.find(name);
    const auto node =
        record != nullptr && hold.phase == Phase::bound ? better_place(*record) : std::nullopt;
    if (node) {
      all.push_back({name, *node});
    }
  }
  misplaced_ = all;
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
    stop(name, hold, "its node is leaving", out);
  }
}

void Names::stop_all(const std::string& why, Outbox& out) {
  lease_ends_ = {};
  for (auto& [name, hold] : holds_) {
    stop(name, hold, why, out);
  }
  for (const auto& [key, waiting] : waiting_) {
    out.event(ClaimDone{waiting.token, base::Error{base::Errc::unavailable, why}});
  }
  for (auto& [tree, events] : new_events_) {
    for (NewEvent& each : events) {
      out.event(TreeEventLost{std::move(each.event)});
    }
  }
  settings_.fail_all(why, out);
  holds_.clear();
  misplaced_.reset();
  waiting_.clear();
  new_events_.clear();
}

}  // namespace troupe::registry
