#include "store/postgres/postgres_table.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <utility>

#include "base/name_hash.hpp"
#include "store/format/format.hpp"
#include "store/postgres/postgres_connection.hpp"
#include "store/postgres/postgres_schema.hpp"

namespace troupe::store {

using base::Errc;
using base::Error;
using base::Result;

namespace {

// Each request is one statement. A transaction of several would keep its locks while this process
// is frozen between two of them. No statement joins a table: ON CONFLICT and subqueries find each
// row by its key, whatever the server believes about the size of the table.
constexpr const char* open_rows =
    "INSERT INTO troupe_state AS s(name, epoch, slot, version, fields)"
    " SELECT DISTINCT ON (name) name, epoch, slot, 0, ''::bytea"
    " FROM unnest($1::bytea[], $2::bigint[], $3::bigint[]) AS a(name, epoch, slot)"
    " ORDER BY name, epoch DESC"
    " ON CONFLICT(name) DO UPDATE SET epoch=excluded.epoch, is_erased=false"
    " WHERE s.epoch<=excluded.epoch"
    " RETURNING name, version, fields, due, checksum, epoch";
// Not a part of open_rows: that one waits for a save that is under way, but would not see its
// entries. erase_row misses them for the same reason; they stay behind with an old generation.
constexpr const char* read_entry_rows =
    "SELECT a.name, key, value, checksum FROM unnest($1::bytea[]) AS a(name),"
    " LATERAL (SELECT key, value, checksum FROM troupe_entry WHERE name=a.name"
    " AND generation=(SELECT generation FROM troupe_state WHERE name=a.name) OFFSET 0) e";
// The server never makes a nested loop of a FULL JOIN.
constexpr const char* save_rows =
    "WITH saved AS (INSERT INTO troupe_state AS s(name, epoch, version, fields, due, checksum)"
    " SELECT name, epoch, version, fields, nullif(due, 9223372036854775807), checksum"
    " FROM unnest($1::bytea[], $2::bigint[], $3::bigint[], $4::bytea[], $5::bigint[], $6::bigint[])"
    " AS a(name, epoch, version, fields, due, checksum)"
    " WHERE epoch=(SELECT epoch FROM troupe_state WHERE name=a.name) ORDER BY name"
    " ON CONFLICT(name) DO UPDATE SET version=excluded.version, fields=excluded.fields,"
    " due=excluded.due, checksum=excluded.checksum"
    " WHERE s.epoch=excluded.epoch AND NOT s.is_erased AND s.version<=excluded.version"
    " RETURNING name, epoch, generation),"
    " changes AS (SELECT name, key, value, generation, checksum"
    " FROM unnest($7::bytea[], $8::bigint[], $9::bytea[], $10::bytea[], $11::bigint[])"
    " AS e(name, epoch, key, value, checksum) FULL JOIN saved USING(name, epoch)),"
    " written AS (INSERT INTO troupe_entry(name, key, value, generation, checksum)"
    " SELECT * FROM changes WHERE generation IS NOT NULL AND value<>''"
    " ON CONFLICT(name, key) DO UPDATE SET value=excluded.value, generation=excluded.generation,"
    " checksum=excluded.checksum),"
    " deleted AS (DELETE FROM troupe_entry WHERE ctid=ANY(ARRAY("
    "SELECT (SELECT ctid FROM troupe_entry WHERE name=c.name AND key=c.key)"
    " FROM changes c WHERE generation IS NOT NULL AND value='')))"
    " SELECT name, epoch FROM saved";
constexpr const char* read_row =
    "SELECT name, version, fields, due, checksum FROM troupe_state WHERE name=$1::bytea";
constexpr const char* erase_row =
    "WITH erased AS (UPDATE troupe_state SET is_erased=true, generation=generation+1, version=0,"
    " fields='', due=NULL, checksum=0 WHERE name=$1::bytea AND version>0 RETURNING name),"
    " entries AS (DELETE FROM troupe_entry WHERE name=(SELECT name FROM erased))"
    " SELECT 1 FROM erased";
constexpr const char* list_rows =
    "SELECT name, epoch, version, length(fields)::bigint FROM troupe_state"
    " WHERE name>=$1::bytea AND substr(name, 1, length($1::bytea))=$1::bytea"
    " AND version>0 ORDER BY name";
// $4 has a digit for each slot, the last slot first.
constexpr const char* list_due_rows =
    "SELECT due, name FROM troupe_state"
    " WHERE (due, name)>($1::bigint, $2::bytea) AND due<=$3::bigint"
    " AND get_byte($4::bytea, 255-slot)<>ascii('0') ORDER BY due, name LIMIT $5::bigint";

/// Of a row that begins as those of read_row.
Result<State> checked_state(const PostgresRows& rows, int row) {
  State state{rows.number(row, 1), rows.bytes(row, 2), {}, rows.time(row, 3)};
  const std::uint64_t sum = rows.number(row, 4);
  const bool is_new = sum == 0 && state.version == 0 && state.fields.empty();
  if (!is_new && sum != state_checksum(rows.text(row, 0), state)) {
    return damaged_state("PostgreSQL, table troupe_state", rows.text(row, 0));
  }
  return state;
}

class PostgresTable final : public StateTable {
 public:
  explicit PostgresTable(PostgresPlace place)
      : connection_(std::move(place), [this] { prepare_schema(connection_); }) {}

