#include "store/postgres/postgres_schema.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <string>

#include "base/log.hpp"
#include "base/name_hash.hpp"
#include "store/format/format.hpp"
#include "store/postgres/postgres_append_only.hpp"
#include "store/postgres/postgres_functions.hpp"
#include "store/postgres/postgres_marks.hpp"

namespace troupe::store {

namespace {

// Names are bytes, so that none fails for its encoding, and all engines sort them alike. With a
// fill factor, an update finds room in its page.
constexpr const char* create_missing = R"(
  CREATE TABLE IF NOT EXISTS troupe_store(key TEXT PRIMARY KEY, value TEXT NOT NULL);
  CREATE TABLE IF NOT EXISTS troupe_state(name BYTEA PRIMARY KEY, epoch BIGINT NOT NULL,
    erased BOOLEAN NOT NULL DEFAULT false, version BIGINT NOT NULL, fields BYTEA NOT NULL,
    generation BIGINT NOT NULL DEFAULT 0, slot SMALLINT NOT NULL DEFAULT 0, due BIGINT,
    checksum BIGINT NOT NULL DEFAULT 0) WITH (fillfactor=70);
  ALTER TABLE troupe_state ADD IF NOT EXISTS packed BYTEA NOT NULL DEFAULT '';
  ALTER TABLE troupe_state ALTER fields SET STORAGE EXTERNAL, ALTER packed SET STORAGE PLAIN;
  CREATE INDEX IF NOT EXISTS troupe_state_due ON troupe_state(due, name, slot)
    WHERE due IS NOT NULL;
  CREATE TABLE IF NOT EXISTS troupe_entry(name BYTEA, key BYTEA, value BYTEA NOT NULL,
    generation BIGINT NOT NULL DEFAULT 0, checksum BIGINT NOT NULL DEFAULT 0,
    PRIMARY KEY(name, key));
  CREATE TABLE IF NOT EXISTS troupe_log(log BYTEA PRIMARY KEY, last_number BIGINT NOT NULL)
    WITH (fillfactor=50);
  CREATE TABLE IF NOT EXISTS troupe_log_entry(log BYTEA, number BIGINT, entry BYTEA NOT NULL,
    PRIMARY KEY(log, number));
  CREATE TABLE IF NOT EXISTS troupe_log_state(log BYTEA PRIMARY KEY, number BIGINT NOT NULL,
    state BYTEA NOT NULL);
  ALTER TABLE troupe_log_entry
    ADD IF NOT EXISTS mark BIGINT NOT NULL DEFAULT 1+(random()*2^52)::bigint;
  CREATE TABLE IF NOT EXISTS troupe_writer(id BIGINT PRIMARY KEY, request BIGINT NOT NULL DEFAULT 0,
    removed BIGINT[] NOT NULL DEFAULT '{}', used DATE NOT NULL DEFAULT current_date)
    WITH (fillfactor=20))";

// PostgresConnection chooses lz4 if the server has it, unless an administrator has chosen. With
// pglz, compressing large fields costs more than it saves. The column names no method, so that a
// dump of it suits any server.
constexpr const char* has_lz4 = "current_setting('default_toast_compression', true)='lz4'";
constexpr const char* compress_fields =
    "ALTER TABLE troupe_state ALTER fields SET STORAGE EXTENDED";

// The server ends the transaction of a frozen process. The number of the lock spells "trou".
constexpr const char* wait_until_alone = R"(
  SET LOCAL lock_timeout=0;
  SET LOCAL idle_in_transaction_session_timeout='10s';
  SELECT pg_advisory_xact_lock(1953656693, hashtext(current_setting('search_path'))))";

// Each statement of format 1 about states takes `erased` for a number, and fails with a boolean.
constexpr const char* alter_old_states = R"(
  SET LOCAL enable_seqscan=on;
  CREATE TABLE IF NOT EXISTS troupe_entry(name BYTEA, key BYTEA, epoch BIGINT NOT NULL,
    value BYTEA NOT NULL, PRIMARY KEY(name, key));
  ALTER TABLE troupe_state ADD generation BIGINT NOT NULL DEFAULT 0,
    ADD is_erased BOOLEAN NOT NULL DEFAULT false, ADD slot SMALLINT NOT NULL DEFAULT 0,
    ADD due BIGINT, ADD checksum BIGINT NOT NULL DEFAULT 0;
  DELETE FROM troupe_entry e USING troupe_state s
    WHERE e.name=s.name AND (e.epoch<=s.erased OR e.value='');
  UPDATE troupe_state SET is_erased=true, version=0 WHERE erased>=epoch;
  UPDATE troupe_state SET due=0
    WHERE name IN (SELECT name FROM troupe_entry WHERE substr(key, 1, 3)='to/');
  ALTER TABLE troupe_state DROP erased;
  ALTER TABLE troupe_state RENAME is_erased TO erased;
  ALTER TABLE troupe_entry DROP epoch, ADD generation BIGINT NOT NULL DEFAULT 0,
    ADD checksum BIGINT NOT NULL DEFAULT 0;
  SET LOCAL enable_seqscan=off)";

