#include "store/postgres/postgres_log.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "store/postgres/postgres_connection.hpp"
#include "store/postgres/postgres_schema.hpp"

namespace troupe::store {

using base::Errc;
using base::Error;
using base::Result;

namespace {

// Each request is one statement. A transaction of several would keep its locks while this process
// is frozen between two of them.
constexpr const char* find_log = "SELECT 1 FROM troupe_log WHERE log=$1::bytea";
constexpr const char* begin_log =
    "WITH begun AS (INSERT INTO troupe_log VALUES($1::bytea, $2::bigint)"
    " ON CONFLICT DO NOTHING RETURNING log, last_number AS last)"
    " INSERT INTO troupe_log_state SELECT log, last, $3::bytea FROM begun"
    " ON CONFLICT(log) DO UPDATE SET number=excluded.number, state=excluded.state";
// The row of the log is locked until the entry is committed. So numbers are committed in their
// order, and whoever reads misses none. See also postgres_append_only.hpp.
constexpr const char* append_entry =
    "WITH next AS (UPDATE troupe_log SET last_number=last_number+1 WHERE log=$1::bytea"
    " RETURNING log, last_number AS last)"
    " INSERT INTO troupe_log_entry SELECT log, last, $2::bytea FROM next RETURNING number";
// Each entry has a random mark. After a loss of commits, another entry may have the same number.
constexpr const char* read_entries =
    "SELECT last_number, (SELECT number FROM troupe_log_state WHERE log=$1), number, entry, mark,"
    " (SELECT mark FROM troupe_log_entry WHERE log=$1 AND number=$2),"
    " (SELECT request FROM troupe_writer WHERE id=$3::bigint),"
    " current_setting('synchronous_standby_names')<>''"
    " FROM troupe_log l LEFT JOIN (SELECT * FROM troupe_log_entry"
    " WHERE log=$1::bytea AND number>$2::bigint ORDER BY number LIMIT 1000) e ON true"
    " WHERE l.log=$1 ORDER BY e.number";
constexpr const char* keep_writer =
    "UPDATE troupe_writer SET used=current_date WHERE id=$1::bigint AND used<current_date";
constexpr std::uint64_t reads_between_keeps = 10'000;  // three hours at most
constexpr const char* read_state = "SELECT number, state FROM troupe_log_state WHERE log=$1::bytea";
constexpr const char* write_state =
    "WITH written AS (UPDATE troupe_log_state SET number=$2::bigint, state=$3::bytea"
    " WHERE log=$1::bytea AND number<$2::bigint RETURNING log)"
    " DELETE FROM troupe_log_entry WHERE log=(SELECT log FROM written) AND number<$2-$4::bigint";
/// What replaying an entry costs besides its bytes.
constexpr std::size_t entry_overhead_bytes = 64;
constexpr std::size_t replay_bytes_min = std::size_t{64} << 10U;
/// A node's first requests take its names back, and do not wait for the writing of a state.
constexpr std::uint64_t reads_of_a_start = 8;

class PostgresLog final : public Log {
 public:
  PostgresLog(PostgresLogOptions options, StateMachine& machine)
      : options_(std::move(options)),
        machine_(machine),
        connection_(options_.place, [this] { begin(); }, options_.spare) {
    connection_.keep_plan(append_entry);
    connection_.keep_plan(read_entries);
  }

  Result<void> append(base::ByteView entry) override;
  Result<void> read() override;
  void settle(std::uint64_t epoch_min) override { choice_.settle(read_server_, epoch_min); }
  void abandon() override { connection_.abandon(); }

 private:
  void begin();
  void read_all();
  [[nodiscard]] bool read_page();
  void restore();
  void shorten();

