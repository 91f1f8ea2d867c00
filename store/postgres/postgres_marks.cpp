#include "store/postgres/postgres_marks.hpp"

#include <algorithm>
#include <array>
#include <sstream>
#include <utility>

#include "base/log.hpp"
#include "base/text/classic_locale.hpp"

namespace troupe::store {

using base::QueueMark;

namespace {

// Whether the index is valid, whether it exists, whether this role owns the table, and whether
// somebody builds an index of it. The server hides the table of another role's work.
constexpr const char* describe_mark_index =
    "SELECT coalesce(bool_or(indisvalid), false), count(*),"
    " (SELECT pg_has_role(relowner, 'USAGE') FROM pg_class WHERE oid='troupe_entry'::regclass),"
    " EXISTS (SELECT FROM pg_stat_get_progress_info('CREATE INDEX')"
    " WHERE coalesce(relid='troupe_entry'::regclass, true))"
    " FROM pg_index WHERE indexrelid=to_regclass('troupe_entry_queue')";
// Other reads wait for one part, and so many marks take about 20 ms.
constexpr const char* find_end_of_marks_part =
    "SELECT key FROM troupe_entry WHERE substr(key, 1, 6)='queue/' AND key>$1::bytea"
    " ORDER BY key OFFSET 20000 LIMIT 1";
// These two give for each prefix the oldest time, the number of marks, and their counts other than
// 1. They cast nothing, so a key that somebody has edited in an export cannot fail them. The first
// one hops from prefix to prefix, because GROUP BY would sort all rows.
constexpr const char* sum_indexed_mark_rows =
    "WITH RECURSIVE groups(prefix, behind) AS (SELECT NULL::bytea, $1::bytea UNION ALL"
    " SELECT head, head||'~' FROM groups, LATERAL"
    " (SELECT substr(key, 1, position('/' IN substr(key, 7))+8) AS head FROM troupe_entry"
    " WHERE substr(key, 1, 6)='queue/' AND key>=behind AND key<$2::bytea ORDER BY key LIMIT 1) next"
    " WHERE head||'~'>behind)"
    " SELECT prefix, sums.* FROM (SELECT *, length(prefix)+23 AS oldest_at,"
    " length(prefix)+37 AS count_at FROM groups WHERE prefix IS NOT NULL OFFSET 0) g, LATERAL"
    " (SELECT min(encode(substr(key, oldest_at, 11), 'escape') COLLATE \"C\"), count(*),"
    " string_agg(nullif(substr(key, count_at), '1'), ' ') FROM troupe_entry"
    " WHERE substr(key, 1, 6)='queue/' AND key>=greatest(prefix, $1) AND key<least(behind, $2)) "
    "sums";
constexpr const char* sum_unindexed_mark_rows =
    "SELECT substr(key, 1, size), min(encode(substr(key, size+23, 11), 'escape') COLLATE \"C\"),"
    " count(*), string_agg(nullif(substr(key, size+37), '1'), ' ')"
    " FROM (SELECT key, position('/' IN substr(key, 7))+8 AS size FROM troupe_entry"
    " WHERE substr(key, 1, 6)='queue/' OFFSET 0) marks GROUP BY 1";
// $4 has the wanted slots, with blanks between them. The last row that a page may look at comes
// whatever its slot is, so that a node with few slots does not walk the whole index at once.
constexpr const char* list_mark_rows =
    "SELECT key, name, is_wanted, number=20000 FROM (SELECT key, name,"
    " row_number() OVER (ROWS UNBOUNDED PRECEDING) AS number,"
    " position(substr(key, position('/' IN substr(key, 7))+42, 3) IN $4::bytea)>0 AS is_wanted"
    " FROM (SELECT key, name FROM troupe_entry WHERE substr(key, 1, 6)='queue/'"
    " AND (key, name)>($1::bytea, $2::bytea) AND key<$3::bytea ORDER BY key, name LIMIT 20000) seen"
    ") marks WHERE is_wanted OR number=20000 LIMIT $5::bigint";
static_assert(QueueMark::oldest_at == 22 && QueueMark::slot_at == 33 && QueueMark::count_at == 36);

// A role's time limits would end each attempt. Two builders at once would end in a deadlock. The
// number of the lock spells "mark".
constexpr const char* prepare_builder_session =
    "SELECT pg_try_advisory_lock(1835102827, hashtext(current_setting('search_path'))),"
    " (SELECT count(set_config(name, '0', false)) FROM pg_settings"
    " WHERE name IN ('statement_timeout', 'lock_timeout', 'transaction_timeout'))";
/// About ten minutes, because each attempt reads the whole table.
constexpr std::uint32_t tidies_after_failed_build = 600;

struct MarkIndex {
  bool is_valid = false;
  bool exists = false;
  bool may_build = false;
  bool is_being_built = false;
};

MarkIndex inspect_mark_index(PostgresConnection& connection) {
  const PostgresRows row = connection.run(describe_mark_index);
  return {.is_valid = row.number(0, 0) != 0,
          .exists = row.number(0, 1) != 0,
          .may_build = row.number(0, 2) != 0,
          .is_being_built = row.number(0, 3) != 0};
}

void add_mark_sums(const PostgresRows& rows, base::MarkSums& sums) {
  for (int i = 0; i < rows.size(); ++i) {
    const auto oldest = QueueMark::parse(rows.text(i, 0) + std::string(QueueMark::oldest_at, '0') +
                                         rows.text(i, 1) + "0001");
    if (!oldest) {
      continue;
    }
    const std::uint64_t marks = rows.number(i, 2);
    base::MarkSum sum{.jobs = marks, .senders = marks, .oldest_ms = oldest->oldest_ms};
    auto other_counts = base::classic_stream<std::istringstream>(rows.text(i, 3));
    for (std::uint64_t count = 0; other_counts >> count;) {
      sum.jobs = sum.jobs - 1 + count;
    }
    sums.by_pool[{oldest->pool, oldest->state}].add(sum);
  }
}

}  // namespace

void PostgresMarks::count(StateTable::MarkCount& so_far) {
  const std::string from = std::exchange(so_far.next, {});
  if (from == QueueMark::key_prefix) {
    so_far.sums.missing_index = why_no_index();
  }
  if (!so_far.sums.missing_index.empty()) {  // each part would read the whole table
    add_mark_sums(connection_.run(sum_unindexed_mark_rows), so_far.sums);
    return;
  }
  const PostgresRows end = connection_.run(find_end_of_marks_part, std::array{from});
  so_far.next = end.size() == 0 ? "" : end.text(0, 0);
  const std::string to = so_far.next.empty() ? std::string{QueueMark::behind_keys} : so_far.next;
  add_mark_sums(connection_.run(sum_indexed_mark_rows, std::array{from, to}), so_far.sums);
}

base::MarkPage PostgresMarks::list(const base::MarkQuery& query) {
  std::string slots;
  for (std::size_t slot = 0; slot < query.slots.size(); ++slot) {
    slots += query.slots[slot] ? fmt::format("{:03} ", slot) : "";
  }
  const base::MarkRow after = std::max(query.after, base::MarkRow{.key = query.prefix});
  std::string behind = query.prefix;
  ++behind.back();
  const PostgresRows rows = connection_.run(
      list_mark_rows, std::array{after.key, after.sender, behind, slots,
                                 to_bigint(std::min<std::uint64_t>(query.count_max, INT64_MAX))});
  base::MarkPage page;
  for (int i = 0; i < rows.size(); ++i) {
    if (rows.number(i, 2) != 0) {
      page.rows.push_back({rows.text(i, 0), rows.text(i, 1)});
    }
    if (rows.number(i, 3) != 0 || page.rows.size() == query.count_max) {
      page.next = {rows.text(i, 0), rows.text(i, 1)};
    }
  }
  return page;
}

std::string PostgresMarks::why_no_index() {
  const MarkIndex index = inspect_mark_index(connection_);
  wants_to_build_ = !index.is_valid && index.may_build;
  if (index.is_valid) {
    return {};
  }
  if (index.may_build && failure_.empty()) {
    return "the index of jobs is being built, which waits for the database's open transactions";
  }
  return "the index of jobs cannot be built: " +
         (index.may_build ? failure_ : "the nodes' role does not own troupe_entry") +
         ". As the table's owner, run: " + (index.exists ? drop_statement() + "; " : "") +
         create_statement();
}

void PostgresMarks::tidy() {
  try {
    if (tidies_to_skip_ > 0) {
      --tidies_to_skip_;
    } else if (builder_ && builder_->has_ended_alone()) {
      builder_.reset();
      wants_to_build_ = true;  // that may have been the removal of an invalid index
    } else if (!builder_ && std::exchange(wants_to_build_, false)) {
      begin_to_build();
    }
  } catch (const PostgresError& error) {
    builder_.reset();
    failure_ = error.what();
    // Without a code, the connection was lost, and the server may well go on building.
    tidies_to_skip_ = error.code.empty() ? 0 : tidies_after_failed_build;
    base::log(base::LogLevel::warn, "store", "the index of jobs cannot be built: {}", failure_);
  }
}

void PostgresMarks::begin_to_build() {
  PostgresConnection& builder = builder_.emplace(connection_.place(), [] {});
  builder.run("SELECT");  // connects
  // Behind a pooler, the session would pass to other clients.
  const bool is_alone =
      !builder.is_direct() || builder.run(prepare_builder_session).number(0, 0) != 0;
  const MarkIndex index = inspect_mark_index(builder);
  if (!is_alone || index.is_valid || index.is_being_built) {
    builder_.reset();
    return;
  }
  failure_.clear();
  // A build that was interrupted leaves an index that no query uses.
  builder.send_alone(index.exists ? drop_statement() : create_statement());
}

std::string PostgresMarks::in_schema(const char* name) const {
  return (connection_.schema().empty() ? "" : quoted_name(connection_.schema()) + ".") + name;
}

std::string PostgresMarks::create_statement() const {
  return "CREATE INDEX CONCURRENTLY troupe_entry_queue ON " + in_schema("troupe_entry") +
         mark_index_columns;
}

std::string PostgresMarks::drop_statement() const {
  return "DROP INDEX CONCURRENTLY " + in_schema("troupe_entry_queue");
}

}  // namespace troupe::store
