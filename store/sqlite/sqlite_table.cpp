#include "store/sqlite/sqlite_table.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>

#include "base/log.hpp"
#include "base/name_hash.hpp"
#include "base/waiting_list.hpp"
#include "store/format/entry_merger.hpp"
#include "store/format/format.hpp"
#include "store/local_folder.hpp"
#include "store/process_lock.hpp"
#include "store/sqlite/file_list.hpp"
#include "store/sqlite/folder_marks.hpp"
#include "store/sqlite/sqlite_upgrade.hpp"
#include "store/sqlite/state_copier.hpp"
#include "store/sqlite/state_folder.hpp"
#include "store/sqlite/state_sweeper.hpp"

namespace troupe::store {

using base::Errc;
using base::Error;
using base::Result;

namespace {

constexpr int processes_max = 1'000;
constexpr int entry_reads_max = 3;
constexpr std::size_t value_rows_seen_by_a_write = 128;

Error nothing(const std::string& name) {
  return {Errc::not_found, "no state of '" + name + "'"};
}

void refuse_for_damage(StateTable::Save& save, const std::string& damage) {
  base::log(base::LogLevel::error, "store", "'{}' cannot be stored: {}", save.name, damage);
  save.is_refused = save.is_damaged = true;
}

/// No two processes write one file. So that none overlooks what another one does at the same
/// moment, each first commits to its own file, and then reads the others: of two that meet, at
/// least one sees the other.
class SqliteTable final : public StateTable {
 public:
  /// A reader has neither a file nor a lock.
  SqliteTable(std::string folder, std::string file, std::optional<ProcessLock> lock)
      : path_(std::move(folder)), file_(std::move(file)), lock_(std::move(lock)) {}

  Result<void> open(std::span<Open> batch) override {
    return open_within(batch, RowBudget::unlimited());
  }
  Result<void> open_in_turns(std::span<Open> batch) override { return open_within(batch, {}); }
  Result<void> save(std::span<Save> batch) override { return save_before(batch, {}); }
  Result<void> save_before(std::span<Save> batch, std::span<const Open> next) override;
  Result<void> write_ahead(std::span<const Value> values) override;
  Result<State> read(const std::string& name) override;
  Result<void> erase(const std::string& name) override;
  Result<void> set_fields(const std::string& name, const base::Bytes& fields) override;
  Result<std::vector<StateStore::Row>> list(const std::string& prefix) override;
  Result<StateStore::Page> list_page(const StateStore::PageQuery& query) override;
  Result<StateStore::EntryPage> read_entries(const StateStore::EntryQuery& query) override;
  Result<std::vector<StateStore::Due>> list_due(const StateStore::DueQuery& query) override;
  Result<std::vector<std::string>> keep_due_at_once(std::vector<std::string> names) override {
    return viewed<std::vector<std::string>>(std::move(names), [this](auto& kept) {
      std::erase_if(kept.value(),
                    [this](const std::string& name) { return !is_due_at_once(name); });
    });
  }
  Result<ExpiredStates> list_expired(const StateStore::DueQuery& query) override;
  Result<std::size_t> remove_unchanged(std::span<const base::StateRemoval> removals) override;
  Result<MarkCount> count_marks(MarkCount so_far) override {
    return viewed<MarkCount>(std::move(so_far),
                             [this](auto& count) { FolderMarks{folder_}.count(count.value()); });
  }
  Result<base::MarkPage> list_marks(const base::MarkQuery& query) override {
    return viewed<base::MarkPage>(base::MarkPage{},
                                  [&](auto& page) { page = FolderMarks{folder_}.list(query); });
  }
  std::unique_ptr<StateTable> make_reader() override {
    return lock_ ? std::make_unique<SqliteTable>(path_, "", std::nullopt) : nullptr;
  }
  bool tidy() override;

