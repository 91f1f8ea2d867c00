#include "store/postgres/postgres_cursor.hpp"

#include <algorithm>
#include <utility>

#include "store/format/format.hpp"

namespace troupe::store {

using base::Result;
using base::StateStore;

namespace {

constexpr std::size_t cursor_rows_max = 2'000;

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

constexpr const char* next_entries =
    "SELECT name, key, value, checksum FROM (SELECT *, sum(length(value))"
    " OVER (ORDER BY name, key ROWS UNBOUNDED PRECEDING) AS bytes"
    " FROM (SELECT * FROM troupe_entry WHERE (name, key)>=($1::bytea, $2::bytea) AND $5::bytea=''"
    " ORDER BY name, key LIMIT 2000) page ORDER BY name, key LIMIT $3::bigint) counted"
    " WHERE bytes-length(value)<=$4::bigint ORDER BY name, key";

}  // namespace

std::string end_of_prefix(std::string prefix) {
  while (prefix.ends_with('\xFF')) {
    prefix.pop_back();
  }
  if (!prefix.empty()) {
    prefix.back() = static_cast<char>(static_cast<unsigned char>(prefix.back()) + 1);
  }
  return prefix;
}

PostgresCursor::PostgresCursor(PostgresConnection& connection, Over over, From from,
                               std::size_t page_rows)
    : connection_(connection),
      over_(over),
      page_rows_(std::clamp<std::size_t>(page_rows, 1, cursor_rows_max)),
      from_(std::move(from)),
      end_(over == Over::entries ? "" : end_of_prefix(from_.prefix)),
      statement_(over == Over::entries ? next_entries : next_states(!end_.empty())) {}

bool PostgresCursor::next() {
  if (row_ + 1 < rows_.size()) {
    ++row_;
    return true;
  }
  if (rows_.size() > 0) {
    from_ = over_ == Over::entries ? From{name(), key() + '\0'} : From{name() + '\0'};
  }
  rows_ = connection_.run(
      statement_.c_str(),
      std::array{from_.name, over_ == Over::states ? "fields" : from_.key, to_bigint(page_rows_),
                 to_bigint(StateStore::page_bytes_max), end_});
  row_ = 0;
  return rows_.size() > 0;
}

StateStore::Row PostgresCursor::head() const {
  return {name(), rows_.number(row_, 6), rows_.number(row_, 1), rows_.number(row_, 7)};
}

Result<StateStore::State> PostgresCursor::state() const {
  return checked_state(rows_, row_);
}

Result<base::Bytes> PostgresCursor::packed() const {
  return checked_packed(rows_, row_);
}

Result<base::Bytes> PostgresCursor::value() const {
  base::Bytes bytes = rows_.bytes(row_, 2);
  if (entry_checksum(name(), key(), bytes) != rows_.number(row_, 3)) {
    return damaged_state("PostgreSQL, table troupe_entry", name());
  }
  return bytes;
}

Result<StateStore::State> checked_state(const PostgresRows& rows, int row) {
  StateStore::State state{rows.number(row, 1), rows.bytes(row, 2), {}, rows.time(row, 3)};
  state.due = state.version == 0 ? StateStore::never_due : state.due;
  const std::uint64_t sum = rows.number(row, 4);
  const bool is_new = sum == 0 && state.version == 0 && state.fields.empty();
  if (!is_new && sum != state_checksum(rows.text(row, 0), state)) {
    return damaged_state("PostgreSQL, table troupe_state", rows.text(row, 0));
  }
  return state;
}

Result<base::Bytes> checked_packed(const PostgresRows& rows, int row) {
  auto packed = packed_of_column(rows.text(row, 0), rows.bytes(row, 5));
  if (!packed) {
    return damaged_state("PostgreSQL, table troupe_state", rows.text(row, 0));
  }
  return std::move(*packed);
}

Result<StateStore::State> checked_state_with_packed(const PostgresRows& rows, int row) {
  auto state = checked_state(rows, row);
  auto packed = checked_packed(rows, row);
  if (!state || !packed) {
    return state ? packed.error() : state.error();
  }
  state->packed = std::move(packed).value();
  return state;
}

Result<StateStore::Page> list_page_of(PostgresConnection& connection,
                                      const StateStore::PageQuery& query) {
  using Over = PostgresCursor::Over;
  PostgresCursor cursor{
      connection,
      query.with_fields ? Over::states : Over::heads,
      {.name = std::max(query.prefix, query.after + '\0'), .prefix = query.prefix},
      query.count_max};
  StateStore::Page page;
  std::size_t names = 0;
  std::size_t bytes = 0;
  while (page.next.empty() && cursor.next()) {
    StateStore::Row row = cursor.head();
    if (query.with_fields) {
      auto state = cursor.state();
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
  }
  return page;
}

}  // namespace troupe::store
