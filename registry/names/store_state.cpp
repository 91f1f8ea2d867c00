#include "registry/names/store_state.hpp"

#include <algorithm>
#include <limits>
#include <ranges>
#include <utility>

#include "registry/member.hpp"

namespace troupe::registry {

namespace {

/// Nodes come and go under ever new names. The store remembers the end of so many.
constexpr std::size_t ended_max = 1000;
constexpr std::size_t deaths_max = 1000;
constexpr std::size_t waiting_max = 64;
constexpr std::uint64_t lost_max = 10'000'000;  // changes in some seconds

}  // namespace

std::uint64_t StoreState::last_ended(const std::string& node) const {
  const auto found = ended_.find(node);
  return found == ended_.end() ? all_ended_ : found->second;
}

void StoreState::apply(const base::NodeId& life, const StoreRequest& request) {
  if (request.reports_waiting() && !knows(life)) {
    note_waiting(life, request.presence);
  }
  if (request.only_reads) {
    return;
  }
  auto at = lives_.find(life);
  if (at == lives_.end()) {
    // A life that is unknown in its second request was forgotten when the machine was started anew.
    const bool has_ended = request.number != 1 || life.incarnation <= last_ended(life.name);
    if (has_ended && rules_.refuses_ended) {
      return;
    }
    at = lives_.emplace(life, Entry{.life = {.id = life}, .written = {}}).first;
    ++revision_;  // the other nodes should look
    std::erase_if(waiting_, [&](const Life& node) { return node.id.name == life.name; });
  }
  Entry& own = at->second;
  if (rules_.once && request.number <= own.request) {
    return;
  }
  // A life from before a reboot may know names that the store has lost. It can only be here if its
  // first request came again, late.
  const bool is_lost = request.number != 1 && request.boot != boot_;
  own.is_cut_off = own.is_cut_off || is_lost || is_cut_off(life);
  if (own.is_cut_off && rules_.refuses_ended) {
    return;
  }
  if (request.epoch_min != 0) {
    raise_epochs(request.epoch_min, boot_);
    return;
  }
  ++own.life.renewals;
  own.life.lease = request.lease;
  own.life.lease_wanted = request.lease_wanted;
  own.life.presence = request.presence;
  own.request = request.number;
  own.seen = request.seen;
  own.silent = request.silent;
  for (const Ending& ending : request.endings) {
    const auto other = lives_.find(ending.life);
    if (ending.life != life && other != lives_.end() &&
        (ending.how == Ending::How::if_dead || other->second.life.renewals == ending.renewals)) {
      end(ending.life);
    }
  }
  own.written.clear();
  for (const Put& each : request.puts) {
    std::optional<Record> whole = completed(each);
    own.written.push_back(whole && put(life, request.seen, std::move(*whole)));
  }
  change_deaths(request);
  unmarked_at_ = request.keeps_marks ? unmarked_at_ : revision_;
  forget_released();
}

void StoreState::note_waiting(const base::NodeId& node, const Presence& presence) {
  Life report{.id = node, .presence = presence};
  report.renewals = waiting_.empty() ? 1 : waiting_.back().renewals + 1;
  std::erase_if(waiting_, [&](const Life& other) {
    return other.id.name == node.name && other.presence.address == presence.address;
  });
  if (waiting_.size() == waiting_max) {
    waiting_.erase(waiting_.begin());
  }
  waiting_.push_back(std::move(report));
}

bool StoreState::knows_death_of(const std::string& process) const {
  return std::ranges::count(deaths_, process, &base::ProcessDeath::process) != 0;
}

void StoreState::change_deaths(const StoreRequest& request) {
  for (const base::ProcessDeath& death : request.deaths) {
    if (!knows_death_of(death.process)) {
      if (deaths_.size() == deaths_max) {
        deaths_.erase(deaths_.begin());
      }
      deaths_.push_back(death);
      deaths_at_ = ++revision_;
    }
  }
  for (const std::string& pardoned : request.pardons) {
    std::erase_if(deaths_, [&](const base::ProcessDeath& death) {
      return death.actor == pardoned || death.process == pardoned;
    });
    deaths_at_ = ++revision_;
  }
}

/// Whether most lives do not hear this one, or half of them with the oldest.
bool StoreState::is_cut_off(const base::NodeId& life) const {
  std::size_t against = 0;
  const base::NodeId* oldest = nullptr;
  bool is_oldest_against = false;
  for (const auto& [id, entry] : lives_) {
    const bool is_against = std::ranges::contains(entry.silent, life);
    against += is_against ? 1 : 0;
    if (oldest == nullptr || is_older(id, *oldest)) {
      oldest = &id;
      is_oldest_against = is_against;
    }
  }
  return 2 * against > lives_.size() || (2 * against == lives_.size() && is_oldest_against);
}

void StoreState::end(const base::NodeId& life) {
  std::uint64_t& last = ended_[life.name];
  last = std::max(last, life.incarnation);
  if (ended_.size() > ended_max) {
    const auto oldest =
        std::ranges::min_element(ended_, {}, [](const auto& each) { return each.second; });
    all_ended_ = std::max(all_ended_, oldest->second);
    ended_.erase(oldest);
  }
  lives_.erase(life);
  ++revision_;
}

/// If the present record is another one than its writer has seen, put() refuses the result.
std::optional<Record> StoreState::completed(const Put& put) const {
  Record record = put.record;
  if (put.kept > 0) {
    const auto old = names_.find(record.name);
    if (old == names_.end() || old->second.args.size() < put.kept || record.args.size() < put.kept_at) {
      return std::nullopt;
    }
    const base::Bytes& args = old->second.args;
    record.args.insert(record.args.begin() + put.kept_at, args.end() - put.kept, args.end());
  }
  return record;
}

bool StoreState::put(const base::NodeId& life, std::uint64_t seen, Record record) {
  const auto [at, is_new] = names_.try_emplace(record.name);
  if (!is_new) {
    const Record& old = at->second;
    const bool is_guarded = is_held(old.state) && old.holder != life && lives_.contains(old.holder);
    const bool keeps_holder =
        old.holder == record.holder && old.epoch == record.epoch && is_held(record.state);
    if ((rules_.compares && old.revision > seen) ||
        (rules_.guards_holders && is_guarded && !keeps_holder)) {
      return false;
    }
    changes_.erase(old.revision);
    released_.erase(old.revision);
  }
  record.revision = ++revision_;
  record.epoch = record.epoch == 0 ? revision_ : record.epoch;
  Record& stored = at->second;
  stored = std::move(record);
  changes_.emplace_hint(changes_.end(), revision_, &stored);
  if (stored.state == NameState::released) {
    released_[revision_] = stored.name;
  }
  return true;
}

void StoreState::forget_released() {
  std::uint64_t seen = revision_;
  for (const auto& [id, entry] : lives_) {
    seen = std::min(seen, entry.seen);
  }
  while (!released_.empty() && released_.begin()->first <= seen) {
    changes_.erase(released_.begin()->first);
    names_.erase(released_.begin()->second);
    released_.erase(released_.begin());
  }
}

StoreAnswer StoreState::refusal(const base::NodeId& life, const StoreRequest& request) const {
  StoreAnswer answer{.life = life, .number = request.number, .boot = boot_, .lost = lost_};
  answer.ended = std::max(life.incarnation, last_ended(life.name));
  // The life of a process that was killed has not ended yet, but its incarnation is used.
  for (const auto& [id, entry] : lives_) {
    answer.ended = id.name == life.name ? std::max(answer.ended, id.incarnation) : answer.ended;
  }
  return answer;
}

StoreAnswer StoreState::answer_look(const base::NodeId& life) const {
  StoreAnswer answer{.life = life, .boot = boot_, .waiting = waiting_};
  answer.was_used = !lives_.empty() || !ended_.empty();
  // So a node that they refuse writes nothing.
  if (const auto settings = names_.find(settings_record); settings != names_.end()) {
    answer.changed.push_back(settings->second);
  }
  for (const auto& [id, entry] : lives_) {
    answer.lives.push_back(entry.life);
    if (entry.is_cut_off) {
      answer.gone.push_back(id);
    }
  }
  return answer;
}

StoreAnswer StoreState::answer(const base::NodeId& life, const StoreRequest& request) const {
  if (request.is_look()) {
    return answer_look(life);
  }
  const auto own = lives_.find(life);
  // apply() has not seen a read, so it has not cut off a life from before a reboot.
  if (own == lives_.end() || own->second.is_cut_off ||
      (request.only_reads && request.boot != boot_)) {
    return refusal(life, request);
  }
  StoreAnswer answer{.life = life,
                     .number = request.number,
                     .boot = boot_,
                     .revision = revision_,
                     .unmarked_at = unmarked_at_,
                     .waiting = waiting_,
                     .lost = lost_};
  if (own->second.request == request.number) {
    answer.written = own->second.written;
  }
  for (const auto& [id, entry] : lives_) {
    answer.lives.push_back(entry.life);
  }
  if (request.seen == 0 || request.seen < deaths_at_) {
    answer.deaths = deaths_;
  }
  std::size_t bytes = 0;
  for (auto at = changes_.upper_bound(request.seen); at != changes_.end(); ++at) {
    if (bytes >= store_bytes_max) {
      answer.more = true;
      answer.revision = answer.changed.back().revision;
      break;
    }
    answer.changed.push_back(*at->second);
    bytes += sizeof(Record) + base::held_bytes(*at->second);
  }
  return answer;
}

base::Bytes StoreState::snapshot() const {
  Snapshot state{.revision = revision_,
                 .boot = boot_,
                 .ended = ended_,
                 .lives = std::ranges::to<std::vector>(std::views::values(lives_)),
                 .names = std::ranges::to<std::vector>(std::views::values(names_)),
                 .all_ended = all_ended_,
                 .deaths = deaths_,
                 .deaths_at = deaths_at_,
                 .unmarked_at = unmarked_at_,
                 .lost = lost_};
  return base::to_wire(state);
}

bool StoreState::restore(base::ByteView snapshot) {
  constexpr std::uint32_t any_number = std::numeric_limits<std::uint32_t>::max();
  base::WireReader in{snapshot, nullptr, {.elements_max = any_number}};
  Snapshot state;
  if (!base::wire_decode(in, state) || !in.at_end()) {
    return false;
  }
  *this = StoreState{rules_};
  revision_ = state.revision;
  boot_ = state.boot;
  ended_ = std::move(state.ended);
  all_ended_ = state.all_ended;
  deaths_ = std::move(state.deaths);
  deaths_at_ = state.deaths_at;
  lost_ = state.lost;
  unmarked_at_ = state.unmarked_at.value_or(revision_);  // else an earlier release has written it
  for (Entry& entry : state.lives) {
    const base::NodeId id = entry.life.id;
    lives_.emplace(id, std::move(entry));
  }
  for (Record& record : state.names) {
    Record& stored = names_[record.name];
    stored = std::move(record);
    changes_[stored.revision] = &stored;
    if (stored.state == NameState::released) {
      released_[stored.revision] = stored.name;
    }
  }
  return true;
}

void StoreState::raise_epochs(std::uint64_t epoch_min, std::uint64_t boot) {
  if (boot < boot_) {
    revision_ = std::max(revision_, epoch_min);
    return;
  }
  for (auto& [id, entry] : lives_) {
    entry.is_cut_off = true;
  }
  revision_ = std::max(revision_, epoch_min) + lost_max;
  boot_ = revision_;
}

void StoreState::note_loss(LostCommits span) {
  span.losses = lost_ ? lost_->losses + 1 : 1;
  lost_ = span;
}

std::map<base::NodeId, std::uint64_t> StoreState::renewals() const {
  std::map<base::NodeId, std::uint64_t> all;
  for (const auto& [id, entry] : lives_) {
    all.emplace_hint(all.end(), id, entry.life.renewals);
  }
  return all;
}

bool StoreState::has_outrun(std::uint64_t synced) const {
  return revision_ >= synced + lost_max / 2;
}

void StoreState::reboot(std::uint64_t epoch_min,
                        const std::function<bool(const base::NodeId&)>& may_act) {
  for (auto next = lives_.begin(); next != lives_.end();) {
    auto& [id, entry] = *next++;
    if (may_act && may_act(id)) {
      entry.is_cut_off = true;
    } else {
      end(base::NodeId{id});
    }
  }
  revision_ = std::max(revision_ + lost_max, epoch_min);
  boot_ = revision_;
}

}  // namespace troupe::registry