using Columns = std::set<std::string>;  ///< as "table.column", "view!" and "function()"

std::string location_of(const PostgresConnection& connection) {
  const std::string& schema = connection.schema();
  return schema.empty() ? "the database" : "the schema '" + schema + "'";
}

/// Throws if the store has a newer format.
Columns read_columns(PostgresConnection& connection) {
  const PostgresRows rows = connection.run_script(
      // Without joins, which a new server process takes milliseconds to plan.
      "WITH own AS (SELECT oid FROM pg_namespace WHERE nspname=current_schema())"
      " SELECT relname||unnest(CASE relkind WHEN 'v' THEN ARRAY['!'] END"
      " ||ARRAY(SELECT '.'||attname FROM pg_attribute WHERE attrelid=c.oid AND attnum>0))"
      " FROM pg_class c WHERE relnamespace=(TABLE own) AND relname LIKE 'troupe%'"
      " UNION ALL SELECT proname||'()' FROM pg_proc"
      " WHERE pronamespace=(TABLE own) AND proname LIKE 'troupe%'");
  Columns columns;
  for (int i = 0; i < rows.size(); ++i) {
    columns.insert(rows.text(i, 0));
  }
  if (columns.contains("troupe_store.value")) {
    const PostgresRows format = connection.run("SELECT value FROM troupe_store WHERE key='format'");
    if (format.size() == 0) {
      columns.erase("troupe_store.value");
    } else if (format.text(0, 0) != std::to_string(store_format)) {
      throw PostgresError{other_format(location_of(connection), format.text(0, 0)).context};
    }
  }
  return columns;
}

bool is_complete(const Columns& columns) {
  constexpr std::array wanted{
      "troupe_store.value",     "troupe_state_due.due",  "troupe_entry.checksum",
      "troupe_log.last_number", "troupe_log_entry.mark", "troupe_log_state.state",
      "troupe_writer.id",       "troupe_state_save()",   "troupe_state.packed"};
  return std::ranges::all_of(wanted, [&](const char* each) { return columns.contains(each); });
}

/// What the store lacks of postgres_append_only.hpp, and the functions that rely on it.
std::string append_only_script(const Columns& columns) {
  return std::string{columns.contains("troupe_log!") ? "" : make_log_append_only} +
         (columns.contains("troupe_writer!") ? "" : make_writer_append_only) +
         copy_grants_to_views + create_postgres_functions + ";";
}

/// Returns whether this connection has made the change, or the obstacle. It waits for no long
/// transaction. While another one tries, this one waits, or its first request would be in that
/// one's way.
base::Result<bool> make_append_only(PostgresConnection& connection, const Columns& columns) {
  // A subscriber lacks the new tables, and would stop: also for the tables of the user.
  const auto publication = connection.try_script(
      "SELECT pubname FROM pg_publication_tables WHERE schemaname=current_schema()"
      " AND tablename ~ '^troupe_(log|writer)(_head)?$' LIMIT 1");
  TROUPE_RETURN_IF_ERROR(publication);
  if (publication->size() != 0) {
    return base::Error{base::Errc::refused,
                       "the publication '" + publication->text(0, 0) + "' has them"};
  }
  // The server gives up before this process takes it for silent, and so the connection stays.
  const auto outcome = connection.try_script(
      "SET LOCAL statement_timeout='2s'; DO $try$ BEGIN SET LOCAL lock_timeout='100ms';"
      " IF pg_try_advisory_xact_lock(1953656693, hashtext(current_setting('search_path')))"
      " THEN IF to_regclass('troupe_request') IS NULL THEN " +
      append_only_script(columns) +
      " SET LOCAL troupe.has_changed='yes'; END IF; ELSE SET LOCAL lock_timeout='1s';"
      " PERFORM pg_advisory_xact_lock_shared(1953656693, hashtext(current_setting('search_path')));"
      " END IF; END $try$; SELECT current_setting('troupe.has_changed', true)");
  return outcome ? base::Result<bool>{outcome->text(0, 0) == "yes"} : outcome.error();
}

/// A store works without the change. So nothing that the server answers keeps a node from joining:
/// the next connection tries again.
void try_to_make_append_only(PostgresConnection& connection, const Columns& columns) {
  if (const base::Result<bool> made = make_append_only(connection, columns); !made) {
    base::log(base::LogLevel::info, "store",
              "troupe_log and troupe_writer in {} stay tables for now: {}. The store works, but "
              "gets slower during a long transaction",
              location_of(connection), made.error().context);
  } else if (*made) {
    base::log(base::LogLevel::info, "store",
              "troupe_log and troupe_writer in {} are now views over new tables",
              location_of(connection));
  }
}

