#include "store/postgres/postgres_discards.hpp"

#include "base/check.hpp"

namespace troupe::store {

namespace {

// Longer than a name may be, and behind all names. An export ends with the last state, so also one
// of an earlier release never checks these rows, whose checksums are those of their old keys.
constexpr std::string_view discarded_name = "decode(repeat('ff', 256), 'hex')";

/// `places` selects the ctid of entries, and locks their states.
std::string discarding(std::string_view places, std::string_view sql) {
  constexpr std::string_view with = "WITH ";
  constexpr std::string_view ticket = "($1,";
  std::string rest =
      sql.starts_with(with) ? ", " + std::string{sql.substr(with.size())} : " " + std::string{sql};
  const std::size_t at = rest.find(ticket);
  TROUPE_CHECK(at != std::string::npos, "a statement that changes states has a ticket");
  // So the function begins only when the rows have their new name.
  rest.replace(at, ticket.size(), "((SELECT $1::bigint[] FROM discarded HAVING count(*)>=0),");
  // A value of up to 2,000 bytes lies in its row, which is deleted faster than renamed.
  return "WITH discarded AS (UPDATE troupe_entry SET name=" + std::string{discarded_name} +
         ", key=int8send(txid_current())||tidsend(ctid) WHERE ctid=ANY(ARRAY(SELECT place FROM (" +
         std::string{places} + ") found WHERE pg_column_size(value)>2000)) RETURNING 1)" + rest;
}

}  // namespace

// Both have the condition of their function, and lock the state. So a request that is refused
// discards nothing.

std::string discarding_before_save(std::string_view sql) {
  return discarding(
      "WITH dropped AS MATERIALIZED (SELECT o, k"
      " FROM unnest($10::bigint[], $11::bytea[], $12::bytea[]) AS e(o, k, v)"
      " WHERE v='' AND substr(k, 1, 7)='~value/'),"
      " held AS MATERIALIZED (SELECT actor, removal, number"
      " FROM unnest($2::bytea[], $3::bigint[], $4::bigint[], $9::bigint[]) WITH ORDINALITY"
      " AS u(actor, its_epoch, its_version, removal, number),"
      " LATERAL (SELECT FROM troupe_state WHERE name=actor AND epoch=its_epoch AND NOT erased"
      " AND version<=its_version FOR UPDATE) s"
      " WHERE removal<>0 OR number=ANY(ARRAY(SELECT DISTINCT o FROM dropped)))"
      " SELECT e.* FROM held, LATERAL (SELECT ctid AS place, value FROM troupe_entry"
      " WHERE name=actor OFFSET 0) e WHERE removal<>0 UNION ALL"
      " SELECT e.* FROM held JOIN dropped ON o=number, LATERAL (SELECT ctid, value"
      " FROM troupe_entry WHERE name=actor AND key=k OFFSET 0) e WHERE removal=0",
      sql);
}

std::string discarding_before_erasure(std::string_view sql) {
  return discarding(
      "SELECT ctid AS place, value FROM troupe_entry WHERE name=(SELECT name FROM troupe_state"
      " WHERE name=$2::bytea AND (epoch, generation, version)::text=$3::text FOR UPDATE)",
      sql);
}

bool has_discarded_entries(PostgresConnection& connection) {
  static const std::string sql =
      "SELECT FROM troupe_entry WHERE name=" + std::string{discarded_name} + " LIMIT 1";
  return connection.run(sql.c_str()).size() > 0;
}

bool delete_some_discarded_entries(PostgresConnection& connection) {
  // Reads wait for it, and 4 MB take some 20 ms. It has its pages written at once: otherwise the
  // next checkpoint would sync them all together, and each commit would wait behind that.
  static const std::string sql =
      "WITH deleted AS (DELETE FROM troupe_entry WHERE ctid=ANY(ARRAY(SELECT place FROM"
      " (SELECT place, sum(size) OVER (ROWS UNBOUNDED PRECEDING)-size AS bytes_before FROM"
      " (SELECT ctid AS place, pg_column_size(value) AS size FROM troupe_entry WHERE name=" +
      std::string{discarded_name} +
      " AND (SELECT set_config('backend_flush_after', '256kB', true))<>''"
      " LIMIT 256 FOR UPDATE SKIP LOCKED) locked) counted WHERE bytes_before<4000000))"
      " RETURNING 1) SELECT count(*) FROM deleted";
  return connection.run(sql.c_str()).number(0, 0) > 0;
}

}  // namespace troupe::store
