#include "store/copy/postgres_import.hpp"

#include <utility>
#include <vector>

#include "base/name_hash.hpp"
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

class PostgresBuilder final : public StoreBuilder {
 public:
  explicit PostgresBuilder(PostgresPlace place) : connection_(std::move(place), [] {}) {}

  Result<void> begin();
  Result<void> add_state(CopiedState state, std::uint64_t line) override {
    name_ = state.name;
    bytes_ += state.state.fields.size();
    states_.emplace_back(std::move(state), line);
    return write_if_full();
  }
  Result<void> add_entry(std::string key, base::Bytes value, std::uint64_t line) override {
    bytes_ += key.size() + value.size();
    entries_.push_back({name_, std::move(key), std::move(value), line});
    return write_if_full();
  }
  Result<void> finish(base::ByteView names) override;

 private:
  struct Entry {
    std::string name;
    std::string key;
    base::Bytes value;
    std::uint64_t line = 0;
  };
  static constexpr std::size_t rows_max = 2'000;

  Result<void> write_if_full() {
    const bool has_room =
        states_.size() + entries_.size() < rows_max && bytes_ < base::StateStore::page_bytes_max;
    return has_room ? Result<void>{} : connection_.guarded([this] { return write(); });
  }
  Result<void> write();
  Result<void> write_states();
  Result<void> write_entries();

  PostgresConnection connection_;
  std::string name_;                                           ///< of the last state
  std::vector<std::pair<CopiedState, std::uint64_t>> states_;  ///< with their lines
  std::vector<Entry> entries_;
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

Result<void> PostgresBuilder::write() {
  Result<void> written = write_states();
  if (written) {
    written = write_entries();
  }
  states_.clear();
  entries_.clear();
  bytes_ = 0;
  return written;
}

Result<void> PostgresBuilder::write_states() {
  PostgresColumns<Bytea, Bigint, Bigint, Bytea, Bigint, Bigint, Bigint> columns{states_.size()};
  for (const auto& [each, line] : states_) {
    columns.add(each.name, each.epoch, each.state.version, base::as_text(each.state.fields),
                base::slot_of_name(each.name), to_column(each.state.due),
                state_checksum(each.name, each.state));
  }
  const PostgresRows added = connection_.run(insert_states, columns.take());
  int row = 0;
  for (const auto& [each, line] : states_) {
    if (row == added.size() || added.text(row, 0) != each.name) {
      return given_twice(each.name, line, false);
    }
    ++row;
  }
  return {};
}

Result<void> PostgresBuilder::write_entries() {
  PostgresColumns<Bytea, Bytea, Bytea, Bigint> columns{entries_.size()};
  for (const Entry& each : entries_) {
    columns.add(each.name, each.key, base::as_text(each.value),
                entry_checksum(each.name, each.key, each.value));
  }
  const PostgresRows added = connection_.run(insert_entries, columns.take());
  int row = 0;
  for (const Entry& each : entries_) {
    if (row == added.size() || added.text(row, 0) != each.name || added.text(row, 1) != each.key) {
      return given_twice(each.name, each.line, true);
    }
    ++row;
  }
  return {};
}

Result<void> PostgresBuilder::finish(base::ByteView names) {
  return connection_.guarded([&]() -> Result<void> {
    if (auto written = write(); !written) {
      return written;
    }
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
  if (auto begun = builder->begin(); !begun) {
    return begun.error();
  }
  return std::unique_ptr<StoreBuilder>{std::move(builder)};
}

}  // namespace troupe::store
