#pragma once

#include <libpq-fe.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "base/bytes.hpp"
#include "base/errors.hpp"
#include "store/format/format.hpp"
#include "store/postgres/postgres_place.hpp"
#include "store/postgres/server_choice.hpp"
#include "store/postgres/spare_connection.hpp"

namespace troupe::store {

class PostgresError : public std::runtime_error {
 public:
  explicit PostgresError(const std::string& text, std::string its_code = {})
      : std::runtime_error(text), code(std::move(its_code)) {}

  std::string code;  ///< the server's SQLSTATE, if it has sent one
};

/// The name of an engine that speaks PostgreSQL's protocol, but cannot run the SQL of a store. Empty
/// for any other. `setting` gives what the server has told of itself, or null.
[[nodiscard]] std::string unfit_engine(const std::function<const char*(const char*)>& setting);

/// A parameter or a number in PostgreSQL's binary format.
void put_big_endian(std::string& to, std::uint64_t value, int bytes);
[[nodiscard]] std::string to_bigint(std::uint64_t value);
/// Appends to an array. An empty optional is NULL.
void put_element(std::string& array, std::uint64_t value);
void put_element(std::string& array, std::optional<std::string_view> value);
/// Any text as a name in SQL.
[[nodiscard]] std::string quoted_name(const std::string& name);

using Bigint = std::uint64_t;
using Bytea = std::string_view;

/// Rows as parameters, one array for each column, in PostgreSQL's binary format
/// (src/backend/utils/adt/arrayfuncs.c, array_recv).
template <class... Types>
class PostgresColumns {
 public:
  using Arrays = std::array<std::string, sizeof...(Types)>;

  /// Reserves memory for so many rows, and for so many bytes of each column's values.
  explicit PostgresColumns(std::size_t rows, std::array<std::size_t, sizeof...(Types)> bytes = {}) {
    for (std::size_t i = 0; i < arrays_.size(); ++i) {
      arrays_[i].reserve(20 + 12 * rows + bytes[i]);
      for (const std::uint64_t field : {1U, 0U, types[i], 0U, 1U}) {
        put_big_endian(arrays_[i], field, 4);  // dimensions, nulls, type, size, first index
      }
    }
  }
  void add(Types... values) {
    auto array = arrays_.begin();
    (put_element(*array++, values), ...);
    ++rows_;
  }
  [[nodiscard]] Arrays take() {
    for (std::string& array : arrays_) {
      array.replace(12, 4, to_bigint(rows_), 4);
    }
    return std::move(arrays_);
  }

 private:
  static constexpr std::array types{(std::is_same_v<Types, Bigint> ? 20U : 17U)...};

  Arrays arrays_;
  std::uint64_t rows_ = 0;
};

/// Parameters in a row.
template <std::size_t first_size, std::size_t last_size>
auto joined(std::array<std::string, first_size> first, std::array<std::string, last_size> last) {
  std::array<std::string, first_size + last_size> all;
  std::ranges::move(last, std::ranges::move(first, all.begin()).out);
  return all;
}

/// The rows of an answer, in binary format.
class PostgresRows {
 public:
  explicit PostgresRows(PGresult* result) : result_(result, PQclear) {}
  [[nodiscard]] int size() const { return PQntuples(result_.get()); }
  [[nodiscard]] std::string text(int row, int column) const {
    return {PQgetvalue(result_.get(), row, column),
            static_cast<std::size_t>(PQgetlength(result_.get(), row, column))};
  }
  [[nodiscard]] base::Bytes bytes(int row, int column) const {
    const std::string value = text(row, column);
    const base::ByteView view = base::as_bytes(value);
    return {view.begin(), view.end()};
  }
  [[nodiscard]] std::uint64_t number(int row, int column) const {
    std::uint64_t value = 0;
    for (const char c : text(row, column)) {
      value = (value << 8U) | static_cast<unsigned char>(c);
    }
    return value;
  }
  /// NULL stands for WallTime::max().
  [[nodiscard]] base::WallTime time(int row, int column) const {
    return PQgetisnull(result_.get(), row, column) != 0 ? base::WallTime::max()
                                                        : time_of_column(number(row, column));
  }

 private:
  std::unique_ptr<PGresult, void (*)(PGresult*)> result_;
};

/// What a server tells a new connection.
struct PostgresServerFacts {
  ServerRun run{};
  bool takes_writes = false;
};

/// A connection that is made at the first request, and anew after an error or when its process has
/// chosen another server.
///
/// It needs no session, so a pooler may give each transaction to another server process. Each
/// of them then sets its own schema, isolation, durability and plans. A request fails if the server
/// is silent for too long; the server may still carry it out later. A commit that a synchronous
/// standby has not confirmed fails too. Not thread-safe, but for abandon().
class PostgresConnection {
 public:
  /// `on_connect` prepares the database with run().
  PostgresConnection(PostgresPlace place, std::function<void()> on_connect,
                     std::shared_ptr<SpareConnection> spare = nullptr);

  /// For ServerSearch: takes over a session that libpq has just opened. Throws PostgresError.
  PostgresServerFacts adopt(std::shared_ptr<PGconn> session);
  /// Throws PostgresError.
  void connect_if_needed();

  /// Connects anew, and gives that connection away. Throws PostgresError.
  void connect_for(SpareConnection& heir) {
    connect();
    heir.put(std::exchange(connection_, nullptr));
  }