struct FieldSupport {
  bool keeps_same = false;
  bool may_replace_functions = false;
  bool may_compress = false;
};

/// The present functions need the tables of postgres_append_only.hpp.
FieldSupport read_field_support(PostgresConnection& connection) {
  const PostgresRows rows = connection.run_script(
      std::string{"SELECT strpos(prosrc, '"} + sign_of_kept_fields +
      "')>0, pg_has_role(proowner, 'USAGE') AND to_regclass('troupe_request') IS NOT NULL, " +
      has_lz4 +
      " AND (SELECT pg_has_role(relowner, 'USAGE') FROM pg_class"
      " WHERE oid=to_regclass('troupe_state')) AND (SELECT attstorage='e' FROM pg_attribute"
      " WHERE attrelid=to_regclass('troupe_state') AND attname='fields')"
      " FROM pg_proc WHERE oid=to_regproc('troupe_state_save')");
  const auto is_true = [&](int column) { return rows.size() > 0 && rows.text(0, column) == "t"; };
  return {is_true(0), is_true(1), is_true(2)};
}

/// Returns why the server has refused the script, or nothing. Saves queue behind a lock that it
/// waits for, so it gives up soon.
std::string try_script(PostgresConnection& connection, const std::string& script) {
  const auto done = connection.try_script(
      "SET LOCAL statement_timeout='2s'; SET LOCAL lock_timeout='100ms';"
      " SELECT pg_advisory_xact_lock(1953656693, hashtext(current_setting('search_path')));" +
      script);
  return done ? "" : done.error().context;
}

/// A living node renews its lease in the log each second. Afterwards no old node can.
void upgrade_log(PostgresConnection& connection) {
  const std::string count = "SELECT sum(last) FROM troupe_log";
  const std::string before = connection.run_script(count).text(0, 0);
  for (const char* first : {"SELECT pg_sleep(1);", "SELECT pg_sleep(1);", "SELECT pg_sleep(1);",
                            "LOCK TABLE troupe_log;"}) {
    if (connection.run_script(first + count).text(0, 0) != before) {
      throw PostgresError{used_by_old_node(location_of(connection)).context};
    }
  }
  connection.run_script("ALTER TABLE troupe_log RENAME last TO last_number");
}

/// Runs `update` with the columns that `add_row` makes of the rows of `query`, some at a time.
template <class... Types, class AddRow>
void update_in_pages(PostgresConnection& connection, const std::string& query, const char* update,
                     AddRow add_row) {
  connection.run_script("DECLARE pages BINARY CURSOR FOR " + query);
  for (;;) {
    const PostgresRows rows = connection.run_script("FETCH 200 FROM pages");
    if (rows.size() == 0) {
      break;
    }
    PostgresColumns<Types...> columns{static_cast<std::size_t>(rows.size())};
    for (int i = 0; i < rows.size(); ++i) {
      add_row(columns, rows, i);
    }
    connection.run(update, columns.take());
  }
  connection.run_script("CLOSE pages");
}

/// It writes with ON CONFLICT, because that finds each row by its key whatever the plan.
void add_checksums(PostgresConnection& connection) {
  update_in_pages<Bytea, Bigint, Bigint>(
      connection, "SELECT name, version, fields, due FROM troupe_state",
      "INSERT INTO troupe_state(name, slot, checksum, epoch, version, fields)"
      " SELECT *, 0, 0, '' FROM unnest($1::bytea[], $2::bigint[], $3::bigint[])"
      " ON CONFLICT(name) DO UPDATE SET slot=excluded.slot, checksum=excluded.checksum",
      [](auto& columns, const PostgresRows& rows, int i) {
        const std::string name = rows.text(i, 0);
        columns.add(
            name, base::slot_of_name(name),
            state_checksum(name, {rows.number(i, 1), rows.bytes(i, 2), {}, rows.time(i, 3)}));
      });
  update_in_pages<Bytea, Bytea, Bigint>(
      connection, "SELECT name, key, value FROM troupe_entry",
      "INSERT INTO troupe_entry(name, key, checksum, value)"
      " SELECT *, '' FROM unnest($1::bytea[], $2::bytea[], $3::bigint[])"
      " ON CONFLICT(name, key) DO UPDATE SET checksum=excluded.checksum",
      [](auto& columns, const PostgresRows& rows, int i) {
        columns.add(rows.text(i, 0), rows.text(i, 1),
                    entry_checksum(rows.text(i, 0), rows.text(i, 1), rows.bytes(i, 2)));
      });
}

