#include "store/copy/postgres_export.hpp"

#include <utility>

#include "store/format/entry_merger.hpp"
#include "store/postgres/postgres_cursor.hpp"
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

/// Returns whether the visitor has got it.
bool visit_row(const PostgresCursor& states, StoreVisitor& visitor) {
  auto state = states.state();
  if (!state) {
    visitor.on_damage(state.error().context);
  }
  if (!state || state->version == 0) {
    return false;
  }
  visitor.on_state({states.name(), states.head().epoch, std::move(state).value()});
  return true;
}

void visit_rows(PostgresConnection& connection, StoreVisitor& visitor) {
  constexpr std::size_t page_rows = 2'000;
  PostgresCursor states{connection, PostgresCursor::Over::states, {}, page_rows};
  PostgresCursor entries{connection, PostgresCursor::Over::entries, {}, page_rows};
  bool has_entry = entries.next();
  while (states.next()) {
    const std::string name = states.name();
    const bool is_visited = visit_row(states, visitor);
    const auto packed = is_visited ? states.packed() : base::Bytes{};
    if (!packed) {
      visitor.on_damage(packed.error().context);
    }
    EntryMerger merger{packed.value_or({}), "", [&visitor](const auto& key, const auto& value) {
                         visitor.on_entry(key, value);
                         return true;
                       }};
    for (; has_entry && entries.name() <= name; has_entry = entries.next()) {
      if (const auto value = entries.value(); !value) {
        visitor.on_damage(value.error().context);
      } else if (is_visited && entries.name() == name) {
        merger.add_row(entries.key(), *value);
      }
    }
    merger.finish();
  }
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