 private:
  /// Returns what `work` has made of `result`, within a view of all files.
  template <class T, class Work>
  Result<T> viewed(Result<T> result, Work work) {
    if (auto done = attempt([&] { folder_.view([&] { work(result); }); }); !done) {
      return done.error();
    }
    return result;
  }
  /// A damaged page fails its whole transaction. This finds the requests that touch the page, and
  /// carries out the others.
  template <class Request, class Fail>
  Result<void> around_damage(std::span<Request> batch,
                             void (SqliteTable::*work)(std::span<Request>), Fail fail) {
    const auto done = attempt([&] { (this->*work)(batch); });
    if (done || done.error().code != Errc::malformed || batch.empty()) {
      return done;
    }
    if (batch.size() == 1) {
      fail(batch.front(), done.error().context);
      return {};
    }
    const auto first = around_damage(batch.first(batch.size() / 2), work, fail);
    return first ? around_damage(batch.subspan(batch.size() / 2), work, fail) : first;
  }

  Result<void> attempt(const std::function<void()>& work);
  /// Ready for a transaction.
  StateFile& own();
  Result<void> open_within(std::span<Open> batch, RowBudget budget);
  void open_all(std::span<Open> batch);
  static void claim(StateFile& file, const Open& open);
  static void claim_early(StateFile& file, std::span<const Save> saved, std::span<const Open> next);
  void take_over(StateFile& file, Open& open);
  void write_values(std::span<const Value> values);
  void save_all(std::span<Save> batch) { save_and_claim(batch, {}); }
  void save_and_claim(std::span<Save> batch, std::span<const Open> next);
  bool has_successor(const StateFile& file, Save& save, std::uint64_t generation);
  Result<void> overrule(const std::string& name, const base::Bytes* fields);
  bool is_outdated(StateFile& file, const std::string& name);
  bool is_due_at_once(const std::string& name);