void complete(PostgresConnection& connection, const Columns& columns) {
  const std::string& schema = connection.schema();
  if (columns.contains("troupe_store.key") &&
      !(columns.contains("troupe_store.value") && columns.contains("troupe_state.name") &&
        columns.contains("troupe_entry.name"))) {
    throw PostgresError{location_of(connection) +
                        " has only a part of a store; restore all of it, or drop the schema"};
  }
  // IF NOT EXISTS would need the right to create schemas, also if this one exists.
  if (!schema.empty() && connection.run_script("SELECT current_schema()").text(0, 0).empty()) {
    connection.run_script("CREATE SCHEMA " + quoted_name(schema));
  }
  if (columns.contains("troupe_log.last")) {
    upgrade_log(connection);
  }
  if (columns.contains("troupe_state.erased") && !columns.contains("troupe_state.checksum")) {
    base::log(base::LogLevel::info, "store", "upgrading {} to store format {}",
              location_of(connection), store_format);
    connection.run_script(alter_old_states);
    add_checksums(connection);
  }
  connection.run_script(create_missing);
  connection.run_script(std::string{"DO $lz4$ BEGIN IF "} + has_lz4 + " THEN " + compress_fields +
                        "; END IF; END $lz4$");
  connection.run_script(
      std::string{"CREATE INDEX IF NOT EXISTS troupe_entry_queue ON troupe_entry"} +
      mark_index_columns);
  connection.run_script("DO $all$ BEGIN " + append_only_script(columns) + " END $all$");
  connection.run(
      "INSERT INTO troupe_store VALUES('format', $1::text), ('cluster', $2::text),"
      " ('founded', (extract(epoch FROM now())*1e6)::bigint::text),"
      " ('identity', (1+random()*2^52)::bigint::text) ON CONFLICT DO NOTHING",
      std::array{std::to_string(store_format), connection.place().schema});
}

PostgresIdentity read_identity(PostgresConnection& connection) {
  const PostgresRows rows = connection.run(
      "SELECT (SELECT value FROM troupe_store WHERE key='identity')::bigint,"
      " (SELECT value FROM troupe_store WHERE key='founded')::bigint,"
      " (SELECT value FROM troupe_store WHERE key='cluster')");
  if (rows.text(0, 2) != connection.place().schema) {
    throw PostgresError{other_cluster(location_of(connection), rows.text(0, 2)).context};
  }
  if (rows.number(0, 0) == 0) {
    throw PostgresError{"the table troupe_store has lost its identity; restore it from a backup"};
  }
  return {.number = rows.number(0, 0), .founded = rows.number(0, 1)};
}

}  // namespace

std::optional<PostgresIdentity> find_store(PostgresConnection& connection) {
  return is_complete(read_columns(connection)) ? std::optional{read_identity(connection)}
                                               : std::nullopt;
}

PostgresFields improve_fields(PostgresConnection& connection) {
  const FieldSupport found = read_field_support(connection);
  PostgresFields fields{.keeps_same = found.keeps_same, .obstacle = {}};
  // Two transactions, because a backup hinders only the second.
  if (!found.keeps_same && found.may_replace_functions) {
    fields.obstacle = try_script(connection, create_postgres_functions);
    fields.keeps_same = read_field_support(connection).keeps_same;
  }
  if (found.may_compress) {
    std::string obstacle = try_script(connection, compress_fields);
    if (fields.obstacle.empty()) {
      fields.obstacle = std::move(obstacle);
    }
  }
  return fields;
}

bool begin_new_store(PostgresConnection& connection) {
  connection.begin();
  connection.run_script(wait_until_alone);
  const Columns columns = read_columns(connection);
  const bool has_no_table =
      std::ranges::all_of(columns, [](const std::string& each) { return each.ends_with("()"); });
  if (has_no_table) {
    complete(connection, columns);
  }
  return has_no_table;
}

PostgresIdentity prepare_schema(PostgresConnection& connection) {
  const Columns present = read_columns(connection);
  const auto found = is_complete(present) ? std::optional{read_identity(connection)} : std::nullopt;
  if (const std::uint64_t wanted = connection.place().identity;
      wanted != 0 && (!found || found->number != wanted)) {
    throw PostgresError{
        location_of(connection) + " has " +
            (found ? "the store " + std::to_string(found->number) : "no complete store") +
            ", but this node uses the store " + std::to_string(wanted) +
            "; restore that one, or let the address lead to it again",
        other_store_code};
  }
  if (found) {
    if (!present.contains("troupe_writer!")) {
      try_to_make_append_only(connection, present);
    }
    return *found;
  }
  connection.begin();
  connection.run_script(wait_until_alone);
  const Columns columns = read_columns(connection);
  if (!is_complete(columns)) {
    complete(connection, columns);
  }
  PostgresIdentity identity = read_identity(connection);
  identity.is_new = columns.empty();
  connection.commit();
  return identity;
}

}  // namespace troupe::store
