#include "store/sqlite/state_file.hpp"

#include <utility>

#include "base/name_hash.hpp"
#include "store/format/format.hpp"

namespace troupe::store {

namespace {

std::uint64_t head_checksum(const std::string& name, const StateHead& head) {
  Checksum sum;
  sum.add(name).add(head.holder).add(head.epoch).add(head.generation).add(head.is_erased ? 1 : 0);
  sum.add(head.version).add(to_column(head.due)).add(head.entries).add(head.checksum);
  return sum.value();
}

std::uint64_t fields_checksum(const base::Bytes& fields) {
  return fields.empty() ? 0 : Checksum{}.add(base::as_text(fields)).value();
}

/// Runs a statement whose parameters ?1 to ?9 are the columns from `holder` to `head_checksum`.
template <class... More>
void run_with_head(SqliteConnection& connection, const char* sql, const std::string& name,
                   const StateHead& head, const More&... more) {
  connection.run(sql, head.holder, head.epoch, head.generation, std::uint64_t{head.is_erased},
                 head.version, head.due, head.entries, head.checksum, head_checksum(name, head),
                 more...);
}

}  // namespace

StateFile::StateFile(std::string path, int flags)
    : path_(std::move(path)), connection_(path_, flags) {}

void StateFile::create_tables() {
  // `fields` comes last, so that SQLite reads the other columns without it.
  connection_.run(
      "CREATE TABLE state(name TEXT PRIMARY KEY, slot INTEGER NOT NULL, holder INTEGER NOT NULL,"
      " epoch INTEGER NOT NULL, generation INTEGER NOT NULL, erased INTEGER NOT NULL,"
      " version INTEGER NOT NULL, due INTEGER, entries INTEGER NOT NULL,"
      " checksum INTEGER NOT NULL, head_checksum INTEGER NOT NULL, fields BLOB NOT NULL)");
  connection_.run("CREATE INDEX state_due ON state(due, name, slot) WHERE due IS NOT NULL");
  connection_.run(
      "CREATE TABLE entry(name TEXT, key BLOB, checksum INTEGER NOT NULL, value BLOB NOT NULL,"
      " PRIMARY KEY(name, key)) WITHOUT ROWID");
  connection_.run("CREATE TABLE store(key TEXT PRIMARY KEY, value TEXT NOT NULL) WITHOUT ROWID");
  static_assert(store_format == 2);
  connection_.run("PRAGMA user_version=2");
}

void StateFile::write_head(const std::string& name, const StateHead& head) {
  if (head.row == 0) {
    write_row(name, head, {});
    return;
  }
  run_with_head(connection_,
                "UPDATE state SET holder=?1, epoch=?2, generation=?3, erased=?4, version=?5,"
                " due=?6, entries=?7, checksum=?8, head_checksum=?9 WHERE rowid=?10",
                name, head, head.row);
}

void StateFile::write_row(const std::string& name, const StateHead& head,
                          const base::Bytes& fields) {
  if (head.row == 0) {
    run_with_head(connection_, "INSERT INTO state VALUES(?10,?11,?1,?2,?3,?4,?5,?6,?7,?8,?9,?12)",
                  name, head, name, std::uint64_t{base::slot_of_name(name)}, fields);
    return;
  }
  run_with_head(connection_,
                "UPDATE state SET holder=?1, epoch=?2, generation=?3, erased=?4, version=?5,"
                " due=?6, entries=?7, checksum=?8, head_checksum=?9, fields=?11 WHERE rowid=?10",
                name, head, head.row, fields);
}

/// Brings `head` up to date with the state, for the row that the caller writes.
void StateFile::write_entries(const std::string& name, StateHead& head, const State& state) {
  for (const auto& [key, value] : state.entries) {
    const base::ByteView blob = base::as_bytes(key);
    if (value.empty()) {
      if (connection_.run("DELETE FROM entry WHERE name=?1 AND key=?2", name, blob) != 0) {
        --head.entries;
      }
      continue;
    }
    const std::uint64_t sum = entry_checksum(name, key, value);
    if (connection_.run("INSERT OR IGNORE INTO entry VALUES(?1,?2,?3,?4)", name, blob, sum,
                        value) != 0) {
      ++head.entries;
    } else {
      connection_.run("UPDATE entry SET checksum=?3, value=?4 WHERE name=?1 AND key=?2", name, blob,
                      sum, value);
    }
  }
  head.version = state.version;
  head.due = state.due;
  head.checksum = fields_checksum(state.fields);
}

void StateFile::write(const std::string& name, StateHead head, const State& state) {
  write_entries(name, head, state);
  write_row(name, head, state.fields);
}

void StateFile::update(const std::string& name, StateHead head, const State& state) {
  if (state.due != head.due) {
    write(name, head, state);
    return;
  }
  write_entries(name, head, state);
  // SQLite rewrites the index if a statement names `due`, even with the same value.
  connection_.run(
      "UPDATE state SET version=?1, entries=?2, checksum=?3, head_checksum=?4, fields=?5"
      " WHERE rowid=?6",
      head.version, head.entries, head.checksum, head_checksum(name, head), state.fields, head.row);
}

void StateFile::replace(const std::string& name, StateHead head, const State& state) {
  connection_.run("DELETE FROM entry WHERE name=?1", name);
  head.entries = 0;
  write(name, head, state);
}

std::uint64_t StateFile::format() {
  auto rows = connection_.query("PRAGMA user_version");
  return rows.next() && rows.number(0) != 0 ? rows.number(0) : 1;  // format 1 has no number
}

StateHead StateFile::head(const std::string& name) {
  auto rows = connection_.query(
      "SELECT rowid, holder, epoch, generation, erased, version, due, entries, checksum,"
      " length(fields), head_checksum FROM state WHERE name=?1",
      name);
  return rows.next() ? checked_head(name, rows) : StateHead{};
}

void StateFile::visit_heads(
    const std::string& prefix,
    const std::function<void(const std::string&, const StateHead&)>& visit) {
  auto rows = connection_.query(
      "SELECT rowid, holder, epoch, generation, erased, version, due, entries, checksum,"
      " length(fields), head_checksum, name FROM state WHERE name>=?1 ORDER BY name",
      prefix);
  while (rows.next()) {
    const std::string name = rows.text(11);
    if (!name.starts_with(prefix)) {
      return;
    }
    visit(name, checked_head(name, rows));
  }
}

StateHead StateFile::checked_head(const std::string& name, const SqliteRows& row) const {
  const StateHead head{.row = row.number(0),
                       .holder = row.number(1),
                       .epoch = row.number(2),
                       .generation = row.number(3),
                       .is_erased = row.number(4) != 0,
                       .version = row.number(5),
                       .due = row.time(6),
                       .entries = row.number(7),
                       .checksum = row.number(8),
                       .bytes = row.number(9)};
  require(head_checksum(name, head) == row.number(10), name);
  return head;
}

State StateFile::read(const std::string& name, const StateHead& head) {
  auto rows = connection_.query("SELECT fields FROM state WHERE rowid=?1", head.row);
  require(rows.next(), name);
  State state{.version = head.version, .fields = rows.bytes(0), .due = head.due};
  require(fields_checksum(state.fields) == head.checksum, name);
  return state;
}

StateStore::Entries StateFile::entries(const std::string& name, const StateHead& head) {
  StateStore::Entries all;
  auto rows = connection_.query("SELECT key, value, checksum FROM entry WHERE name=?1", name);
  while (rows.next()) {
    const auto entry = all.emplace_hint(all.end(), rows.text(0), rows.bytes(1));
    require(entry_checksum(name, entry->first, entry->second) == rows.number(2), name);
  }
  require(all.size() == head.entries, name);
  return all;
}

void StateFile::visit_due(const StateStore::DueQuery& query,
                          const std::function<bool(StateStore::Due)>& visit) {
  auto rows = connection_.query(
      "SELECT due, name, slot FROM state INDEXED BY state_due"
      " WHERE due IS NOT NULL AND (due, name)>(?1, ?2) AND due<=?3 ORDER BY due, name",
      to_column(query.after.time), query.after.name, to_column(query.until));
  while (rows.next()) {
    if (query.slots[rows.number(2) % query.slots.size()] && !visit({rows.time(0), rows.text(1)})) {
      return;
    }
  }
}

void StateFile::require(bool is_whole, const std::string& name) const {
  if (!is_whole) {
    throw DamagedState{damaged_state(path_, name).context};
  }
}

}  // namespace troupe::store
