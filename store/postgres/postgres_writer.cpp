#include "store/postgres/postgres_writer.hpp"

#include <utility>

namespace troupe::store {

void PostgresWriter::begin(std::uint64_t id) {
  const base::MutexLock lock{mutex_};
  position_ = {.id = id};
}

void PostgresWriter::confirm(Position position) {
  const base::MutexLock lock{mutex_};
  if (position_.id == position.id) {
    position_ = position;
  }
}

void PostgresWriter::lose(std::uint64_t id) {
  const base::MutexLock lock{mutex_};
  if (position_.id == id) {
    position_ = {};
    has_loss_ = true;
  }
}

bool PostgresWriter::take_loss() {
  const base::MutexLock lock{mutex_};
  return std::exchange(has_loss_, false);
}

PostgresWriter::Position PostgresWriter::position() const {
  const base::MutexLock lock{mutex_};
  return position_;
}

}  // namespace troupe::store
