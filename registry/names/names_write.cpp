#include <algorithm>
#include <utility>

#include "registry/names/names.hpp"
#include "registry/slots.hpp"

// What this node writes into the store, worked out anew for each request.

namespace troupe::registry {

std::optional<Record> Names::next_write(const std::string& name) const {
  if (name == settings_record) {
    return settings_.write(table_.find(name));
  }
  if (is_tree(name)) {
    return write_tree(name);
  }
  const Record* const row = table_.find(name);
  if (row != nullptr) {
    if (std::optional<Record> next = write_hold(*row)) {
      return next;
    }
    const bool is_orphan = row->state == NameState::unplaced || lives_.has_ended(row->holder);
    if (lives_.is_warden() && is_orphan) {
      const bool is_wanted = row->state != NameState::moving && (row->respawn || !row->ran);
      if (std::optional<Record> next = place_again(*row, is_wanted, "its node is gone")) {
        return next;
      }
    }
  }
  bool has_tried_kept = false;  // write_kept() serves all wishes at once
  for (auto at = waiting_.lower_bound({name, 0}); at != waiting_.end() && at->first.first == name;
       ++at) {
    if (!at->second.wish.name.empty() && is_slot(name) && std::exchange(has_tried_kept, true)) {
      continue;
    }
    if (std::optional<Record> next = write_claim(row, at->second)) {
      return next;
    }
  }
  return std::nullopt;
}

std::optional<Record> Names::write_hold(const Record& row) const {
  if (!is_held(row.state) || row.holder != self_) {
    return std::nullopt;
  }
  const auto hold = holds_.find(row.name);
  if (hold == holds_.end() || hold->second.epoch != row.epoch) {
    return std::nullopt;
  }
  Record next = row;
  // A claim that somebody waits for is carried out elsewhere; so is what is to be started again.
  const bool is_wanted = row.state != NameState::moving && (row.respawn || !row.ran);
  switch (hold->second.phase) {
    case Phase::bound:
      if (row.state == NameState::moving ||
          (row.state == NameState::bound && row.actor == hold->second.actor)) {
        return std::nullopt;
      }
      if (row.text == first_holder_text(self_)) {
        next.text.clear();
      }
      next.state = NameState::bound;
      next.actor = hold->second.actor;
      next.ran = true;
      next.failures = 0;
      next.former = {};
      next.resumed.clear();
      next.stopped.clear();
      return next;
    case Phase::stopped:
      if (hold->second.was_granted) {
        next.former = self_;
        next.resumed = hold->second.resumed;
      }
      if (hold->second.moves && !leaving_ && is_wanted) {
        const base::NodeId& relief = hold->second.relief;
        next.holder = relief.name.empty()     ? better_place(row).value_or(self_)
                      : may_get_names(relief) ? relief
                                              : self_;
        if (next.holder != self_) {
          next.text = next.holder == relief ? moved_for_load_text(relief) : "";
          // Not the last host: after two broken ones, the name would go straight back to the first.
          next.avoids = hold->second.is_failing ? better_place(row).value_or(self_) : base::NodeId{};
        }
        next.state = NameState::starting;
        next.actor = {};
        next.epoch = 0;
        return next;
      }
      // A start that came after the end of the actor must not be lost.
      return place_again(std::move(next),
                         is_wanted && (leaving_ || (row.is_started && !hold->second.was_started)),
                         "it has ended");
    case Phase::failed:
      ++next.failures;
      return place_again(std::move(next),
                         row.ran && is_wanted &&
                             (row.is_started || row.failures + 1 < options_.start_failures_max),
                         hold->second.text);
    default: return std::nullopt;
  }
}

/// A new holder for a name whose actor is dead. If it is not wanted any more, the name is released.
std::optional<Record> Names::place_again(Record record, bool is_wanted,
                                         const std::string& why) const {
  const auto node = place(record, true);
  if (!is_wanted || record.kind.empty() || (!node && !record.ran && record.resumed.empty())) {
    record.state = NameState::released;
    record.text = why;
    return record;
  }
  if (!node && record.state == NameState::unplaced) {
    return std::nullopt;
  }
  record.state = node ? NameState::starting : NameState::unplaced;
  record.holder = node ? node.value() : base::NodeId{};
  record.actor = {};
  record.epoch = 0;
  return record;
}

/// Whether the new holder still gets the messages of the former one. A stop waits for that, or
/// later messages would overtake them. A suspect or cordoned holder opens the slot too. One that
/// leaves does not, and its drain may be waiting for this very stop.
bool Names::is_arriving(const Record& row) const {
  return row.state == NameState::starting && row.failures == 0 && !row.former.name.empty() &&
         row.former != row.holder && !lives_.has_ended(row.former) &&
         std::ranges::any_of(lives_.staying(), [&row](const Member& member) {
           return member.id == row.holder && !member.leaving;
         });
}

std::optional<Record> Names::write_claim(const Record* row, const Waiting& waiting) const {
  if (waiting.wish.kind == Wish::Kind::look_up) {
    return std::nullopt;
  }
  if (!waiting.wish.name.empty() && is_slot(waiting.record.name)) {
    return write_kept(row, waiting);
  }
  if (waiting.wish.kind == Wish::Kind::keep) {
    return write_started(row, waiting);
  }
  if (waiting.wish.kind != Wish::Kind::hold) {
    if (row == nullptr || (row->state == NameState::moving && !row->respawn) || is_arriving(*row)) {
      return std::nullopt;
    }
    Record next = *row;
    next.respawn = false;
    next.state = row->state == NameState::unplaced ? NameState::released : NameState::moving;
    return next;
  }
  if (row != nullptr || waiting.written != 0 || table_.size() >= options_.names_max) {
    return std::nullopt;
  }
  Record next = waiting.record;
  if (next.actor) {
    next.holder = self_;
    next.state = NameState::bound;
    next.ran = true;
    return next;
  }
  return write_new(std::move(next));
}

/// Writes all that waits for the slot at once. Of the wishes for one name, the first counts.
std::optional<Record> Names::write_kept(const Record* row, const Waiting& waiting) const {
  Record next = row != nullptr ? *row : waiting.record;
  const Record& before = row != nullptr ? *row : waiting.record;
  std::vector<std::string_view> names = kept_views(before);
  std::set<std::string_view> seen;
  bool is_changed = false;
  for (auto at = waiting_.lower_bound({next.name, 0});
       at != waiting_.end() && at->first.first == next.name; ++at) {
    const Wish& wish = at->second.wish;
    if (!wish.name.empty() && seen.insert(wish.name).second) {
      const bool keeps = wish.kind == Wish::Kind::keep;
      const auto place = std::ranges::lower_bound(names, std::string_view{wish.name});
      if (keeps != (place != names.end() && *place == wish.name)) {
        if (keeps) {
          names.insert(place, wish.name);
        } else {
          names.erase(place);
        }
        is_changed = true;
      }
      is_changed |= !keeps && std::erase(next.resumed, wish.name) > 0;
      if (wish.lacks_note_in(row)) {
        next.stopped.push_back(wish.name);
        is_changed = true;
      }
    }
  }
  if (!is_changed) {
    return std::nullopt;
  }
  set_kept_views(next, names);
  if (row != nullptr && !row->ran) {
    next.text = first_holder_text(row->holder);
  }
  next.ran = true;  // so it outlasts a time without hosts
  return row != nullptr ? next : write_lasting(std::move(next));
}

std::optional<Record> Names::write_started(const Record* row, const Waiting& waiting) const {
  if (row != nullptr &&
      (row->is_started || row->state == NameState::moving || (row->kind.empty() && !row->ran))) {
    return std::nullopt;  // done, or the name may be free in a moment
  }
  Record next = row != nullptr ? *row : waiting.record;
  if (row != nullptr && !row->ran) {
    next.text = first_holder_text(row->holder);
  }
  next.is_started = true;
  next.ran = next.ran || next.respawn;
  return row != nullptr ? next : write_lasting(std::move(next));
}

/// A new record that waits in the store while no member hosts its kind.
std::optional<Record> Names::write_lasting(Record next) const {
  next.state = NameState::unplaced;
  std::optional<Record> placed = write_new(next);
  if (placed) {
    placed->text = first_holder_text(placed->holder);
  }
  return placed.value_or(next);
}

std::optional<Record> Names::write_new(Record next) const {
  const auto node = place(next, false);
  if (!node) {
    return std::nullopt;
  }
  if (const auto former = formers_.find(next.name); former != formers_.end()) {
    next.former = former->second;
  }
  next.holder = node.value();
  next.state = NameState::starting;
  return next;
}

base::Result<base::NodeId> Names::place(const Record& record, bool again) const {
  return place_among(lives_.placeable(), deals_, record, again);
}

/// The member that should hold a name of this node, if that is another one. Cordoned members and
/// suspects count, so that nothing moves because of them, but they get nothing.
std::optional<base::NodeId> Names::better_place(const Record& record) const {
  const bool may_move = record.respawn && record.state == NameState::bound &&
                        (is_slot(record.name) || is_spread(record));
  if (!may_move || !may_get_names(self_)) {
    return std::nullopt;
  }
  const auto node = place_among(sharing_, staying_deals_, record, true);
  const bool is_better = node && node.value() != self_ && may_get_names(node.value()) &&
                         suits_version(record, node.value());
  return is_better ? std::optional{node.value()} : std::nullopt;
}

bool Names::suits_version(const Record& record, const base::NodeId& host) const {
  if (!versions_.is_downwards(self_, host, record.kind)) {
    return true;
  }
  std::size_t held = 0;
  std::size_t share = 0;
  for (std::size_t number = 0; is_slot(record.name) && number < slots_of_a_pattern; ++number) {
    const Record* slot = table_.find(slot_name(record.kind, number));
    held += slot != nullptr && slot->holder == self_ ? 1 : 0;
    share += staying_deals_.at(record.kind)[number] == self_ ? 1 : 0;
  }
  return versions_.allows(self_, host, record.kind, held, share);
}

/// Up to 0.5.0, a tree claimed its hosted names with "any", and the store still has those records.
/// A place by load would change with each move, so they go by their hash too.
bool Names::is_spread(const Record& record) const {
  return record.placement == "spread" || (record.placement == "any" && record.kind == record.name &&
                                          table_.find(tree_of(record.name)) != nullptr);
}

bool Names::may_get_names(const base::NodeId& id) const {
  return std::ranges::contains(lives_.placeable(), id, &Member::id);
}

base::Result<base::NodeId> Names::place_among(const std::vector<Member>& members, Deals& deals,
                                              const Record& record, bool again) const {
  if (!is_slot(record.name)) {
    const std::string_view placement =
        is_spread(record) ? std::string_view{"spread"} : record.placement;
    return registry::place(parse_placement(placement).value_or(Placement{}),
                           {.name = record.name,
                            .kind = record.kind,
                            .requester = again ? record.claim.requester : self_,
                            .again = again},
                           members, table_.loads());
  }
  const auto [deal, is_new] = deals.try_emplace(record.kind);
  if (is_new) {
    deal->second = deal_slots(record.kind, members);
  }
  if (deal->second.empty()) {
    return base::Error{base::Errc::unavailable, "no node that hosts '" + record.kind + "' is up"};
  }
  return deal->second[slot_number(record.name)];
}

}  // namespace troupe::registry
