#include "store/postgres/postgres_connection.hpp"

#include <map>
#include <vector>

namespace troupe::store {

void put_big_endian(std::string& to, std::uint64_t value, int bytes) {
  for (int i = bytes - 1; i >= 0; --i) {
    to.push_back(static_cast<char>(value >> (8 * i)));
  }
}

std::string to_bigint(std::uint64_t value) {
  std::string bytes;
  put_big_endian(bytes, value, sizeof value);
  return bytes;
}

std::string quoted_name(const std::string& name) {
  std::string quoted = "\"";
  for (const char c : name) {
    quoted += c == '"' ? "\"\"" : std::string{c};
  }
  return quoted + '"';
}

base::Result<std::string> name_of(const PostgresPlace& place) {
  char* problem = nullptr;
  const std::unique_ptr<PQconninfoOption, void (*)(PQconninfoOption*)> options{
      PQconninfoParse(place.url.c_str(), &problem), PQconninfoFree};
  const std::unique_ptr<char, void (*)(void*)> problem_owner{problem, PQfreemem};
  if (!options) {
    return base::Error{base::Errc::invalid_argument, "libpq does not take the URL of the database"};
  }
  std::map<std::string, std::string> values;
  for (const PQconninfoOption* each = options.get(); each->keyword != nullptr; ++each) {
    values[each->keyword] = each->val == nullptr ? "" : each->val;
  }
  const std::string& host = values["host"].empty() ? values["hostaddr"] : values["host"];
  const std::string& database = values["dbname"].empty() ? values["user"] : values["dbname"];
  return host + (values["port"].empty() ? "" : ":" + values["port"]) + "/" + database;
}

void PostgresConnection::connect() {
  // What the URL says comes later and counts. A server that vanished is noticed after 8 seconds.
  constexpr std::array keys{"connect_timeout",
                            "keepalives_idle",
                            "keepalives_interval",
                            "keepalives_count",
                            "tcp_user_timeout",
                            "application_name",
                            "dbname",
                            static_cast<const char*>(nullptr)};
  const std::array values{
      "5", "5", "1", "3", "8000", "troupe", place_.url.c_str(), static_cast<const char*>(nullptr)};
  connection_.reset(PQconnectdbParams(keys.data(), values.data(), 1));
  if (PQstatus(connection_.get()) != CONNECTION_OK) {
    throw error();
  }
  PQsetNoticeProcessor(
      connection_.get(), [](void*, const char*) {}, nullptr);
  // Without it, a restart of the server loses what was said to be stored.
  checked(PQexec(connection_.get(),
                 "SELECT set_config('synchronous_commit', 'on', false)"
                 " WHERE current_setting('synchronous_commit')='off'"));
  // The server keeps the plan that it has made while a table was small.
  run_script("SET enable_seqscan=off; SET enable_bitmapscan=off; SET jit=off");
  if (!place_.schema.empty()) {
    run_script("SET search_path TO " + quoted_name(place_.schema));
  }
  on_connect_();
}

/// The first line of what the server says. The others are advice.
PostgresError PostgresConnection::error() const {
  const std::string text = PQerrorMessage(connection_.get());
  return PostgresError{text.substr(0, text.find('\n'))};
}

PostgresRows PostgresConnection::checked(PGresult* result) {
  PostgresRows rows{result};
  const ExecStatusType status = PQresultStatus(result);
  if (status != PGRES_TUPLES_OK && status != PGRES_COMMAND_OK) {
    throw error();
  }
  return rows;
}

PostgresRows PostgresConnection::run_script(const std::string& sql) {
  if (!connection_) {
    connect();
  }
  return checked(PQexec(connection_.get(), sql.c_str()));
}

PostgresRows PostgresConnection::run(const char* sql, int size, const char* const* values,
                                     const int* lengths) {
  if (!connection_) {
    connect();
  }
  const std::string name = "s" + std::to_string(reinterpret_cast<std::uintptr_t>(sql));
  if (prepared_.insert(sql).second) {
    checked(PQprepare(connection_.get(), name.c_str(), sql, 0, nullptr));
  }
  const std::vector<int> formats(static_cast<std::size_t>(size) + 1, 1);  // binary
  return checked(
      PQexecPrepared(connection_.get(), name.c_str(), size, values, lengths, formats.data(), 1));
}

}  // namespace troupe::store
