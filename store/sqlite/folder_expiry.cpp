#include "store/sqlite/folder_expiry.hpp"

#include <algorithm>
#include <optional>
#include <vector>

namespace troupe::store {

namespace {

std::optional<NewestCopy> copy_to_remove(StateFolder& folder, const base::StateRemoval& removal) {
  const NewestCopy found = folder.newest(removal.due.name);
  const bool is_unchanged = found.head.has_state() && !found.head.is_erased &&
                            found.head.version == removal.version &&
                            found.head.due == removal.due.time;
  return is_unchanged && found.holder <= removal.epoch ? std::optional{found} : std::nullopt;
}

}  // namespace

void read_expired_state(StateFolder& folder, base::ExpiredState& state) {
  const std::string& name = state.due.name;
  try {
    const NewestCopy found = folder.newest(name);
    const StateHead& head = found.head;
    if (!head.has_state() || head.is_erased || head.bytes > base::ExpiredState::field_bytes_max ||
        head.entries > base::ExpiredState::entries_max) {
      return;
    }
    bool is_plain = true;
    found.file->visit_entries(name, head, "", [&](const std::string& key, const base::Bytes&) {
      const bool is_mark = key.starts_with(base::QueueMark::key_prefix);
      state.has_marks = state.has_marks || is_mark;
      is_plain = is_plain && (is_mark || key.starts_with(StateStore::value_prefix));
      return is_plain;
    });
    if (is_plain) {
      state.version = head.version;
      state.fields = found.file->read(name, head).fields;
    }
  } catch (const DamagedState&) {
    return;  // the start of its actor reports it
  } catch (const DamagedPage&) {
    return;
  }
}

// A later holder may copy a state at the same moment. Its copy then outranks all that is written
// here, and that holder lets it expire.
std::size_t remove_unchanged_states(StateFolder& folder, StateFile& own,
                                    std::span<const base::StateRemoval> removals) {
  std::size_t count = 0;
  std::vector<const base::StateRemoval*> claimed;
  const auto remove_or_claim = [&] {
    // Otherwise a power cut could bring back an older copy, whose jobs would run again.
    const bool are_durable = std::ranges::all_of(folder.files(), &StateFile::is_durable);
    for (const base::StateRemoval& each : removals) {
      const std::optional<NewestCopy> found = copy_to_remove(folder, each);
      if (found && found->rows == 1 && found->file == &own && are_durable) {
        own.remove(each.due.name);
        ++count;
      } else if (found) {
        StateHead head = own.head(each.due.name);
        head.holder = each.epoch;
        own.write_head(each.due.name, head);
        own.note_stale_copies(each.due.name);
        claimed.push_back(&each);
      }
    }
  };
  // Until the claim was committed, an earlier holder could still confirm a save in its own file.
  // So the state is compared again (G15).
  const auto write_tombstones = [&] {
    for (const base::StateRemoval* const each : claimed) {
      if (const std::optional<NewestCopy> found = copy_to_remove(folder, *each)) {
        const StateHead tombstone{.row = own.head(each->due.name).row,
                                  .holder = each->epoch,
                                  .epoch = each->epoch,
                                  .generation = found->head.generation,
                                  .is_erased = true};
        own.replace(each->due.name, tombstone, {});
        ++count;
      }
    }
  };
  own.transact([&] { folder.view(remove_or_claim, &own); });
  if (!claimed.empty()) {
    own.transact([&] { folder.view(write_tombstones, &own); });
  }
  return count;
}

}  // namespace troupe::store
