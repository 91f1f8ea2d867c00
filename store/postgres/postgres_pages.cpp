#include "store/postgres/postgres_pages.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "base/queue_mark.hpp"
#include "store/format/entry_merger.hpp"
#include "store/format/format.hpp"

namespace troupe::store {

// Each query has a row for its state, with the place 0. Then come its entries, with the key in the
// column of the packed ones. An entry behind the end of the page has the place -1, and no value.
// The last column says that the state refuses the query's epoch.
// length() does not fetch a large value, and neither does a window or a sort.
const char* const read_entry_pages_sql =
    "SELECT name, version, body, due, checksum, packed, number,"
    " CASE WHEN fits THEN place ELSE -1 END, is_refused"
    " FROM (SELECT *, sum(bytes) OVER (ORDER BY number"
    " RANGE BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS bytes_before"
    " FROM unnest($1::bytea[], $2::bytea[], $3::bytea[], $4::bigint[], $5::bigint[],"
    " $6::bigint[], $7::bigint[]) WITH ORDINALITY"
    " AS q(actor, first_key, end_key, count_max, is_first, bytes_max, holder, number), LATERAL ("
    " SELECT name, version, CASE is_first WHEN 1 THEN fields END AS body, due, checksum, packed,"
    " 0::bigint AS place, true AS fits, coalesce(length(fields), 0) AS bytes,"
    " holder<>0 AND (epoch<>holder OR erased) AS is_refused"
    " FROM (SELECT) one LEFT JOIN (SELECT * FROM troupe_state WHERE name=actor OFFSET 0) s ON true"
    " UNION ALL"
    " SELECT NULL, NULL, CASE WHEN fits THEN value END, NULL, checksum, key, place, fits,"
    " CASE WHEN fits THEN size ELSE 0 END, false"
    " FROM (SELECT *, row_number() OVER w AS place,"
    " row_number() OVER w<=count_max AND sum(size) OVER w-size<bytes_max AS fits,"
    " sum(size) OVER w-size-lag(size, 1, 0) OVER w<bytes_max AS is_needed"
    " FROM (SELECT key, value, checksum, length(key)+length(value) AS size FROM troupe_entry"
    " WHERE name=actor AND key>=first_key AND key<end_key"
    " AND (holder=0 OR generation=(SELECT generation FROM troupe_state WHERE name=actor))"
    " ORDER BY key LIMIT count_max+1) near"
    " WINDOW w AS (ORDER BY key ROWS UNBOUNDED PRECEDING)) counted WHERE is_needed) r) pages"
    " WHERE coalesce(bytes_before, 0)<$8::bigint ORDER BY number, place";

namespace {

// Plans are generic, so the server stops at a bound only if the text of the statement has it.
// length() does not fetch a large value. With a constant limit, the server follows the index.
std::string next_states(bool has_end) {
  return std::string{
             "SELECT name, version, body, due, checksum, packed, epoch, length(fields) FROM"
             " (SELECT *, sum(length(body)) OVER (ORDER BY name ROWS UNBOUNDED PRECEDING) AS bytes"
             " FROM (SELECT *, CASE WHEN $2::bytea='' THEN '' ELSE fields END AS body"
             " FROM troupe_state WHERE name>=$1::bytea AND "} +
         (has_end ? "name<$5::bytea" : "$5::bytea=''") +
         " ORDER BY name LIMIT 2000) page ORDER BY name LIMIT $3::bigint) counted"
         " WHERE bytes-length(body)<$4::bigint ORDER BY name";
}

// $4 has a digit for each slot, the last slot first.
constexpr const char* list_due_rows =
    "SELECT due, name FROM troupe_state"
    " WHERE (due, name)>($1::bigint, $2::bytea) AND due<=$3::bigint"
    " AND get_byte($4::bytea, 255-slot)<>ascii('0') ORDER BY due, name LIMIT $5::bigint";
// With the same parameters. To delete large values would hold up the saves, so their actor discards
// them; see postgres_discards.hpp.
constexpr const char* read_expired_rows =
    "SELECT name, version, CASE WHEN NOT erased AND packed='' AND length(fields)<=8192"
    " AND entries<=16 AND entries=marks+vals AND bytes<=32768 THEN fields END, due, checksum, marks"
    " FROM (SELECT * FROM troupe_state"
    " WHERE (due, name)>($1::bigint, $2::bytea) AND due<=$3::bigint"
    " AND get_byte($4::bytea, 255-slot)<>ascii('0') ORDER BY due, name LIMIT $5::bigint) s,"
    " LATERAL (SELECT count(*) AS entries, coalesce(sum(size), 0) AS bytes,"
    " count(*) FILTER (WHERE substr(key, 1, 6)='queue/') AS marks,"
    " count(*) FILTER (WHERE substr(key, 1, 7)='~value/') AS vals"
    " FROM (SELECT key, pg_column_size(value) AS size FROM troupe_entry WHERE name=s.name"
    " LIMIT 17) few) e ORDER BY due, name";
static_assert(base::ExpiredState::field_bytes_max == 8192 && base::ExpiredState::entries_max == 16);
static_assert(std::string_view{base::QueueMark::key_prefix} == "queue/");

std::array<std::string, 5> parameters_of(const StateStore::DueQuery& query) {
  return {to_bigint(to_column(query.after.time)), query.after.name,
          to_bigint(to_column(query.until)), query.slots.to_string(),
          to_bigint(std::min<std::uint64_t>(query.count_max, INT64_MAX))};
}

/// The server looks at so many entries for one statement.
constexpr std::size_t entries_seen_max = 16'384;
/// No key in an index is so long.
constexpr std::size_t key_bytes_beyond = 4'096;

/// The least text above all that begin with `prefix`. Empty if there is none.
std::string end_of_prefix(std::string prefix) {
  while (prefix.ends_with('\xFF')) {
    prefix.pop_back();
  }
  if (!prefix.empty()) {
    prefix.back() = static_cast<char>(static_cast<unsigned char>(prefix.back()) + 1);
  }
  return prefix;
}

PostgresRows fetch_entry_pages(PostgresConnection& connection,
                               std::span<const StateStore::EntryQuery> queries) {
  PostgresColumns<Bytea, Bytea, Bytea, Bigint, Bigint, Bigint, Bigint> columns{queries.size()};
  std::set<std::string_view> seen;
  for (std::size_t entries = 0; !queries.empty() && entries < entries_seen_max;
       queries = queries.subspan(1)) {
    const StateStore::EntryQuery& query = queries.front();
    const std::string end = end_of_prefix(query.prefix);
    const std::size_t count = std::min(query.count_max, entries_seen_max);
    const bool is_first = seen.insert(query.name).second;
    entries += count;
    columns.add(query.name, std::max(query.prefix, query.from),
                end.empty() ? std::string(key_bytes_beyond, '\xFF') : end, count, is_first ? 1 : 0,
                std::min(query.bytes_max, StateTable::read_bytes_max), query.epoch);
  }
  return connection.run(read_entry_pages_sql,
                        joined(columns.take(), std::array{to_bigint(StateTable::read_bytes_max)}));
}

base::Result<State> state_of_page(const PostgresRows& rows, int row, const std::string& name) {
  auto state = rows.text(row, 0).empty() ? State{} : checked_state_with_packed(rows, row);
  if (state && state->version == 0) {
    return base::Error{base::Errc::not_found, "no state of '" + name + "'"};
  }
  return state;
}

/// Its entries are the rows from `row` to before `end`.
base::Result<StateStore::EntryPage> page_of_rows(const StateStore::EntryQuery& query, State state,
                                                 const PostgresRows& rows, int row, int end) {
  StateStore::EntryPage page{std::move(state)};
  const bool is_cut = row < end && rows.number(end - 1, 7) == UINT64_MAX;
  const std::string cut_at = is_cut ? rows.text(end - 1, 5) : "";
  auto fill = [&, filler = page_filler(page, query)](std::string key, base::Bytes value) {
    // Packed entries may leave room that the server did not see. The page ends here all the same.
    if (is_cut && key == cut_at) {
      page.next = std::move(key);
      return false;
    }
    return filler(std::move(key), std::move(value));
  };
  EntryMerger merger{std::exchange(page.state.packed, {}), std::max(query.prefix, query.from),
                     std::move(fill)};
  for (; row < end; ++row) {
    std::string key = rows.text(row, 5);
    base::Bytes value = rows.bytes(row, 2);
    const bool has_value = !is_cut || row < end - 1;
    if (has_value && entry_checksum(query.name, key, value) != rows.number(row, 4)) {
      return damaged_state("PostgreSQL, table troupe_entry", query.name);
    }
    if (!merger.add_row(std::move(key), std::move(value))) {
      break;
    }
  }
  merger.finish();
  return page;
}

}  // namespace

base::Result<State> checked_state(const PostgresRows& rows, int row) {
  State state{rows.number(row, 1), rows.bytes(row, 2), {}, rows.time(row, 3)};
  state.due = state.version == 0 ? StateStore::never_due : state.due;
  const std::uint64_t sum = rows.number(row, 4);
  const bool is_new = sum == 0 && state.version == 0 && state.fields.empty();
  if (!is_new && sum != state_checksum(rows.text(row, 0), state)) {
    return damaged_state("PostgreSQL, table troupe_state", rows.text(row, 0));
  }
  return state;
}

base::Result<base::Bytes> checked_packed(const PostgresRows& rows, int row) {
  auto packed = packed_of_column(rows.text(row, 0), rows.bytes(row, 5));
  if (!packed) {
    return damaged_state("PostgreSQL, table troupe_state", rows.text(row, 0));
  }
  return std::move(*packed);
}

base::Result<State> checked_state_with_packed(const PostgresRows& rows, int row) {
  auto state = checked_state(rows, row);
  auto packed = checked_packed(rows, row);
  if (!state || !packed) {
    return state ? packed.error() : state.error();
  }
  state->packed = std::move(packed).value();
  return state;
}

void visit_state_rows(PostgresConnection& connection, std::string from,
                      const StateStore::PageQuery& query, const VisitRow& visit) {
  const std::string end = end_of_prefix(query.prefix);
  const std::string sql = next_states(!end.empty());
  for (;;) {
    const PostgresRows rows = connection.run<5>(
        sql.c_str(), {from, query.with_fields ? "fields" : "",
                      to_bigint(std::clamp<std::size_t>(query.count_max, 1, page_rows_max)),
                      to_bigint(StateStore::page_bytes_max), end});
    for (int row = 0; row < rows.size(); ++row) {
      if (!visit(rows, row)) {
        return;
      }
    }
    if (rows.size() == 0) {
      return;
    }
    from = rows.text(rows.size() - 1, 0) + '\0';
  }
}

base::Result<StateStore::Page> list_page_of(PostgresConnection& connection,
                                            const StateStore::PageQuery& query) {
  StateStore::Page page;
  std::size_t names = 0;
  std::size_t bytes = 0;
  const auto add = [&](const PostgresRows& rows, int i) {
    StateStore::Row row{rows.text(i, 0), rows.number(i, 6), rows.number(i, 1), rows.number(i, 7)};
    if (query.with_fields) {
      auto state = checked_state(rows, i);
      row.damage = state ? "" : state.error().context;
      row.fields = state ? std::move(state->fields) : base::Bytes{};
      bytes += row.bytes;
    }
    if (++names >= query.count_max || bytes >= StateStore::page_bytes_max) {
      page.next = row.name;
    }
    if (row.bytes > 0 || !row.damage.empty()) {
      page.rows.push_back(std::move(row));
    }
    return page.next.empty();
  };
  visit_state_rows(connection, std::max(query.prefix, query.after + '\0'), query, add);
  return page;
}

std::vector<StateStore::Due> list_due_states(PostgresConnection& connection,
                                             const StateStore::DueQuery& query) {
  const PostgresRows rows = connection.run(list_due_rows, parameters_of(query));
  std::vector<StateStore::Due> page;
  page.reserve(static_cast<std::size_t>(rows.size()));
  for (int i = 0; i < rows.size(); ++i) {
    page.push_back({rows.time(i, 0), rows.text(i, 1)});
  }
  return page;
}

StateTable::ExpiredStates list_expired_states(PostgresConnection& connection,
                                              const StateStore::DueQuery& query) {
  connection.keep_plan(read_expired_rows);
  const PostgresRows rows = connection.run(read_expired_rows, parameters_of(query));
  StateTable::ExpiredStates page;
  for (int i = 0; i < rows.size(); ++i) {
    // The checksum also fails if the fields were left out.
    auto state = checked_state(rows, i);
    page.push_back({.due = {rows.time(i, 3), rows.text(i, 0)},
                    .version = rows.number(i, 1),
                    .fields = state ? std::move(state->fields) : base::Bytes{},
                    .has_marks = rows.number(i, 5) > 0});
  }
  return page;
}

StateTable::EntryPages read_entry_pages(PostgresConnection& connection,
                                        std::span<const StateStore::EntryQuery> queries) {
  const PostgresRows rows = fetch_entry_pages(connection, queries);
  StateTable::EntryPages pages;
  std::map<std::string_view, base::Result<State>> states;
  for (int row = 0, end = 0; row < rows.size(); row = end) {
    while (end < rows.size() && rows.number(end, 6) == rows.number(row, 6)) {
      ++end;
    }
    const StateStore::EntryQuery& query = queries[pages.size()];
    if (!states.contains(query.name)) {
      states.emplace(query.name, state_of_page(rows, row, query.name));
    }
    const base::Result<State>& state = states.at(query.name);
    if (state && rows.number(row, 8) != 0) {
      pages.emplace_back(other_holder(query.name));
    } else {
      pages.push_back(state ? page_of_rows(query, *state, rows, row + 1, end) : state.error());
    }
  }
  return pages;
}

}  // namespace troupe::store
