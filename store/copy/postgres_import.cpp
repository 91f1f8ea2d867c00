#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/name_hash.hpp"
#include "store/copy/store_copy.hpp"
#include "store/postgres/postgres_schema.hpp"

namespace troupe::store {

using base::Result;

namespace {

// Both return the rows that were new, in their order.
constexpr const char* insert_states =
    "INSERT INTO troupe_state(name, epoch, version, fields, slot, due, checksum)"
    " SELECT n, e, v, f, s, nullif(d, 9223372036854775807), c FROM unnest($1::bytea[],"
    " $2::bigint[], $3::bigint[], $4::bytea[], $5::bigint[], $6::bigint[], $7::bigint[])"
    " AS a(n, e, v, f, s, d, c) ON CONFLICT DO NOTHING RETURNING name";
constexpr const char* insert_entries =
    "INSERT INTO troupe_entry(name, key, value, checksum)"
    " SELECT * FROM unnest($1::bytea[], $2::bytea[], $3::bytea[], $4::bigint[])"
    " ON CONFLICT DO NOTHING RETURNING name, key";

/// Rows that go into one table together.
template <class... Types>
struct NewRows {
  struct Given {
    std::string name;
    std::optional<std::string> key;  ///< of an entry
    std::uint64_t line = 0;
  };

  PostgresColumns<Types...> columns{0};
  std::vector<Given> given{};
};

class PostgresBuilder final : public StoreBuilder {
 public:
  explicit PostgresBuilder(PostgresPlace place) : connection_(std::move(place), [] {}) {}

  Result<void> begin();
  Result<void> add_state(CopiedState copied, std::uint64_t line) override {
    const base::StateStore::State& state = copied.state;
    name_ = copied.name;
    states_.columns.add(name_, copied.epoch, state.version, base::as_text(state.fields),
                        base::slot_of_name(name_), to_column(state.due),
                        state_checksum(name_, state));
    states_.given.push_back({name_, std::nullopt, line});
    return write_if_full(state.fields.size());
  }
  Result<void> add_entry(std::string key, base::Bytes value, std::uint64_t line) override {
    entries_.columns.add(name_, key, base::as_text(value), entry_checksum(name_, key, value));
    entries_.given.push_back({name_, key, line});
    return write_if_full(key.size() + value.size());
  }
  Result<void> finish(base::ByteView names) override;

 private:
  static constexpr std::size_t rows_max = 2'000;

  Result<void> write_if_full(std::size_t added_bytes) {
    bytes_ += added_bytes;
    const bool has_room = states_.given.size() + entries_.given.size() < rows_max &&
                          bytes_ < base::StateStore::page_bytes_max;
    return has_room ? Result<void>{} : connection_.guarded([this] { return write(); });
  }
  Result<void> write() {
    bytes_ = 0;
    const Result<void> written = insert(insert_states, std::exchange(states_, {}));
    return written ? insert(insert_entries, std::exchange(entries_, {})) : written;
  }
  template <class Rows>
  Result<void> insert(const char* sql, Rows rows) {
    const PostgresRows added = connection_.run(sql, rows.columns.take());
    int row = 0;
    for (const auto& [name, key, line] : rows.given) {
      if (row == added.size() || added.text(row, 0) != name ||
          (key && added.text(row, 1) != *key)) {
        return given_twice(name, line, key.has_value());
      }
      ++row;
    }
    return {};
  }

  PostgresConnection connection_;
  std::string name_;  ///< of the last state
  NewRows<Bytea, Bigint, Bigint, Bytea, Bigint, Bigint, Bigint> states_;
  NewRows<Bytea, Bytea, Bytea, Bigint> entries_;
  std::size_t bytes_ = 0;
};

Result<void> PostgresBuilder::begin() {
  return connection_.guarded([&]() -> Result<void> {
    if (!begin_new_store(connection_)) {
      return base::Error{base::Errc::refused,
                         "the schema '" + connection_.schema() + "' has a store already"};
    }
    connection_.run_script("SET LOCAL idle_in_transaction_session_timeout='10min'");
    return {};
  });
}

Result<void> PostgresBuilder::finish(base::ByteView names) {
  return connection_.guarded([&]() -> Result<void> {
    TROUPE_RETURN_IF_ERROR(write());
    connection_.run("INSERT INTO troupe_log VALUES('names', 0)");
    connection_.run("INSERT INTO troupe_log_state VALUES('names', 0, $1::bytea)",
                    std::array{std::string{base::as_text(names)}});
    connection_.commit();
    return {};
  });
}

}  // namespace

Result<std::unique_ptr<StoreBuilder>> import_into_postgres(PostgresPlace place) {
  auto builder = std::make_unique<PostgresBuilder>(std::move(place));
  TROUPE_RETURN_IF_ERROR(builder->begin());
  return std::unique_ptr<StoreBuilder>{std::move(builder)};
}

}  // namespace troupe::store