  Result<void> open(std::span<Open> batch) override;
  Result<void> save(std::span<Save> batch) override;
  Result<State> read(const std::string& name) override;
  Result<void> erase(const std::string& name) override;
  Result<std::vector<StateStore::Row>> list(const std::string& prefix) override;
  Result<std::vector<StateStore::Due>> list_due(const StateStore::DueQuery& query) override;

 private:
  PostgresConnection connection_;
  std::set<std::string> unsure_;  ///< names whose last save failed; the server may still run it
};

Result<void> PostgresTable::open(std::span<Open> batch) {
  PostgresArray names{PostgresArray::bytea, batch.size()};
  PostgresArray epochs{PostgresArray::bigint, batch.size()};
  PostgresArray slots{PostgresArray::bigint, batch.size()};
  for (const Open& each : batch) {
    slots.add(base::slot_of_name(each.name));
    names.add(each.name);
    epochs.add(each.epoch);
  }
  return connection_.guarded([&]() -> Result<void> {
    const PostgresRows rows =
        connection_.run(open_rows, std::array{names.data(), epochs.data(), slots.data()});
    const PostgresRows entries = connection_.run(read_entry_rows, std::array{names.data()});
    std::map<std::string, Open> opened;
    for (int i = 0; i < rows.size(); ++i) {
      Open& each = opened[rows.text(i, 0)];
      each.epoch = rows.number(i, 5);
      if (auto state = checked_state(rows, i)) {
        each.state = std::move(state).value();
      } else {
        each.damage = state.error().context;
      }
    }
    for (int i = 0; i < entries.size(); ++i) {
      if (const auto at = opened.find(entries.text(i, 0)); at != opened.end()) {
        const auto& [key, value] =
            *at->second.state.entries.emplace(entries.text(i, 1), entries.bytes(i, 2)).first;
        if (entry_checksum(at->first, key, value) != entries.number(i, 3)) {
          at->second.damage = damaged_state("PostgreSQL, table troupe_entry", at->first).context;
        }
      }
    }
    for (Open& each : batch) {
      const auto at = opened.find(each.name);
      each.is_refused = at == opened.end() || at->second.epoch != each.epoch;
      each.state = each.is_refused ? State{} : at->second.state;
      each.damage = each.is_refused ? "" : at->second.damage;
    }
    return {};
  });
}

std::array<std::string, 11> parameters_of(std::span<const StateTable::Save> batch) {
  PostgresArray names{PostgresArray::bytea, batch.size()};
  PostgresArray epochs{PostgresArray::bigint, batch.size()};
  PostgresArray versions{PostgresArray::bigint, batch.size()};
  PostgresArray fields{PostgresArray::bytea, batch.size()};
  PostgresArray times{PostgresArray::bigint, batch.size()};
  PostgresArray sums{PostgresArray::bigint, batch.size()};
  std::size_t entries = 0;
  for (const StateTable::Save& each : batch) {
    entries += each.state.entries.size();
    names.add(each.name);
    epochs.add(each.epoch);
    versions.add(each.state.version);
    fields.add(base::as_text(each.state.fields));
    times.add(to_column(each.state.due));
    sums.add(state_checksum(each.name, each.state));
  }
  PostgresArray entry_names{PostgresArray::bytea, entries};
  PostgresArray entry_epochs{PostgresArray::bigint, entries};
  PostgresArray entry_keys{PostgresArray::bytea, entries};
  PostgresArray entry_values{PostgresArray::bytea, entries};
  PostgresArray entry_sums{PostgresArray::bigint, entries};
  for (const StateTable::Save& each : batch) {
    for (const auto& [key, value] : each.state.entries) {
      entry_names.add(each.name);
      entry_epochs.add(each.epoch);
      entry_keys.add(key);
      entry_values.add(base::as_text(value));
      entry_sums.add(entry_checksum(each.name, key, value));
    }
  }
  return {names.data(),      epochs.data(),       versions.data(),    fields.data(),
          times.data(),      sums.data(),         entry_names.data(), entry_epochs.data(),
          entry_keys.data(), entry_values.data(), entry_sums.data()};
}

Result<void> PostgresTable::save(std::span<Save> batch) {
  const auto parameters = parameters_of(batch);
  std::size_t unsure = 0;
  for (const Save& each : batch) {
    unsure += unsure_.erase(each.name);
  }
  auto done = connection_.guarded([&]() -> Result<void> {
    if (unsure > 0) {
      // This run waits for the failed one. Only the next sees its entries, and can delete them.
      connection_.run(save_rows, parameters);
    }
    const PostgresRows rows = connection_.run(save_rows, parameters);
    std::set<std::pair<std::string, std::uint64_t>> saved;
    for (int i = 0; i < rows.size(); ++i) {
      saved.emplace(rows.text(i, 0), rows.number(i, 1));
    }
    for (Save& each : batch) {
      each.is_refused = !saved.contains({each.name, each.epoch});
    }
    return {};
  });
  if (!done) {
    for (const Save& each : batch) {
      unsure_.insert(each.name);
    }
  }
  return done;
}

Result<State> PostgresTable::read(const std::string& name) {
  return connection_.guarded([&]() -> Result<State> {
    const PostgresRows rows = connection_.run(read_row, std::array{name});
    Result<State> state = rows.size() == 0 ? State{} : checked_state(rows, 0);
    if (state && state->version == 0) {
      return Error{Errc::not_found, "no state of '" + name + "'"};
    }
    return state;
  });
}

Result<void> PostgresTable::erase(const std::string& name) {
  return connection_.guarded([&]() -> Result<void> {
    return connection_.run(erase_row, std::array{name}).size() == 0
               ? Result<void>{Error{Errc::not_found, "no state of '" + name + "'"}}
               : Result<void>{};
  });
}

Result<std::vector<StateStore::Row>> PostgresTable::list(const std::string& prefix) {
  return connection_.guarded([&]() -> Result<std::vector<StateStore::Row>> {
    const PostgresRows rows = connection_.run(list_rows, std::array{prefix});
    std::vector<StateStore::Row> all;
    for (int i = 0; i < rows.size(); ++i) {
      all.push_back({rows.text(i, 0), rows.number(i, 1), rows.number(i, 2), rows.number(i, 3)});
    }
    return all;
  });
}

Result<std::vector<StateStore::Due>> PostgresTable::list_due(const StateStore::DueQuery& query) {
  return connection_.guarded([&]() -> Result<std::vector<StateStore::Due>> {
    const PostgresRows rows = connection_.run(
        list_due_rows,
        std::array{to_bigint(to_column(query.after.time)), query.after.name,
                   to_bigint(to_column(query.until)), query.slots.to_string(),
                   to_bigint(std::min<std::uint64_t>(query.count_max, INT64_MAX))});
    std::vector<StateStore::Due> page;
    for (int i = 0; i < rows.size(); ++i) {
      page.push_back({rows.time(i, 0), rows.text(i, 1)});
    }
    return page;
  });
}

}  // namespace

std::unique_ptr<StateTable> make_postgres_table(PostgresPlace place) {
  return std::make_unique<PostgresTable>(std::move(place));
}

}  // namespace troupe::store