  const PostgresLogOptions options_;
  StateMachine& machine_;
  PostgresConnection connection_;
  ServerChoice& choice_ = *connection_.place().choice;
  std::uint64_t read_server_ = 0;  ///< the number of the one from which all entries were last read
  std::uint64_t news_ = 0;  ///< how often the machine was told of a loss, or of a possible one
  std::uint64_t applied_ = 0;  ///< the number of the last entry
  std::uint64_t mark_ = 0;     ///< its mark; 0: not known
  std::uint64_t reads_ = 0;
  std::uint64_t state_number_ = 0;  ///< of the last entry that the stored state has
  std::size_t state_bytes_ = 0;     ///< when this process last read or wrote it
  std::size_t replay_bytes_ = 0;    ///< about those of the entries behind it
  bool is_restored_ = false;
  bool has_appended_ = false;  ///< since the last read()
  bool shall_shorten_ = false;
};

/// Begins the log, unless there is one.
void PostgresLog::begin() {
  prepare_schema(connection_);
  if (connection_.run(find_log, std::array{options_.name}).size() != 0) {
    return;
  }
  connection_.run(begin_log, std::array{options_.name, to_bigint(applied_),
                                        std::string{base::as_text(machine_.snapshot())}});
}

Result<void> PostgresLog::append(base::ByteView entry) {
  if (entry.size() > entry_bytes_max) {
    return Error{Errc::limit_exceeded, "an entry of the log has " + std::to_string(entry.size()) +
                                           " bytes, and may have " +
                                           std::to_string(entry_bytes_max)};
  }
  return connection_.guarded([&]() -> Result<void> {
    // The other nodes take an entry on a new server as this node's word that it has lost nothing.
    connection_.connect_if_needed();
    const std::uint64_t server = connection_.server_number();
    if (const std::uint64_t before = news_; server != read_server_ && server > 1) {
      read_all();
      if (news_ != before) {
        return Error{Errc::unavailable, "PostgreSQL: the server has another history"};
      }
    }
    const PostgresRows rows =
        connection_.run(append_entry, std::array{options_.name, std::string{base::as_text(entry)}});
    if (rows.size() == 0) {
      throw PostgresError{"the log '" + options_.name + "' was deleted"};
    }
    // Only one process writes the state after that entry.
    shall_shorten_ = shall_shorten_ || rows.number(0, 0) % options_.entries_max == 0;
    has_appended_ = true;
    return {};
  });
}

Result<void> PostgresLog::read() {
  return connection_.guarded([&]() -> Result<void> {
    read_all();
    if (++reads_ % reads_between_keeps == 0) {
      connection_.run(keep_writer, std::array{to_bigint(choice_.commits().writer.id)});
    }
    // So a start takes no longer after hours of renewals than after a minute.
    const bool is_replay_long = std::exchange(has_appended_, false) && reads_ > reads_of_a_start &&
                                replay_bytes_ > std::max(state_bytes_, replay_bytes_min);
    if (std::exchange(shall_shorten_, false) || is_replay_long) {
      shorten();
    }
    return {};
  });
}

void PostgresLog::read_all() {
  while (!read_page()) {
  }
  const std::uint64_t server = connection_.server_number();
  const ServerChoice::Doubt doubt = choice_.doubt();
  // Also if no loss is expected: somebody may have promoted another standby than the synchronous one.
  if (std::exchange(read_server_, server) != server && doubt != ServerChoice::Doubt::none) {
    news_ += doubt == ServerChoice::Doubt::loss_possible ? 1 : 0;
    const ServerRun& run = connection_.server_run();
    machine_.on_other_history(run.started + run.tables, doubt == ServerChoice::Doubt::loss_unlikely);
  }
}

/// Returns whether all entries are applied.
bool PostgresLog::read_page() {
  if (!is_restored_) {
    restore();
  }
  const WriterPosition writer = choice_.commits().writer;
  const PostgresRows rows = connection_.run(
      read_entries, std::array{options_.name, to_bigint(applied_), to_bigint(writer.id)});
  if (rows.size() == 0) {
    throw PostgresError{"the log '" + options_.name + "' was deleted"};
  }
  if (rows.number(0, 6) < writer.confirmed) {
    choice_.lose_writer(writer.id);
  }
  const std::uint64_t last = rows.number(0, 0);
  const std::uint64_t mark = rows.number(0, 5);
  const bool is_behind = mark == 0 && rows.number(0, 1) > applied_;
  const bool went_back = !is_behind && (last < applied_ || (mark_ != 0 && mark != mark_));
  if (choice_.take_loss() || went_back) {
    ++news_;
    machine_.on_commits_lost();
  }
  if (is_behind || went_back) {
    is_restored_ = false;
    return false;
  }
  mark_ = mark;
  if (std::exchange(state_number_, rows.number(0, 1)) != rows.number(0, 1)) {
    replay_bytes_ = 0;
  }
  for (int i = 0; i < rows.size() && last != applied_; ++i) {
    if (rows.number(i, 2) != applied_ + 1) {
      throw PostgresError{"the table troupe_log_entry lacks the entry " +
                          std::to_string(applied_ + 1) + "; restore the store from a backup"};
    }
    const base::Bytes entry = rows.bytes(i, 3);
    machine_.apply(entry);
    ++applied_;
    replay_bytes_ += applied_ > state_number_ ? entry.size() + entry_overhead_bytes : 0;
    mark_ = rows.number(i, 4);
  }
  if (last == applied_) {
    choice_.note_read(connection_.server_number(), {applied_, mark_}, rows.number(0, 7) != 0);
  }
  return last == applied_;
}

/// Goes on from the state that the log begins with.
void PostgresLog::restore() {
  const PostgresRows rows = connection_.run(read_state, std::array{options_.name});
  const base::Bytes state = rows.size() == 0 ? base::Bytes{} : rows.bytes(0, 1);
  state_bytes_ = state.size();
  if (rows.size() == 0 || !machine_.restore(state)) {
    throw PostgresError{"the state of the log '" + options_.name + "' cannot be read"};
  }
  applied_ = rows.number(0, 0);
  mark_ = 0;
  is_restored_ = true;
}

/// The last entries stay, so that the other processes can compare their marks.
void PostgresLog::shorten() {
  const std::string state{base::as_text(machine_.snapshot())};
  state_bytes_ = state.size();
  replay_bytes_ = 0;  // after a failure too, or each renewal of a lease would fail with it
  connection_.run(write_state, std::array{options_.name, to_bigint(applied_), state,
                                          to_bigint(options_.entries_max / 2)});
}

}  // namespace

std::unique_ptr<Log> make_postgres_log(PostgresLogOptions options, StateMachine& machine) {
  return std::make_unique<PostgresLog>(std::move(options), machine);
}

}  // namespace troupe::store
