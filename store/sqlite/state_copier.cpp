#include "store/sqlite/state_copier.hpp"

#include <cstddef>
#include <optional>
#include <utility>

#include "base/queue_mark.hpp"
#include "store/format/format.hpp"

namespace troupe::store {

namespace {

/// Whether to copy its entries is no more work than an open may do anyway.
bool is_small_copy(const std::string& name, const NewestCopy& found) {
  if (found.head.entries > StateStore::items_opened_max) {
    return false;
  }
  std::size_t bytes = 0;
  found.file->visit_rows(name, found.head, "", [&](const auto& key, const base::Bytes& value) {
    bytes += key.size() + value.size();
    return bytes <= StateStore::item_bytes_opened_max;
  });
  return bytes <= StateStore::item_bytes_opened_max;
}

/// The index of marks also shows those under a claim, so they would count twice.
bool is_left_to_the_end(const std::string& key) {
  return key.starts_with(base::QueueMark::key_prefix);
}

}  // namespace

/// Each save, erasure and open of a state raises its rank.
bool StateCopier::Progress::is_of(const NewestCopy& found) const {
  return source == found.file->path() && source_head.rank() == found.head.rank() &&
         source_head.entries == found.head.entries && source_head.checksum == found.head.checksum;
}

bool StateCopier::prepare(const std::string& name, StateFile& own, const NewestCopy& found) {
  const StateHead present = own.head(name);
  // An older copy here may be all that a power cut leaves, so only a whole one may replace it.
  if (is_small_copy(name, found) || (!present.is_bare_claim() && !found.file->is_durable())) {
    uncommitted_.erase(name);
    return true;
  }
  Progress& committed = copies_[name];
  if (budget_.is_spent()) {
    return false;
  }
  // The last holder may have written once more before it saw the claim, or an operator has. Rows of
  // two versions must not meet (G15).
  if (!committed.is_of(found) || !present.is_bare_claim()) {
    committed = {};
  }
  Progress& progress = uncommitted_[name] = committed;
  progress.source = found.file->path();
  progress.source_head = found.head;
  if (!present.is_bare_claim()) {
    own.strip_to_claim(name, present);
  }
  progress.is_cleared = progress.is_cleared || own.remove_some_entries(name, budget_);
  if (progress.is_cleared) {
    copy_rows(name, own, found, progress);
  }
  return progress.is_complete;
}

void StateCopier::copy_rows(const std::string& name, StateFile& own, const NewestCopy& found,
                            Progress& progress) {
  std::uint64_t rows = progress.rows;
  std::optional<std::string> left_out;
  const auto copy_row = [&](std::string key, const base::Bytes& value) {
    if (budget_.is_spent()) {
      left_out = std::move(key);
      return false;
    }
    budget_.take_row(key.size() + value.size());
    ++rows;
    if (!is_left_to_the_end(key)) {
      own.add_entry(name, key, value);  // it is there already if a failed commit has counted
    }
    return true;
  };
  found.file->visit_rows(name, found.head, progress.next_key, copy_row);
  if (!left_out && rows != found.head.entries) {
    throw DamagedState{damaged_state(found.file->path(), name).context};
  }
  progress.rows = rows;
  progress.is_complete = !left_out;
  progress.next_key = left_out.value_or("");
}

void StateCopier::finish(const std::string& name, StateFile& own, const NewestCopy& found,
                         const StateHead& head, const State& state) {
  if (!uncommitted_.contains(name)) {
    forget(name);  // this replaces all rows, also those of an earlier turn
    own.copy(name, head, state, *found.file, found.head);
    return;
  }
  const auto add_mark = [&](const std::string& key, const base::Bytes& value) {
    const bool is_mark = is_left_to_the_end(key);
    if (is_mark) {
      own.add_entry(name, key, value);
    }
    return is_mark;
  };
  found.file->visit_rows(name, found.head, std::string{base::QueueMark::key_prefix}, add_mark);
  own.adopt(name, head, state, found.head);
}

bool StateCopier::commit() {
  const bool has_worked = !uncommitted_.empty();
  for (auto& [name, progress] : std::exchange(uncommitted_, {})) {
    copies_[name] = progress.is_complete ? Progress{} : std::move(progress);
  }
  return has_worked;
}

}  // namespace troupe::store
