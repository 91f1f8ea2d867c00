#include "store/postgres/postgres_finder.hpp"

#include <utility>

#include "base/thread_name.hpp"
#include "store/postgres/postgres_schema.hpp"

namespace troupe::store {

PostgresFinder::PostgresFinder(PostgresPlace place, std::shared_ptr<SpareConnection> heir,
                               Found found)
    : heir_(std::move(heir)),
      found_(std::move(found)),
      connection_(std::make_unique<PostgresConnection>(
          std::move(place), [this] { identity_ = prepare_schema(*connection_); })),
      thread_([this](const std::stop_token& stop) { run(stop); }) {}

PostgresFinder::~PostgresFinder() {
  thread_.request_stop();
  connection_->abandon();
}

void PostgresFinder::run(const std::stop_token& stop) {
  base::name_this_thread("store-finder");
  for (;;) {
    const auto identity = connection_->guarded([this]() -> base::Result<PostgresIdentity> {
      try {
        connection_->connect_for(*heir_);
      } catch (const PostgresError& error) {
        if (error.code != other_store_code) {
          throw;
        }
        return base::Error{base::Errc::refused, error.what()};
      }
      return identity_;
    });
    connection_->close();
    found_(identity);
    const base::MutexLock lock{mutex_};
    if (identity || changed_.wait_for(mutex_, stop, std::chrono::seconds{1},
                                      [&stop] { return stop.stop_requested(); })) {
      return;
    }
  }
}

}  // namespace troupe::store
