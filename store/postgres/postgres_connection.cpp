#include "store/postgres/postgres_connection.hpp"

#include <endian.h>
#include <poll.h>

#include <algorithm>
#include <bit>
#include <csignal>
#include <numeric>
#include <vector>

#include "store/postgres/postgres_hosts.hpp"
#include "store/postgres/server_search.hpp"

namespace troupe::store {

namespace {

constexpr std::chrono::seconds request_silence_max{3};
constexpr std::chrono::seconds transaction_silence_max{600};
constexpr std::size_t bytes_per_extra_second = 256U << 10U;
constexpr int slow_factor_max = 16;
constexpr std::size_t schema_bytes_max = 63;
constexpr std::string_view lock_not_available = "55P03";

// Holds for one transaction, as SET TRANSACTION does. That one logs a warning without BEGIN.
constexpr const char* set_isolation = "SET transaction_isolation='read committed'";
// An administrator may ask for remote_apply at any time, so each transaction looks again.
constexpr const char* set_durability =
    "SELECT set_config('synchronous_commit', CASE current_setting('synchronous_commit')"
    " WHEN 'remote_apply' THEN 'remote_apply' ELSE 'on' END, true)";
// The server keeps the plans of functions, also those that it has made while a table was small.
constexpr std::array fixed_settings{
    "'client_min_messages', 'warning'", "'statement_timeout', '10min'", "'lock_timeout', '2s'",
    "'enable_seqscan', 'off'", "'enable_bitmapscan', 'off'", "'enable_indexscan', 'on'",
    "'jit', 'off'", "'enable_tidscan', 'on'", "'plan_cache_mode', 'force_generic_plan'"};

constexpr const char* insufficient_privilege = "42501";
constexpr const char* start_of_server = "(extract(epoch FROM pg_postmaster_start_time())*1e6)::bigint";
constexpr const char* server_has_changed = "the node has just changed its server";

// The default compression, pglz, takes most of the server's time for images and other values that
// do not shrink. An administrator's choice stays.
//
// Without a pooler, the server is also told to end this session if the node is gone. By default it
// would keep it for two hours. A proxy answers keepalives itself, so idle sessions end too.
std::string describe_server(const std::string& run) {
  return "SELECT pg_backend_pid(), clock_timestamp(), " + run +
      ", to_regclass('troupe_store')::oid, current_setting('transaction_read_only')='off',"
      " count(*) FILTER (WHERE source='default' AND name='default_toast_compression'"
      " AND 'lz4'=ANY(enumvals)),"
      " count(CASE WHEN most IS NULL OR pg_backend_pid()<>$1::bigint THEN NULL"
      " WHEN setting::bigint NOT BETWEEN 1 AND most THEN set_config(name, most::text, false) END)"
      " FROM (SELECT *, CASE name WHEN 'tcp_keepalives_idle' THEN 5"
      " WHEN 'tcp_keepalives_interval' THEN 2 WHEN 'tcp_keepalives_count' THEN 8"
      " WHEN 'tcp_user_timeout' THEN 20000 WHEN 'idle_session_timeout' THEN 45000 END AS most"
      " FROM pg_settings) settings";
}

// No timeout ends a session that waits for the rest of a request. A later session with the same
// process number has begun later. A commit that waits for its standby stays: its end would show it
// to all readers.
constexpr const char* end_own_session =
    "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE pid=$1::bigint"
    " AND backend_start<=$2::timestamptz AND usename=current_user AND state<>'idle'"
    " AND wait_event_type='Client'";

// A node may freeze, or lose its network, when all but the last bytes of a request have arrived.
// No timeout of the server ends that transaction. So the node that it blocks does.
constexpr const char* request_tag = "/*troupe*/";
constexpr const char* end_stalled_requests =
    "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename=current_user"
    " AND datname=current_database() AND starts_with(query, '/*troupe*/') AND state='active'"
    " AND wait_event_type='Client' AND backend_xid IS NOT NULL AND query_start<now()-interval '2s'";

PostgresPlace with_choice(PostgresPlace place) {
  if (!place.choice) {
    place.choice = std::make_shared<ServerChoice>();
  }
  return place;
}

/// A server that speaks unasked is closing the connection, for example because it was idle.
bool is_closing(const PGconn& connection) {
  pollfd socket{PQsocket(&connection), POLLIN, 0};
  return ::poll(&socket, 1, 0) > 0;
}

std::string error_field(const PGresult* result, int field) {
  const char* const text = PQresultErrorField(result, field);
  return text == nullptr ? "" : text;
}

}  // namespace

std::string unfit_engine(const std::function<const char*(const char*)>& setting) {
  using Sign = std::array<const char*, 3>;
  for (const auto& [name, part, engine] :
       {Sign{"crdb_version", "", "CockroachDB"}, Sign{"server_version", "-YB-", "YugabyteDB"},
        Sign{"padb_version", "", "Amazon Redshift"}, Sign{"mz_version", "", "Materialize"},
        Sign{"crate_version", "", "CrateDB"}}) {
    const char* const value = setting(name);
    if (value != nullptr && std::string_view{value}.contains(part)) {
      return engine;
    }
  }
  return {};
}

void put_big_endian(std::string& to, std::uint64_t value, int bytes) {
  const auto all = std::bit_cast<std::array<char, sizeof value>>(htobe64(value));
  to.append(std::prev(all.end(), bytes), static_cast<std::size_t>(bytes));
}

std::string to_bigint(std::uint64_t value) {
  std::string bytes;
  put_big_endian(bytes, value, sizeof value);
  return bytes;
}

void put_element(std::string& array, std::uint64_t value) {
  put_big_endian(array, sizeof value, 4);
  put_big_endian(array, value, sizeof value);
}

void put_element(std::string& array, std::optional<std::string_view> value) {
  put_big_endian(array, value ? value->size() : UINT32_MAX, 4);
  array += value.value_or("");
}

std::string quoted_name(const std::string& name) {
  std::string quoted = "\"";
  for (const char c : name) {
    quoted += c == '"' ? "\"\"" : std::string{c};
  }
  return quoted + '"';
}

PostgresConnection::PostgresConnection(PostgresPlace place, std::function<void()> on_connect,
                                       std::shared_ptr<SpareConnection> spare)
    : place_(with_choice(std::move(place))),
      on_connect_(std::move(on_connect)),
      spare_(std::move(spare)) {}

void PostgresConnection::close() {
  if (connection_ && is_direct_ && is_prepared_ && is_in_transaction()) {
    given_up_ = session_;
  }
  connection_.reset();
  sent_.clear();
}

void PostgresConnection::connect_if_needed() {
  if (is_abandoned_) {
    throw PostgresError{"the connection was closed"};
  }
  if (!sent_.empty()) {
    return;
  }
  if (!connection_ || (is_prepared_ && !is_in_transaction() &&
                       (server_number_ != place_.choice->number() || is_closing(*connection_)))) {
    connect();
  }
}

PostgresServerFacts PostgresConnection::adopt(std::shared_ptr<PGconn> session) {
  close();
  is_prepared_ = has_session_ = false;
  prepared_names_.clear();
  connection_ = std::move(session);
  require(PQsetnonblocking(connection_.get(), 1) == 0);
  const std::string engine =
      unfit_engine([this](const char* name) { return PQparameterStatus(connection_.get(), name); });
  if (!engine.empty()) {
    throw PostgresError{"this server is " + engine +
                        ", which cannot run Troupe's SQL; give --store the address of PostgreSQL"};
  }
  // If its wait for the standby is cancelled, the server only warns, in the language of its locale.
  const auto on_notice = [](void* is_unconfirmed, const PGresult* notice) {
    if (error_field(notice, PG_DIAG_SOURCE_FUNCTION) == "SyncRepWaitForLSN") {
      *static_cast<bool*>(is_unconfirmed) = true;
    }
  };
  PQsetNoticeReceiver(connection_.get(), on_notice, &is_unconfirmed_);
  choose_schema();
  // A pooler makes up a number of its own.
  const auto announced = static_cast<std::uint64_t>(PQbackendPID(connection_.get()));
  const PostgresRows server = read_server(announced);
  session_ = {.server = {{server.number(0, 2), server.number(0, 3)}, server.number(0, 4) != 0},
              .process = server.number(0, 0),
              .seen_at = server.text(0, 1)};
  is_direct_ = session_.process == announced;
  if (server.number(0, 5) > 0) {
    add_setting("'default_toast_compression', 'lz4'");
  }
  return session_.server;
}

PostgresRows PostgresConnection::read_server(std::uint64_t announced) {
  const std::array values{to_bigint(announced)};
  try {
    run_of_server_ = start_of_server;
    return run(describe_server(run_of_server_).c_str(), values);
  } catch (const PostgresError& error) {
    if (error.code != insufficient_privilege) {
      throw;
    }
  }
  // The role may not ask when the server has started. Then its address stands for it, and only the
  // log notices what it has lost.
  skip_failed_script();
  Checksum address;
  for (const auto part : {PQhost, PQhostaddr, PQport}) {
    const char* const text = part(connection_.get());
    address.add(std::string{text == nullptr ? "" : text});
  }
  run_of_server_ = std::to_string(address.value() >> 2U) + "::bigint";
  return run(describe_server(run_of_server_).c_str(), values);
}

void PostgresConnection::connect() {
  close();
  // A spare one passes the same checks, because the store may have changed while it waited.
  std::shared_ptr<PGconn> spare = spare_ ? spare_->take() : nullptr;
  const ServerChoice::Chosen found = ServerSearch{*this, is_abandoned_}.run(
      spare && !is_closing(*spare) ? std::move(spare) : nullptr);
  end_given_up_session();
  if (std::exchange(was_blocked_, false)) {
    run(end_stalled_requests);
  }
  on_connect_();
  // Not earlier: a server with another store is no choice.
  const std::optional<std::uint64_t> number = place_.choice->choose(found);
  if (!number) {
    throw PostgresError{server_has_changed};
  }
  server_number_ = *number;
  checks_ = set_durability;
  if (place_.identity != 0) {
    expect_same_server();
  }
  if (place_.use == PostgresPlace::Use::states) {
    await_settled_history();
  }
  is_prepared_ = true;
}

void PostgresConnection::end_given_up_session() {
  const Session old = std::exchange(given_up_, {});
  if (old.process != 0 && old.server.run.started == session_.server.run.started) {
    run(end_own_session, std::array{to_bigint(old.process), old.seen_at});
  }
}

/// A pooler may lead the next transaction to another server, and a restore may replace the tables
/// under any session. Then the transaction fails before its request, and the connection is made
/// anew.
void PostgresConnection::expect_same_server() {
  const std::string schema = schema_.empty() ? "" : quoted_name(schema_) + ".";
  const std::string identity = std::to_string(place_.identity);
  const ServerRun& run = session_.server.run;
  std::string expect = ", CASE WHEN NOT EXISTS(SELECT FROM " + schema +
                       "troupe_store WHERE key='identity' AND value='" + identity +
                       "' AND tableoid='" + std::to_string(run.tables) + "'";
  if (!is_direct_) {
    expect += " AND " + run_of_server_ + "=" + std::to_string(run.started);
  }
  expect += ") THEN " + schema + "troupe_expect('" + identity + " as it was') END";
  settings_ += expect;
  checks_ += expect;
}

/// A save may follow from another node's commit that the new server lacks (G15).
void PostgresConnection::await_settled_history() {
  constexpr std::chrono::milliseconds slice{50};
  for (auto waited = slice; !place_.choice->await_settled(slice); waited += slice) {
    if (waited >= request_silence_max || is_abandoned_) {
      throw PostgresError{"the server has changed, and not all nodes have checked its commits yet"};
    }
  }
  // The caller has put its request together before the loss was known.
  if (server_number_ != place_.choice->number() ||
      (epoch_min_ != 0 && epoch_min_ != place_.choice->epoch_min())) {
    throw PostgresError{server_has_changed};
  }
}

void PostgresConnection::add_setting(const std::string& name_and_value) {
  settings_ += ", set_config(" + name_and_value + ", true)";
  session_settings_ += ", set_config(" + name_and_value + ", false)";
}

void PostgresConnection::use_schema(std::string schema) {
  schema_ = std::move(schema);
  settings_ = set_durability;
  session_settings_ = "SELECT set_config('default_transaction_isolation', 'read committed', false)";
  for (const char* each : fixed_settings) {
    add_setting(each);
  }
  // It would end an export or an import. Servers before 17 do not know it.
  if (PQserverVersion(connection_.get()) >= 170'000) {
    add_setting("'transaction_timeout', '0'");
  }
  if (!schema_.empty()) {
    const std::string path = quoted_name(schema_);
    const std::unique_ptr<char, void (*)(void*)> literal{
        PQescapeLiteral(connection_.get(), path.data(), path.size()), PQfreemem};
    require(literal != nullptr);
    add_setting("'search_path', " + std::string{literal.get()});
  }
}

/// The server reserves names that begin with pg_, and cuts long ones.
void PostgresConnection::choose_schema() {
  const std::string& wanted = place_.schema;
  if (!wanted.starts_with("pg_")) {
    use_schema(wanted.substr(0, schema_bytes_max));
    const auto has = [this](const std::string& table) {
      return run("SELECT WHERE to_regclass($1::text) IS NOT NULL", std::array{table}).size() != 0;
    };
    constexpr const char* is_own = "SELECT FROM troupe_store WHERE key='cluster' AND value=$1::text";
    // Format 1 has used the cut name.
    if (schema_ == wanted || (has("troupe_store") ? run(is_own, std::array{wanted}).size() != 0
                                                  : has("troupe_log"))) {
      return;
    }
  }
  use_schema("~" + wanted.substr(0, 40) + "~" + std::to_string(Checksum{}.add(wanted).value()));
}

bool PostgresConnection::is_in_transaction() const {
  return PQtransactionStatus(connection_.get()) != PQTRANS_IDLE;
}

void PostgresConnection::require(int status) const {
  if (status == 0) {
    throw PostgresError{error_of(connection_.get())};
  }
}

/// Counts its waits and reads no clock, so that a pause of this process is not blamed on the server.
bool PostgresConnection::await_result(Seconds silence_max) {
  constexpr std::chrono::nanoseconds slice = std::chrono::milliseconds{50};
  constexpr timespec timeout{0, slice.count()};
  sigset_t all_signals;
  sigfillset(&all_signals);
  for (std::chrono::nanoseconds silence{0}; silence < silence_max && !is_abandoned_;) {
    const int unsent = PQflush(connection_.get());
    require(unsent >= 0);
    if (PQisBusy(connection_.get()) == 0) {
      return true;
    }
    pollfd socket{PQsocket(connection_.get()),
                  static_cast<short>(unsent == 0 ? POLLIN : POLLIN | POLLOUT), 0};
    silence = ::ppoll(&socket, 1, &timeout, &all_signals) > 0 ? Seconds{0} : silence + slice;
    require(PQconsumeInput(connection_.get()));
  }
  return false;
}

PostgresRows PostgresConnection::receive(std::string_view sql, Seconds silence_max) {
  const bool is_pipeline = PQpipelineStatus(connection_.get()) != PQ_PIPELINE_OFF;
  const int factor = sql == slow_sql_ ? slow_factor_ : 1;
  silence_max += request_silence_max * (factor - 1);
  PostgresRows last{nullptr};
  for (;;) {
    if (!await_result(silence_max)) {
      if (is_prepared_) {
        slow_sql_ = sql;
        slow_factor_ = std::min(2 * factor, slow_factor_max);
      }
      throw PostgresError{"no answer within " + std::to_string(silence_max.count()) + " s"};
    }
    PGresult* const result = PQgetResult(connection_.get());
    PostgresRows rows{result};
    const ExecStatusType status = PQresultStatus(result);
    if (is_pipeline ? status == PGRES_PIPELINE_SYNC : result == nullptr) {
      break;
    }
    if (result == nullptr) {  // between two statements
      require(PQstatus(connection_.get()) == CONNECTION_OK);
    } else if (status == PGRES_TUPLES_OK || status == PGRES_COMMAND_OK) {
      last = std::move(rows);
    } else {
      const std::string code = error_field(result, PG_DIAG_SQLSTATE);
      require(!code.empty());
      was_blocked_ = code == lock_not_available;
      throw PostgresError{
          error_field(result, PG_DIAG_MESSAGE_PRIMARY) +
              (was_blocked_ ? "; another transaction is open, or waits for a standby" : ""),
          code};
    }
  }
  if (sent_.empty()) {
    require(PQexitPipelineMode(connection_.get()));
  }
  if (std::exchange(is_unconfirmed_, false)) {
    throw PostgresError{"the synchronous standby has not confirmed a commit"};
  }
  if (factor > 1) {
    slow_sql_.clear();
  }
  return last;
}

void PostgresConnection::begin(const std::string& mode) {
  connect_if_needed();
  const std::string sql =
      "BEGIN " + mode + "; SET LOCAL idle_in_transaction_session_timeout='1min';" + settings_;
  require(PQsendQuery(connection_.get(), sql.c_str()));
  receive(sql, request_silence_max);
}

PostgresRows PostgresConnection::run_script(const std::string& sql) {
  connect_if_needed();
  const bool is_alone = !is_in_transaction();
  const std::string script = is_alone ? set_isolation + (";" + settings_) + ";" + sql : sql;
  require(PQsendQuery(connection_.get(), script.c_str()));
  return receive(sql, is_alone ? request_silence_max : transaction_silence_max);
}

void PostgresConnection::send_alone(const std::string& sql) {
  connect_if_needed();
  require(PQsendQuery(connection_.get(), sql.c_str()));
}

bool PostgresConnection::has_ended_alone() {
  require(PQflush(connection_.get()) >= 0 && PQconsumeInput(connection_.get()) != 0);
  if (PQisBusy(connection_.get()) != 0) {
    return false;
  }
  receive({}, request_silence_max);
  return true;
}

base::Result<PostgresRows> PostgresConnection::try_script(const std::string& sql) {
  try {
    return run_script(sql);
  } catch (const PostgresError& error) {
    if (error.code.empty()) {
      throw;  // the connection is lost
    }
    skip_failed_script();
    return base::Error{base::Errc::refused, error.what()};
  }
}

void PostgresConnection::skip_failed_script() {
  was_blocked_ = false;
  receive({}, request_silence_max);  // the end of its answer
  require(PQstatus(connection_.get()) == CONNECTION_OK);
}

/// If the preparation fails, so does its request, and the connection is made anew.
const std::string& PostgresConnection::prepared_name(const std::string& statement) {
  const auto [at, is_new] = prepared_names_.try_emplace(statement);
  if (is_new) {
    at->second = "troupe" + std::to_string(prepared_names_.size());
    require(PQsendPrepare(connection_.get(), at->second.c_str(), statement.c_str(), 0, nullptr));
  }
  return at->second;
}

/// The statements up to a sync are one transaction and one round trip.
std::uint64_t PostgresConnection::send(const char* sql, int size, const char* const* values,
                                       const int* lengths) {
  connect_if_needed();
  if (!sent_.empty() && !is_direct_) {
    throw PostgresError{"the address leads to a pooler now"};
  }
  const bool is_alone = !sent_.empty() || !is_in_transaction();
  const std::vector<int> formats(static_cast<std::size_t>(size) + 1, 1);  // binary
  // Behind a pooler, the next transaction may get a server process that has prepared nothing.
  const bool may_keep = is_alone && is_direct_ && is_prepared_;
  const auto add = [&](const std::string& statement, int count, bool is_kept) {
    require(is_kept ? PQsendQueryPrepared(connection_.get(), prepared_name(statement).c_str(), count,
                                          values, lengths, formats.data(), 1)
                    : PQsendQueryParams(connection_.get(), statement.c_str(), count, nullptr, values,
                                        lengths, formats.data(), 1));
  };
  require(PQenterPipelineMode(connection_.get()));
  const bool keeps_plan = may_keep && kept_plans_.contains(sql);
  const bool sets_session = keeps_plan && !has_session_;
  if (may_keep && has_session_) {
    add(checks_, 0, true);
  } else if (is_alone) {
    add(set_isolation, 0, false);  // checking a kept plan may take a snapshot, and then it fails
    add(settings_, 0, may_keep && !sets_session);
  }
  // A session that keeps plans can keep the settings too. They cost a fifth of a small commit.
  if (sets_session) {
    add(session_settings_, 0, false);
  }
  add(std::string{is_alone ? request_tag : ""} + sql, size, keeps_plan);
  require(PQpipelineSync(connection_.get()));
  const Seconds extra{std::accumulate(lengths, lengths + size, std::size_t{0}) /
                      bytes_per_extra_second};
  const Seconds silence_max = is_alone ? request_silence_max + extra : transaction_silence_max;
  sent_.push_back({++sends_, sql, silence_max, sets_session});
  return sends_;
}

PostgresRows PostgresConnection::take(std::uint64_t number) {
  if (sent_.empty() || sent_.front().number != number) {
    throw PostgresError{"the connection was closed before the answer came"};
  }
  const Sent sent = sent_.front();
  sent_.pop_front();
  PostgresRows rows = receive(sent.sql, sent.silence_max);
  has_session_ = has_session_ || sent.sets_session;  // a failure would have undone the settings
  // The log has checked the new server without knowing of this commit.
  if (is_prepared_ && server_number_ != place_.choice->number()) {
    throw PostgresError{server_has_changed};
  }
  return rows;
}

}  // namespace troupe::store
