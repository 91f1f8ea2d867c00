#include "actors/durable/body_reader.hpp"

#include <memory>
#include <utility>
#include <vector>

#include "actors/durable/deferred_values.hpp"

namespace troupe::actors {

void BodyReader::read(Read read) {
  const auto wanted = std::make_shared<const Read>(std::move(read));
  const auto read_now = [this, wanted](const BookingQueue::Booked& booked) {
    DeferredValues::read(reader_, context_.owner.port(), {key_of(wanted->place)},
                         [wanted, booked](std::vector<DeferredValues::Value> found) {
                           if (wanted->is_wanted()) {
                             wanted->take(found.empty() ? base::Bytes{} : std::move(found[0].bytes),
                                          booked);
                           }
                         });
  };
  bookings_.push({wanted->bytes, wanted->priority, wanted->is_wanted, read_now});
}

}  // namespace troupe::actors
