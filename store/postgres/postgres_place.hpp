#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/errors.hpp"

namespace troupe::store {

class ServerChoice;

struct PostgresPlace {
  enum class Use : std::uint8_t {
    writing,
    states,   ///< the same, but it waits while the choice is in doubt
    reading,  ///< a standby will do
  };

  std::string url;  ///< what libpq takes, such as "postgresql://user@host/database"
  /// The schema for the tables, which is made if necessary. Each cluster needs its own. Empty: the
  /// one that the server chooses.
  std::string schema{};
  /// Not 0: each request fails unless it reaches the store with this identity, and none is founded.
  std::uint64_t identity = 0;
  /// Shared by all connections of a node. Null: the connection chooses its server alone.
  std::shared_ptr<ServerChoice> choice{};
  Use use = Use::writing;
};

struct PostgresIdentity {
  std::uint64_t number = 0;   ///< random
  std::uint64_t founded = 0;  ///< microseconds since 1970
  bool is_new = false;        ///< this call has founded the store
};

/// What a person may read of a place: HOST:PORT/DATABASE, without user and password. Fails with
/// invalid_argument if libpq does not take the URL.
[[nodiscard]] base::Result<std::string> name_of(const PostgresPlace& place);

[[nodiscard]] bool is_database_url(const std::string& text);
/// Succeeds for a folder and for a good URL of PostgreSQL, but for no other address. A folder whose
/// name looks like an address must exist. The error does not repeat the text, which may have a
/// password.
[[nodiscard]] base::Result<void> check_store_text(const std::string& text);

}  // namespace troupe::store
