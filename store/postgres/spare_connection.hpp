#pragma once

#include <memory>
#include <utility>

#include "base/mutex.hpp"

struct pg_conn;  // NOLINT(readability-identifier-naming): libpq's PGconn

namespace troupe::store {

/// Passes one open connection from the PostgresFinder to the log of a starting node. A new server
/// process would have to read the catalog again. Thread-safe.
class SpareConnection {
 public:
  /// Closes it if its heir has connected by itself, so that no node keeps an unused connection.
  void put(std::shared_ptr<pg_conn> connection) {
    const base::MutexLock lock{mutex_};
    connection_ = is_too_late_ ? nullptr : std::move(connection);
  }
  /// Null if there is none.
  [[nodiscard]] std::shared_ptr<pg_conn> take() {
    const base::MutexLock lock{mutex_};
    is_too_late_ = true;
    return std::exchange(connection_, nullptr);
  }

 private:
  base::Mutex mutex_;
  std::shared_ptr<pg_conn> connection_ TROUPE_GUARDED_BY(mutex_);
  bool is_too_late_ TROUPE_GUARDED_BY(mutex_) = false;
};

}  // namespace troupe::store
