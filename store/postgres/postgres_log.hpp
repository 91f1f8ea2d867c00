#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "store/log.hpp"
#include "store/postgres/postgres_place.hpp"
#include "store/postgres/spare_connection.hpp"

namespace troupe::store {

struct PostgresLogOptions {
  /// The log also reports the lost commits of a table of states with the same `choice`.
  PostgresPlace place;
  std::string name = "names";  ///< a schema may have several logs
  /// After so many entries, the state replaces them. A smaller value saves disk; a larger one
  /// writes the state less often.
  std::uint64_t entries_max = 10'000;
  std::shared_ptr<SpareConnection> spare{};
};

/// A log in a PostgreSQL database that all machines share. Connects at the first request, and anew
/// after an error. A process that is frozen stops nobody, because each request is one statement.
///
/// If the database has lost entries, the log tells its state machine, and goes on from what is
/// left. If all are gone, it begins again with the state that a process has. The state machine
/// must outlive the log.
[[nodiscard]] std::unique_ptr<Log> make_postgres_log(PostgresLogOptions options,
                                                     StateMachine& machine);

}  // namespace troupe::store
