#include <algorithm>
#include <utility>

#include "registry/names/names.hpp"
#include "registry/slots.hpp"

// The claims of this node's program, and their answers.

namespace troupe::registry {

bool Names::Wish::lacks_note_in(const Record* slot) const {
  return needs_holder && (slot == nullptr ||
                          (!is_held(slot->state) && !std::ranges::contains(slot->stopped, name)));
}

/// The last handlers of a node that leaves may still start, stop and send to hosted names.
bool Names::outlasts_leaving(const Record& record, const Wish& wish) {
  return wish.kind != Wish::Kind::hold || is_slot(record.name) ||
         (record.kind == record.name && record.placement == "spread");
}

void Names::claim(std::uint64_t token, Record record, Wish wish, Now now, Outbox& out) {
  const auto refuse = [&](base::Error error) { out.event(ClaimDone{token, std::move(error)}); };
  if (record.name.empty() || record.name.size() > name_bytes_max) {
    return refuse({base::Errc::invalid_argument,
                   "a name has 1 to 255 bytes, not " + std::to_string(record.name.size())});
  }
  if (const std::size_t bytes = base::held_bytes(record); bytes > store_bytes_max) {
    return refuse({base::Errc::limit_exceeded, "a name has at most 1 MiB of arguments, not " +
                                                   std::to_string(bytes) + " bytes"});
  }
  if (const auto placement = parse_placement(record.placement); !placement) {
    return refuse(placement.error());
  }
  if (leaving_ && !outlasts_leaving(record, wish)) {
    return refuse({base::Errc::closed, "this node is leaving"});
  }
  record.claim = {.requester = self_, .number = ++claim_number_};
  write_soon(record.name);
  unsettled_.insert(record.name);
  std::pair key{record.name, claim_number_};
  waiting_.emplace(std::move(key), Waiting{.token = token,
                                           .record = std::move(record),
                                           .wish = std::move(wish),
                                           .since = now,
                                           .request = number_ + 1});
}

void Names::answer_claims(const std::string& name, const Record* row, Outbox& out) {
  std::vector<std::string_view> kept;
  for (auto at = waiting_.lower_bound({name, 0});
       at != waiting_.end() && at->first.first == name;) {
    Waiting& waiting = at->second;
    if (kept.empty() && row != nullptr && is_slot(name)) {
      kept = kept_views(*row);
    }
    const ClaimResult result = waiting.wish.kind == Wish::Kind::withdraw
                                   ? result_of_withdrawal(waiting, row)
                               : waiting.wish.kind != Wish::Kind::hold
                                   ? result_of_keeping(waiting, row, kept)
                                   : result_of_claim(waiting, row);
    if (!result) {
      ++at;
      continue;
    }
    const bool is_own_actor = *result && waiting.record.actor && row->holder == self_ &&
                              row->actor == waiting.record.actor;
    if (is_own_actor) {
      holds_[name] = {.epoch = row->epoch, .actor = row->actor, .phase = Phase::bound, .text = {}};
    }
    out.event(ClaimDone{waiting.token, *result});
    at = waiting_.erase(at);
  }
}

Names::ClaimResult Names::result_of_withdrawal(Waiting& waiting, const Record* row) {
  const bool is_free = row == nullptr || row->state == NameState::released;
  if (!is_free) {
    waiting.was_held = true;
    unsettled_.insert(row->name);  // see is_arriving()
    return std::nullopt;
  }
  if (waiting.was_held && row != nullptr) {
    return *row;
  }
  if (answered_ < waiting.request) {
    unsettled_.insert(waiting.record.name);
    return std::nullopt;
  }
  return base::Error{base::Errc::not_found, "no name '" + waiting.record.name + "'"};
}

Names::ClaimResult Names::result_of_keeping(const Waiting& waiting, const Record* row,
                                              const std::vector<std::string_view>& kept) {
  const bool keeps = waiting.wish.kind == Wish::Kind::keep;
  const auto is_kept = [&] {
    if (row == nullptr || row->state == NameState::released) {
      return false;
    }
    if (!keeps && std::ranges::find(row->resumed, waiting.wish.name) != row->resumed.end()) {
      return true;
    }
    return is_slot(row->name) ? std::binary_search(kept.begin(), kept.end(), waiting.wish.name)
                              : row->state != NameState::moving && (row->is_started || !keeps);
  };
  const bool is_done = waiting.wish.kind == Wish::Kind::look_up ||
                       (is_kept() == keeps && !waiting.wish.lacks_note_in(row));
  if (answered_ < waiting.request || !is_done) {
    unsettled_.insert(waiting.record.name);
    return std::nullopt;
  }
  return row != nullptr ? *row : waiting.record;
}

Names::ClaimResult Names::result_of_claim(const Waiting& waiting, const Record* row) {
  const bool is_free = row == nullptr || row->state == NameState::released;
  if (row != nullptr && row->claim == waiting.record.claim) {
    if (row->state == NameState::bound) {
      return *row;
    }
    // `refused`: it could not be started. Otherwise, it has ended or was stopped already.
    const bool has_failed = !row->ran && row->respawn == waiting.record.respawn;
    const base::Errc code = has_failed ? base::Errc::refused : base::Errc::closed;
    return is_free ? ClaimResult{base::Error{code, row->text}} : std::nullopt;
  }
  if (answered_ < std::max(waiting.request, waiting.written)) {
    unsettled_.insert(unsettled_.end(), waiting.record.name);  // most come in order
    return std::nullopt;
  }
  if (waiting.written != 0) {
    return base::Error{base::Errc::closed, "it has already ended"};
  }
  return is_free ? result_if_free(waiting) : result_if_held(waiting, *row);
}

Names::ClaimResult Names::result_if_free(const Waiting& waiting) {
  if (table_.size() >= options_.names_max) {
    return base::Error{base::Errc::limit_exceeded,
                       "the cluster has " + std::to_string(table_.size()) + " names"};
  }
  if (waiting.record.actor) {
    return std::nullopt;  // the next request writes it
  }
  const auto node = place(waiting.record, false);
  if (node) {
    return std::nullopt;
  }
  // A node that has just joined is in the store a moment later.
  const bool may_come = lives_.is_one_missing() && sent_at_ < waiting.since + lease_default;
  if (lives_.placeable().empty() || may_come) {
    unsettled_.insert(waiting.record.name);
    return std::nullopt;
  }
  return node.error();
}

Names::ClaimResult Names::result_if_held(const Waiting& waiting, const Record& row) {
  if (!lives_.is_certain(row.holder) || !lives_.is_certain(row.claim.requester)) {
    unsettled_.insert(waiting.record.name);  // after a restart of all nodes the holder may be dead
    return std::nullopt;
  }
  // The name came back with the store. A program that starts again claims what it claimed before.
  const bool came_back =
      !row.kind.empty() && row.kind == waiting.record.kind && lives_.has_ended(row.claim.requester);
  if (!came_back) {
    return base::Error{base::Errc::already_exists,
                       "'" + row.name + "' is held by " + row.holder.name};
  }
  switch (row.state) {
    case NameState::bound: return row;
    case NameState::unplaced:
      return base::Error{base::Errc::unavailable, "no member fits '" + row.placement + "'"};
    default: return std::nullopt;  // until that changes
  }
}

}  // namespace troupe::registry
