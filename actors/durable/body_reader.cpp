#include "actors/durable/body_reader.hpp"

#include <utility>
#include <vector>

#include "actors/durable/deferred_values.hpp"

namespace troupe::actors {

void BodyReader::read(Read read) {
  waiting_.push_back(std::move(read));
  read_next();
}

std::function<void()> BodyReader::note_travelling(std::size_t bytes) {
  travelling_bytes_ += bytes;
  return [this, bytes, port = context_.owner.port()] {
    port.post(InTurn::always, [this, bytes] {
      travelling_bytes_ -= bytes;
      read_next();
    });
  };
}

void BodyReader::read_next() {
  if (is_reading_ || travelling_bytes_ >= travelling_bytes_max) {
    return;
  }
  while (!waiting_.empty() && !waiting_.front().is_wanted()) {
    waiting_.pop_front();
  }
  if (waiting_.empty()) {
    return;
  }
  is_reading_ = true;
  DeferredValues::read(reader_, context_.owner.port(), {key_of(waiting_.front().place)},
                       [this](std::vector<DeferredValues::Value> found) {
                         const Read done = std::move(waiting_.front());
                         waiting_.pop_front();
                         is_reading_ = false;
                         read_next();  // first, because a handler may throw
                         if (done.is_wanted()) {
                           done.take(found.empty() ? base::Bytes{} : std::move(found[0].bytes));
                         }
                       });
}

}  // namespace troupe::actors