  /// Returns what `work` returns, or `unavailable` if it throws a PostgresError.
  template <class Work>
  std::invoke_result_t<Work> guarded(Work work) {
    epoch_min_ = place_.choice->epoch_min();
    try {
      return work();
    } catch (const PostgresError& error) {
      close();
      return base::Error{base::Errc::unavailable, std::string{"PostgreSQL: "} + error.what()};
    }
  }
  /// Carries out one statement, in a transaction of its own unless begin() was called. One that
  /// locks rows must return little: the server sends rows before it commits. Throws PostgresError.
  template <std::size_t size = 0>
  PostgresRows run(const char* sql, const std::array<std::string, size>& parameters = {}) {
    if (!sent_.empty()) {
      throw PostgresError{"an earlier request has no answer yet"};
    }
    return take(send(sql, parameters));
  }
  /// The first half of run(), whose `sql` must outlive the second. Unless is_direct(), call take()
  /// before the next one.
  template <std::size_t size = 0>
  std::uint64_t send(const char* sql, const std::array<std::string, size>& parameters = {}) {
    std::array<const char*, size + 1> values{};
    std::array<int, size + 1> lengths{};
    for (std::size_t i = 0; i < size; ++i) {
      values[i] = parameters[i].data();
      lengths[i] = static_cast<int>(parameters[i].size());
    }
    return send(sql, static_cast<int>(size), values.data(), lengths.data());
  }
  /// The second half, in the same order, with what send() has returned.
  PostgresRows take(std::uint64_t number);
  /// Whether no pooler lies before the server. A pooler may give the server to another client after
  /// one transaction, although a part of the next is on its way. Known once connected.
  [[nodiscard]] bool is_direct() const { return is_direct_; }
  /// If is_direct(), the server prepares this statement once for each connection. Its plan must be
  /// good for tables of any size.
  void keep_plan(const char* sql) { kept_plans_.emplace(sql); }
  /// Carries out statements without parameters, and returns the rows of the last one as text.
  PostgresRows run_script(const std::string& sql);
  /// Begins a statement that no transaction may hold, without the schema and the other settings. It
  /// may take any time. Call nothing else until has_ended_alone(), which throws if it has failed.
  void send_alone(const std::string& sql);
  [[nodiscard]] bool has_ended_alone();
  /// As run_script() outside of begin(), but the connection outlives a refusal by the server.
  [[nodiscard]] base::Result<PostgresRows> try_script(const std::string& sql);
  /// Begins a transaction of several requests, each of which may take ten minutes. The server ends
  /// it if this process sends nothing for a minute.
  void begin(const std::string& mode = "ISOLATION LEVEL READ COMMITTED");
  void commit() { run_script("COMMIT"); }
  void close();
  /// Lets the present request and all later ones fail soon.
  void abandon() { is_abandoned_ = true; }

  /// Its `choice` is never null.
  [[nodiscard]] const PostgresPlace& place() const { return place_; }
  /// These three are known once connected. The number is that of ServerChoice::Chosen.
  [[nodiscard]] std::uint64_t server_number() const { return server_number_; }
  [[nodiscard]] const ServerRun& server_run() const { return session_.server.run; }
  [[nodiscard]] bool takes_writes() const { return session_.server.takes_writes; }
  /// That of the place, unless PostgreSQL does not allow its name. Known once connected.
  [[nodiscard]] const std::string& schema() const { return schema_; }

 private:
  using Seconds = std::chrono::seconds;

  struct Sent {
    std::uint64_t number = 0;
    const char* sql = nullptr;
    Seconds silence_max{};
    bool sets_session = false;
  };
  struct Session {
    PostgresServerFacts server{};
    std::uint64_t process = 0;
    std::string seen_at{};  ///< by the server's clock
  };

  std::uint64_t send(const char* sql, int size, const char* const* values, const int* lengths);
  /// Sends the statement's preparation if this connection lacks it.
  [[nodiscard]] const std::string& prepared_name(const std::string& statement);
  [[nodiscard]] PostgresRows read_server(std::uint64_t announced);
  void skip_failed_script();
  void connect();
  void end_given_up_session();
  void expect_same_server();
  void await_settled_history();
  /// Both are SQL, with a comma between them.
  void add_setting(const std::string& name_and_value);
  void use_schema(std::string schema);
  void choose_schema();
  [[nodiscard]] bool is_in_transaction() const;
  /// Reads all results of a request, and returns the last one.
  PostgresRows receive(std::string_view sql, Seconds silence_max);
  [[nodiscard]] bool await_result(Seconds silence_max);
  /// Throws libpq's error if a call has returned 0.
  void require(int status) const;

  const PostgresPlace place_;
  const std::function<void()> on_connect_;
  const std::shared_ptr<SpareConnection> spare_;
  std::shared_ptr<PGconn> connection_;
  Session session_;
  Session given_up_;  ///< the last one that was closed in the middle of a request
  std::uint64_t server_number_ = 0;
  std::uint64_t epoch_min_ = 0;  ///< of the choice, when the present work began
  std::string run_of_server_;    ///< SQL for ServerRun::started
  std::string schema_;
  std::string settings_;  ///< the statement that begins each transaction
  std::string session_settings_;  ///< sets most of that for all later transactions
  std::string checks_;            ///< the rest, which then begins each one
  std::string slow_sql_;  ///< has timed out, and gets more time when it is repeated
  int slow_factor_ = 1;
  std::set<std::string, std::less<>> kept_plans_;
  std::map<std::string, std::string> prepared_names_;  ///< by statement
  std::deque<Sent> sent_;  ///< without an answer
  std::uint64_t sends_ = 0;
  bool is_direct_ = false;
  bool has_session_ = false;  ///< session_settings_ are committed
  bool is_prepared_ = false;     ///< on_connect_ has succeeded
  bool is_unconfirmed_ = false;  ///< the server has stopped waiting for its standby
  bool was_blocked_ = false;     ///< a request has waited for a lock in vain
  std::atomic<bool> is_abandoned_{false};
};

}  // namespace troupe::store