  const std::string path_;
  const std::string file_;
  const std::optional<ProcessLock> lock_;
  StateFolder folder_{path_};
  ValueSweeper values_{folder_, file_};
  StateCopier copier_;
  StateSweeper sweeper_{folder_, values_, copier_, file_};
  std::size_t unswept_bytes_ = 0;  ///< of the values that were written since a write has swept
  bool may_sweep_ = true;          ///< false after a sweep has failed, until tidy() succeeds
  std::string tidy_problem_;       ///< the last one that was logged
  bool is_own_durable_ = false;    ///< since the files were opened
};

/// After an error, all files are opened anew: what SQLite has in memory may differ from the disk.
Result<void> SqliteTable::attempt(const std::function<void()>& work) {
  Error failure;
  try {
    work();
    return {};
  } catch (const DamagedPage& error) {
    failure = {Errc::malformed, error.what()};
  } catch (const SqliteError& error) {
    failure = {Errc::unavailable, error.what()};
  } catch (const DamagedState& error) {
    failure = {Errc::malformed, error.what()};
  }
  folder_.close();
  is_own_durable_ = false;
  return failure;
}

StateFile& SqliteTable::own() {
  StateFile& file = folder_.file(file_);
  if (!is_own_durable_) {
    file.make_durable();
    is_own_durable_ = true;
  }
  return file;
}

/// After damage, the values are left to their save, which finds the name that it concerns.
Result<void> SqliteTable::write_ahead(std::span<const Value> values) {
  const Result<void> written = attempt([&] { write_values(values); });
  return written || written.error().code != Errc::malformed ? written
                                                            : StateTable::write_ahead(values);
}

/// Removes as many unused bytes as it writes, if it finds them. So the file does not grow while
/// values come and go, and the new ones overwrite the freed pages in the same commit.
void SqliteTable::write_values(std::span<const Value> values) {
  for (const Value& each : values) {
    unswept_bytes_ += each.bytes.size();
  }
  const std::size_t bytes = unswept_bytes_ >= ahead_bytes() ? std::exchange(unswept_bytes_, 0) : 0;
  StateFile& file = own();
  std::vector<ValueReference> references;
  file.transact([&] {
    if (bytes > 0 && std::exchange(may_sweep_, false)) {
      values_.sweep(file, {.rows_seen = value_rows_seen_by_a_write, .bytes_removed = bytes});
      may_sweep_ = true;
    }
    for (const Value& each : values) {
      references.push_back(file.values().add(each.save->name, *each.key, each.bytes));
    }
  });
  for (std::size_t i = 0; i < values.size(); ++i) {
    values[i].save->ahead[*values[i].key] = values_.receipt_for(references[i]);
  }
  if (bytes > 0) {
    file.connection().checkpoint();  // else a later save would wait for that of 32 MiB
  }
}

/// The holder of a damaged state is refused. The next open() tells of the damage.
Result<void> SqliteTable::save_before(std::span<Save> batch, std::span<const Open> next) {
  std::vector<Value> values;
  for (Save& each : batch) {
    add_values_left(each, values);
  }
  if (auto written = values.empty() ? Result<void>{} : write_ahead(values); !written) {
    return written;
  }
  if (!next.empty()) {
    // A damaged page may be one of the next names. That must refuse no save.
    const auto saved = attempt([&] { save_and_claim(batch, next); });
    if (saved || saved.error().code != Errc::malformed) {
      return saved;
    }
  }
  return around_damage(batch, &SqliteTable::save_all, refuse_for_damage);
}

/// Returns false if the file's row refuses the save.
bool write_save(StateFile& file, const StateTable::Save& save, StateHead head) {
  if (head.is_bare_claim()) {
    head.epoch = head.holder;  // take_over() has left that to the first save
  }
  const bool is_holder = head.row != 0 && head.holder == save.epoch && head.epoch == save.epoch;
  if (save.state.is_gone && is_holder && head.is_tombstone()) {
    return true;  // it is repeated; nobody calls tidy() between two attempts
  }
  if (!is_holder || head.is_erased || head.version > save.state.version) {
    return false;
  }
  if (save.state.is_gone) {
    head.is_erased = true;
    file.replace(save.name, head, {});
    file.note_stale_copies(save.name);
  } else {
    file.update(save.name, head, save.state, save.ahead);
  }
  return true;
}

void SqliteTable::save_and_claim(std::span<Save> batch, std::span<const Open> next) {
  std::vector<Value> values;  // that write_ahead() has left
  for (Save& each : batch) {
    std::erase_if(each.ahead, [](const auto& receipt) { return receipt.second == nullptr; });
    add_values_left(each, values);
  }
  if (!values.empty()) {
    write_values(values);
  }
  StateFile& file = own();
  std::vector<std::uint64_t> generations(batch.size());
  file.transact([&] {
    for (std::size_t i = 0; i < batch.size(); ++i) {
      try {
        const StateHead head = file.head(batch[i].name);
        generations[i] = head.generation;
        batch[i].is_refused = !write_save(file, batch[i], head);
      } catch (const DamagedState& error) {
        refuse_for_damage(batch[i], error.what());
      }
    }
    claim_early(file, batch, next);
  });
  const auto look_for_successors = [&] {
    for (StateFile* const each : folder_.files()) {
      if (each != &file) {
        each->claims().refresh();
      }
    }
    for (std::size_t i = 0; i < batch.size(); ++i) {
      batch[i].is_refused = batch[i].is_refused || has_successor(file, batch[i], generations[i]);
    }
  };
  folder_.view_listed(look_for_successors, file);
}

/// Whether another process has opened the name, or erased or set its state.
bool SqliteTable::has_successor(const StateFile& file, Save& save, std::uint64_t generation) {
  try {
    return std::ranges::any_of(folder_.files(), [&](StateFile* other) {
      if (other == &file || !other->claims().may_have_holder_from(save.name, save.epoch)) {
        return false;
      }
      const StateHead head = other->head(save.name);
      return head.holder > save.epoch || std::tuple{head.epoch, head.generation, head.is_erased} >
                                             std::tuple{save.epoch, generation, false};
    });
  } catch (const DamagedState& error) {
    refuse_for_damage(save, error.what());
    return true;
  }
}

Result<void> SqliteTable::open_within(std::span<Open> batch, RowBudget budget) {
  copier_.begin_turn(budget);
  const auto fail = [](Open& each, const std::string& damage) {
    each.is_refused = each.is_unfinished = false;
    each.damage = damage;
  };
  const Result<void> done = around_damage(batch, &SqliteTable::open_all, fail);
  for (const Open& each : batch.first(done ? batch.size() : 0)) {
    if (!each.is_unfinished) {
      copier_.forget(each.name);
    }
  }
  return done;
}

/// Writes nothing for a name that this file has with the same epoch.
void SqliteTable::open_all(std::span<Open> batch) {
  StateFile& file = own();
  const auto for_all = [&](const std::function<void(StateFile&, Open&)>& step) {
    for (Open& each : batch) {
      try {
        each.damage.clear();
        each.is_unfinished = false;
        step(file, each);
      } catch (const DamagedState& error) {
        each.damage = error.what();
      }
    }
  };
  const auto take = std::bind_front(&SqliteTable::take_over, this);
  const auto take_all = [&] { folder_.view_listed([&] { for_all(take); }, file); };
  // The other files are read only after the claims are committed (G15). Those of claim_early() are.
  bool were_claimed = false;
  copier_.roll_back();
  file.transact([&] {
    for_all(claim);
    were_claimed = !file.has_changes();
    if (were_claimed) {
      take_all();
    }
  });
  if (!were_claimed) {
    file.transact(take_all);
  }
  if (copier_.commit()) {
    file.connection().checkpoint();  // else a later save would wait for that of 32 MiB
  }
}

/// So open_all() finds these claims committed, and needs one sync instead of two.
void SqliteTable::claim_early(StateFile& file, std::span<const Save> saved,
                              std::span<const Open> next) {
  if (next.empty()) {
    return;
  }
  std::vector<std::string_view> names(saved.size());
  std::ranges::transform(saved, names.begin(), &Save::name);
  std::ranges::sort(names);
  for (const Open& each : next) {
    try {
      // A save that has to be repeated must not meet the claim of its successor.
      if (!std::ranges::binary_search(names, std::string_view{each.name})) {
        claim(file, each);
      }
    } catch (const DamagedState&) {
      continue;  // open_all() tells of it
    }
  }
}

void SqliteTable::claim(StateFile& file, const Open& open) {
  StateHead head = file.head(open.name);
  if (head.row == 0 || head.holder < open.epoch) {
    head.holder = open.epoch;
    file.write_head(open.name, head);
  }
}

void SqliteTable::take_over(StateFile& file, Open& open) {
  if (copier_.has_to_wait(open.name)) {
    open.is_unfinished = true;
    return;
  }
  const NewestCopy found = folder_.newest(open.name);
  if (found.rows > 1) {
    file.note_stale_copies(open.name);
  }
  open.state = {};
  open.is_refused = found.holder > open.epoch || found.file == nullptr;
  if (open.is_refused) {
    return;
  }
  // So a new name needs no second commit. Every other process will see this claim, and no earlier
  // holder has a row whose late save could outrank it (G15).
  if (found.rows == 1 && found.file == &file && found.head.is_bare_claim()) {
    return;
  }
  const bool is_here = found.file == &file;
  if (!is_here && !copier_.prepare(open.name, file, found)) {
    open.is_unfinished = true;
    return;
  }
  open.state = found.file->read_opened(open.name, found.head);
  StateHead head = is_here ? found.head : file.head(open.name);
  head.epoch = open.epoch;
  head.generation = found.head.generation + (found.head.is_erased ? 1 : 0);
  head.is_erased = false;
  if (!is_here) {
    copier_.finish(open.name, file, found, head, open.state);
  } else if (found.head.epoch != open.epoch || found.head.is_erased) {
    file.write_head(open.name, head);
  }
}

Result<State> SqliteTable::read(const std::string& name) {
  return viewed<State>(nothing(name), [&](Result<State>& state) {
    if (const NewestCopy found = folder_.newest(name); found.head.has_state()) {
      state = found.file->read(name, found.head);
    }
  });
}

Result<StateStore::EntryPage> SqliteTable::read_entries(const StateStore::EntryQuery& query) {
  const auto load = std::bind_front(&StateFolder::value_of, &folder_, query.name);
  const auto fill = [&](Result<StateStore::EntryPage>& page) {
    const NewestCopy found = folder_.newest(query.name);
    if (!found.head.has_state()) {
      return;
    }
    const bool is_held =
        found.holder == query.epoch && found.head.epoch == query.epoch && !found.head.is_erased;
    if (query.epoch != 0 && !is_held) {
      page = other_holder(query.name);
      return;
    }
    page = StateStore::EntryPage{found.file->read(query.name, found.head)};
    found.file->visit_entries(query.name, found.head, std::max(query.prefix, query.from),
                              page_filler(page.value(), query, load));
    // Its open has not seen all rows, and a map that lacks one must not pass for whole (G15).
    if (query.epoch != 0 && page->next.empty()) {
      found.file->check_row_count(query.name, found.head);
    }
  };
  for (int reads = 1;; ++reads) {  // see StateFolder::value_of()
    auto page = viewed<StateStore::EntryPage>(nothing(query.name), fill);
    if (page || page.error().code != Errc::malformed || reads == entry_reads_max) {
      return page;
    }
  }
}

Result<void> SqliteTable::erase(const std::string& name) {
  const auto erased = overrule(name, nullptr);
  if (erased) {
    (void)attempt([&] { sweeper_.sweep_now(name); });  // else tidy() does it
  }
  return erased;
}

Result<void> SqliteTable::set_fields(const std::string& name, const base::Bytes& fields) {
  // The note keeps the values that this copy is about to refer to; see ValueSweeper.
  const auto noted = attempt([&] { own().transact([&] { own().note_stale_copies(name); }); });
  return noted ? overrule(name, &fields) : noted;
}

/// Writes a row that is newer than everything that present and earlier holders save. Without
/// fields it is a tombstone.
Result<void> SqliteTable::overrule(const std::string& name, const base::Bytes* fields) {
  Result<void> result;
  NewestCopy before;
  const auto write = [&] {
    before = folder_.newest(name);
    State state;
    if (fields != nullptr) {
      state = {.version = before.head.version + 1, .fields = *fields, .due = before.head.due};
      if (before.file != nullptr) {
        state.packed = before.file->packed(name, before.head);
      }
    } else if (!before.head.has_state()) {
      result = nothing(name);
      return;
    }
    const StateHead head{.row = own().head(name).row,
                         .holder = before.holder,
                         .epoch = before.holder,
                         .generation = before.head.generation + 1,
                         .is_erased = true};
    if (fields != nullptr && before.file != nullptr) {
      own().copy(name, head, state, *before.file, before.head);
    } else {
      own().replace(name, head, state);
    }
    own().note_stale_copies(name);
  };
  const auto done = attempt([&] {
    own().transact([&] { folder_.view(write, &own()); });
    folder_.view([&] {
      if (result && folder_.newest(name).holder > before.holder) {
        result = Error{Errc::refused, "'" + name + "' was started at this moment"};
      }
    });
  });
  return done ? result : done;
}

Result<std::vector<StateStore::Row>> SqliteTable::list(const std::string& prefix) {
  using Rows = std::vector<StateStore::Row>;
  return viewed<Rows>(Rows{}, [&](Result<Rows>& rows) {
    folder_.visit_names(prefix, [&](const auto& name, const auto& found, const auto& damage) {
      if (!name.starts_with(prefix)) {
        return false;
      }
      if (!damage.empty()) {
        throw DamagedState{damage};
      }
      if (found.head.has_state()) {
        rows->push_back({name, found.head.epoch, found.head.version, found.head.bytes});
      }
      return true;
    });
  });
}

Result<StateStore::Page> SqliteTable::list_page(const StateStore::PageQuery& query) {
  return viewed<StateStore::Page>(StateStore::Page{}, [&](Result<StateStore::Page>& page) {
    std::size_t names = 0;
    std::size_t bytes = 0;
    const auto add = [&](const std::string& name, const NewestCopy& found, const auto& damage) {
      if (!name.starts_with(query.prefix)) {
        return false;
      }
      StateStore::Row row{name, found.head.epoch, found.head.version, found.head.bytes, {}, damage};
      try {
        if (query.with_fields && damage.empty()) {
          row.fields = found.file->read(name, found.head).fields;
        }
      } catch (const DamagedState& error) {
        row.damage = error.what();
      }
      bytes += row.fields.size();
      if (row.bytes > 0 || !row.damage.empty()) {
        page->rows.push_back(std::move(row));
      }
      if (++names >= query.count_max || bytes >= StateStore::page_bytes_max) {
        page->next = name;
      }
      return page->next.empty();
    };
    folder_.visit_names(std::max(query.prefix, query.after + '\0'), add);
  });
}

Result<std::vector<StateStore::Due>> SqliteTable::list_due(const StateStore::DueQuery& query) {
  std::set<StateStore::Due> page;
  // Only a file that has had the slot can have a newer copy. That spares most rows four look-ups.
  const auto is_shared = [this](const StateFile* file, const std::string& name) {
    const std::size_t slot = base::slot_of_name(name);
    return std::ranges::any_of(folder_.files(), [&](StateFile* other) {
      return other != file && other->claims().slots()[slot % other->claims().slots().size()];
    });
  };
  const auto add_from = [&](StateFile* file) {
    file->visit_due(query, [&](StateStore::Due due) {
      if (page.size() == query.count_max && (page.empty() || *page.rbegin() < due)) {
        return false;
      }
      if (!is_shared(file, due.name) || !is_outdated(*file, due.name)) {
        page.insert(std::move(due));
      }
      if (page.size() > query.count_max) {
        page.erase(std::prev(page.end()));
      }
      return true;
    });
  };
  using Dues = std::vector<StateStore::Due>;
  return viewed<Dues>(Dues{}, [&](Result<Dues>& all) {
    for (StateFile* const file : folder_.files()) {
      file->claims().refresh();
    }
    std::ranges::for_each(folder_.files(), add_from);
    all->assign(page.begin(), page.end());
  });
}

/// Fills in all but `due`. Call it within a view.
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

Result<StateTable::ExpiredStates> SqliteTable::list_expired(const StateStore::DueQuery& query) {
  auto page = StateTable::list_expired(query);
  if (!page || page->empty()) {
    return page;
  }
  return viewed<ExpiredStates>(std::move(page), [this](Result<ExpiredStates>& all) {
    for (base::ExpiredState& each : all.value()) {
      read_expired_state(folder_, each);
    }
  });
}

std::optional<NewestCopy> copy_to_remove(StateFolder& folder, const base::StateRemoval& removal) {
  const NewestCopy found = folder.newest(removal.due.name);
  const bool is_unchanged = found.head.has_state() && !found.head.is_erased &&
                            found.head.version == removal.version &&
                            found.head.due == removal.due.time;
  return is_unchanged && found.holder <= removal.epoch ? std::optional{found} : std::nullopt;
}

// A later holder may copy a state at the same moment. Its copy then outranks all that is written
// here, and that holder lets it expire.
Result<std::size_t> SqliteTable::remove_unchanged(std::span<const base::StateRemoval> removals) {
  std::size_t count = 0;
  std::vector<const base::StateRemoval*> claimed;
  const auto remove_or_claim = [&] {
    // Otherwise a power cut could bring back an older copy, whose jobs would run again.
    const bool are_durable = std::ranges::all_of(folder_.files(), &StateFile::is_durable);
    for (const base::StateRemoval& each : removals) {
      const std::optional<NewestCopy> found = copy_to_remove(folder_, each);
      if (found && found->rows == 1 && found->file == &own() && are_durable) {
        own().remove(each.due.name);
        ++count;
      } else if (found) {
        StateHead head = own().head(each.due.name);
        head.holder = each.epoch;
        own().write_head(each.due.name, head);
        own().note_stale_copies(each.due.name);
        claimed.push_back(&each);
      }
    }
  };
  // Until the claim was committed, an earlier holder could still confirm a save in its own file.
  // So the state is compared again (G15).
  const auto write_tombstones = [&] {
    for (const base::StateRemoval* const each : claimed) {
      if (const std::optional<NewestCopy> found = copy_to_remove(folder_, *each)) {
        const StateHead tombstone{.row = own().head(each->due.name).row,
                                  .holder = each->epoch,
                                  .epoch = each->epoch,
                                  .generation = found->head.generation,
                                  .is_erased = true};
        own().replace(each->due.name, tombstone, {});
        ++count;
      }
    }
  };
  const auto done = attempt([&] {
    own().transact([&] { folder_.view(remove_or_claim, &own()); });
    if (!claimed.empty()) {
      own().transact([&] { folder_.view(write_tombstones, &own()); });
    }
  });
  return done ? Result<std::size_t>{count} : done.error();
}

/// Whether another file has a newer row. A damaged state stays due, so that its start reports it.
bool SqliteTable::is_outdated(StateFile& file, const std::string& name) {
  try {
    return folder_.files().size() > 1 && file.head(name).rank() < folder_.newest(name).head.rank();
  } catch (const DamagedState&) {
    return false;
  } catch (const DamagedPage&) {
    return false;
  }
}

/// A damaged state may be.
bool SqliteTable::is_due_at_once(const std::string& name) {
  try {
    const StateHead head = folder_.newest(name).head;
    return head.has_state() && base::may_have_outbox(head.due);
  } catch (const DamagedState&) {
    return true;
  } catch (const DamagedPage&) {
    return true;
  }
}

bool SqliteTable::tidy() {
  bool has_more = false;
  const auto done = attempt([&] { has_more = lock_ && sweeper_.step(); });
  if (!done && std::exchange(tidy_problem_, done.error().context) != done.error().context) {
    base::log(base::LogLevel::warn, "store",
              "older copies of states cannot be removed, or an index built: {}", tidy_problem_);
  }
  may_sweep_ = done.ok();
  return has_more;
}

}  // namespace

Result<std::unique_ptr<StateTable>> open_sqlite_table(const std::string& folder) {
  if (auto local = require_local_folder(folder); !local) {
    return local.error();
  }
  if (auto upgraded = upgrade_state_files(folder); !upgraded) {
    return upgraded.error();
  }
  for (int number = 1; number <= processes_max; ++number) {
    const std::string path = state_file_path(folder, number);
    auto lock = ProcessLock::take(owner_lock_path(path));
    if (!lock && lock.error().code == Errc::already_exists) {
      continue;
    }
    if (!lock) {
      return lock.error();
    }
    try {
      prepare_state_file(folder, number);
    } catch (const std::exception& error) {
      return Error{Errc::unavailable, error.what()};
    }
    return std::unique_ptr<StateTable>{
        std::make_unique<SqliteTable>(folder, path, std::move(lock).value())};
  }
  return Error{Errc::limit_exceeded, folder + " has too many files"};
}

}  // namespace troupe::store
