#include <utility>

#include "store/copy/store_copy.hpp"
#include "store/format/entry_merger.hpp"
#include "store/postgres/postgres_pages.hpp"
#include "store/postgres/postgres_schema.hpp"

namespace troupe::store {

namespace {

void replay_names(PostgresConnection& connection, StateMachine& names, StoreVisitor& visitor) {
  const PostgresRows begin = connection.run(
      "SELECT last_number, number, state FROM troupe_log LEFT JOIN troupe_log_state USING(log)"
      " WHERE log='names'");
  if (begin.size() == 0) {
    return;
  }
  if (!names.restore(begin.bytes(0, 2))) {
    visitor.on_damage("PostgreSQL, table troupe_log_state: the names cannot be read");
    return;
  }
  for (std::uint64_t applied = begin.number(0, 1); applied < begin.number(0, 0);) {
    const PostgresRows rows = connection.run(
        "SELECT number, entry FROM troupe_log_entry WHERE log='names' AND number>$1::bigint"
        " ORDER BY number LIMIT 200",
        std::array{to_bigint(applied)});
    if (rows.size() == 0 || rows.number(0, 0) != applied + 1) {
      visitor.on_damage("PostgreSQL, table troupe_log_entry: the entry " +
                        std::to_string(applied + 1) + " is missing");
      return;
    }
    for (int i = 0; i < rows.size() && rows.number(i, 0) == applied + 1; ++i, ++applied) {
      names.apply(rows.bytes(i, 1));
    }
  }
}

constexpr const char* next_entries =
    "SELECT name, key, value, checksum FROM (SELECT *, sum(length(value))"
    " OVER (ORDER BY name, key ROWS UNBOUNDED PRECEDING) AS bytes"
    " FROM (SELECT * FROM troupe_entry WHERE (name, key)>=($1::bytea, $2::bytea)"
    " ORDER BY name, key LIMIT 2000) page ORDER BY name, key LIMIT $3::bigint) counted"
    " WHERE bytes-length(value)<=$4::bigint ORDER BY name, key";

/// Some megabytes of entries, in the order of their names and keys.
PostgresRows entries_from(PostgresConnection& connection, const std::string& name,
                          const std::string& key) {
  return connection.run(next_entries, std::array{name, key, to_bigint(page_rows_max),
                                                 to_bigint(StateStore::page_bytes_max)});
}

void visit_rows(PostgresConnection& connection, StoreVisitor& visitor) {
  PostgresRows entries = entries_from(connection, "", "");
  int entry = 0;  // the next one
  const auto visit = [&](const PostgresRows& rows, int row) {
    const std::string name = rows.text(row, 0);
    auto state = checked_state(rows, row);
    const bool is_visited = state && state->version != 0;
    if (!state) {
      visitor.on_damage(state.error().context);
    } else if (is_visited) {
      visitor.on_state({name, rows.number(row, 6), std::move(state).value()});
    }
    const auto packed = is_visited ? checked_packed(rows, row) : base::Bytes{};
    if (!packed) {
      visitor.on_damage(packed.error().context);
    }
    EntryMerger merger{packed.value_or({}), "", [&visitor](const auto& key, const auto& value) {
                         visitor.on_entry(key, value);
                         return true;
                       }};
    while (entry < entries.size() && entries.text(entry, 0) <= name) {
      const std::string owner = entries.text(entry, 0);
      const std::string key = entries.text(entry, 1);
      base::Bytes value = entries.bytes(entry, 2);
      if (entry_checksum(owner, key, value) != entries.number(entry, 3)) {
        visitor.on_damage(damaged_state("PostgreSQL, table troupe_entry", owner).context);
      } else if (is_visited && owner == name) {
        merger.add_row(key, std::move(value));
      }
      if (++entry == entries.size()) {
        entries = entries_from(connection, owner, key + '\0');
        entry = 0;
      }
    }
    merger.finish();
    return true;
  };
  visit_state_rows(connection, "", {.count_max = page_rows_max, .with_fields = true}, visit);
}

}  // namespace

base::Result<void> export_postgres(PostgresPlace place, StateMachine& names, StoreVisitor& visitor,
                                   const std::function<void(const std::string&)>& warn) {
  place.use = PostgresPlace::Use::reading;
  PostgresConnection connection{std::move(place), [] {}};
  return connection.guarded([&]() -> base::Result<void> {
    connection.begin("ISOLATION LEVEL REPEATABLE READ READ ONLY");
    connection.run_script("SET LOCAL idle_in_transaction_session_timeout='1h'");  // a slow pipe
    if (!find_store(connection)) {
      const std::string schema = "the schema '" + connection.schema() + "'";
      return connection.run("SELECT WHERE to_regclass('troupe_log') IS NOT NULL").size() != 0
                 ? not_upgraded(schema)
                 : base::Error{base::Errc::not_found, "there is no store in " + schema};
    }
    if (!connection.takes_writes() && warn) {
      warn(connection.place().choice->chosen().host.text() +
           " is read-only; if it is a standby, it may lack the last commits");
    }
    replay_names(connection, names, visitor);
    visitor.on_begin(connection.run("SELECT count(*) FROM troupe_state").number(0, 0));
    visit_rows(connection, visitor);
    connection.commit();
    return {};
  });
}

}  // namespace troupe::store
