#include "store/postgres/postgres_expiry.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/queue_mark.hpp"
#include "store/format/format.hpp"
#include "store/postgres/postgres_pages.hpp"

namespace troupe::store {

namespace {

// $4 has a digit for each slot, the last slot first. To delete large values would hold up the
// saves, so their actor discards them; see postgres_discards.hpp.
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

}  // namespace

// The ticket comes first: a request that arrives after this node has opened one of the names again
// removes nothing. Another node's open raises the epoch. Rows are locked in the order of their
// names, as by a save.
const char* const remove_unchanged_rows =
    "WITH admitted AS MATERIALIZED (SELECT troupe_admit($1::bigint[])),"
    " removed AS (DELETE FROM troupe_state s USING"
    " (SELECT u.*, (SELECT ctid FROM troupe_state WHERE name=u.name) AS place"
    " FROM admitted, unnest($2::bytea[], $3::bigint[], $4::bigint[], $5::bigint[])"
    " AS u(name, epoch, version, due) OFFSET 0) a"
    // Without the addition, the server might search the index of due times.
    " WHERE s.ctid=a.place AND s.epoch<=a.epoch AND NOT s.erased AND s.version=a.version"
    " AND s.due+0=a.due RETURNING s.name),"
    " entries AS (DELETE FROM troupe_entry WHERE ctid=ANY(ARRAY(SELECT place FROM removed,"
    " LATERAL (SELECT ctid AS place FROM troupe_entry WHERE name=removed.name OFFSET 0) e)))"
    " SELECT (SELECT count(*) FROM removed) FROM admitted";

std::vector<base::ExpiredState> list_expired_rows(PostgresConnection& connection,
                                                  const base::StateStore::DueQuery& query) {
  connection.keep_plan(read_expired_rows);
  const PostgresRows rows =
      connection.run(read_expired_rows,
                     std::array{to_bigint(to_column(query.after.time)), query.after.name,
                                to_bigint(to_column(query.until)), query.slots.to_string(),
                                to_bigint(std::min<std::uint64_t>(query.count_max, INT64_MAX))});
  std::vector<base::ExpiredState> page;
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

std::array<std::string, 4> removal_parameters(std::span<const base::StateRemoval> removals,
                                              std::uint64_t epoch_min) {
  PostgresColumns<Bytea, Bigint, Bigint, Bigint> columns{removals.size()};
  for (const base::StateRemoval& each : removals) {
    if (each.epoch >= epoch_min) {
      columns.add(each.due.name, each.epoch, each.version, to_column(each.due.time));
    }
  }
  return columns.take();
}

}  // namespace troupe::store
