#pragma once

#include <array>
#include <cstddef>
#include <string>

#include "base/state_store.hpp"
#include "store/postgres/postgres_connection.hpp"

namespace troupe::store {

/// Goes through states or entries in the order of their keys. It fetches some megabytes at a time,
/// each with a statement of its own, and locks nothing.
///
/// Not thread-safe. Throws PostgresError. The connection must outlive it.
class PostgresCursor {
 public:
  enum class Over { heads, states, entries };
  struct From {
    std::string name{};
    std::string key{};
    /// The cursor ends behind the names that begin with this, and the server reads no further.
    /// `entries` has no such end.
    std::string prefix{};
  };

  PostgresCursor(PostgresConnection& connection, Over over, From from, std::size_t page_rows);

  /// Goes to the first row, or to the next one.
  [[nodiscard]] bool next();

  [[nodiscard]] std::string name() const { return rows_.text(row_, 0); }
  /// Of a head or a state.
  [[nodiscard]] base::StateStore::Row head() const;
  /// Of a state. Fails if it is damaged.
  [[nodiscard]] base::Result<base::StateStore::State> state() const;
  /// The same for State::packed, which state() leaves out.
  [[nodiscard]] base::Result<base::Bytes> packed() const;
  /// These two are of an entry.
  [[nodiscard]] std::string key() const { return rows_.text(row_, 1); }
  [[nodiscard]] base::Result<base::Bytes> value() const;

 private:
  PostgresConnection& connection_;
  const Over over_;
  const std::size_t page_rows_;
  From from_;
  const std::string end_;  ///< the first name or key that is left out; empty: none
  const std::string statement_;
  PostgresRows rows_{nullptr};
  int row_ = 0;
};

/// Of a row that begins with name, version, fields, due, checksum and packed. checked_state()
/// leaves the packed entries out, so their damage does not hide the fields.
[[nodiscard]] base::Result<base::StateStore::State> checked_state(const PostgresRows& rows,
                                                                  int row);
[[nodiscard]] base::Result<base::Bytes> checked_packed(const PostgresRows& rows, int row);
[[nodiscard]] base::Result<base::StateStore::State> checked_state_with_packed(
    const PostgresRows& rows, int row);

/// As StateTable::list_page(). Throws PostgresError.
[[nodiscard]] base::Result<base::StateStore::Page> list_page_of(
    PostgresConnection& connection, const base::StateStore::PageQuery& query);

/// The least text above all that begin with `prefix`. Empty if there is none.
[[nodiscard]] std::string end_of_prefix(std::string prefix);

}  // namespace troupe::store
