#pragma once

#include <condition_variable>
#include <functional>
#include <memory>
#include <thread>

#include "base/mutex.hpp"
#include "store/postgres/postgres_place.hpp"
#include "store/postgres/spare_connection.hpp"

namespace troupe::store {

class PostgresConnection;

/// Learns which store a place leads to, and founds or upgrades it if necessary. Its thread tries
/// until it succeeds, and calls `found` after each attempt. `refused`: the place asks for another
/// identity. After a success, `heir` has its connection.
class PostgresFinder {
 public:
  using Found = std::function<void(const base::Result<PostgresIdentity>&)>;

  PostgresFinder(PostgresPlace place, std::shared_ptr<SpareConnection> heir, Found found);
  ~PostgresFinder();
  PostgresFinder(const PostgresFinder&) = delete;
  PostgresFinder& operator=(const PostgresFinder&) = delete;

 private:
  void run(const std::stop_token& stop);

  const std::shared_ptr<SpareConnection> heir_;
  const Found found_;
  PostgresIdentity identity_;
  const std::unique_ptr<PostgresConnection> connection_;
  base::Mutex mutex_;
  std::condition_variable_any changed_;
  std::jthread thread_;
};

}  // namespace troupe::store
