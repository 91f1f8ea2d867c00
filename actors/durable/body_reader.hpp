#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "actors/durable/booking_queue.hpp"
#include "actors/durable/entry_reader.hpp"

namespace troupe::actors {

/// Reads the large bodies of an outbox from the store, as many at a time as the node's budget
/// allows. So a sender needs little memory, however many wait.
///
/// Belongs to the actor's turn.
class BodyReader {
 public:
  struct Read {
    std::uint64_t place = 0;  ///< of a stored entry
    std::size_t bytes = 0;    ///< to book
    int priority = 0;
    /// Asked before the read, and after it. If it says no, `take` is not called.
    std::function<bool()> is_wanted{};
    /// Runs like a handler. The body is empty if the store lacks it. Whoever sends the body keeps
    /// `booked` until it has arrived.
    std::function<void(base::Bytes body, const BookingQueue::Booked& booked)> take{};
  };

  explicit BodyReader(const WorkContext& context)
      : context_(context), reader_(context), bookings_(context, base::TransitBudget::Use::bodies) {}

  /// The key of the body among the DeferredValues.
  [[nodiscard]] static std::string key_of(std::uint64_t place) {
    return "to/" + std::to_string(place);
  }

  void read(Read read);
  [[nodiscard]] bool is_idle() const { return bookings_.is_idle(); }

 private:
  const WorkContext& context_;
  EntryReader reader_;
  BookingQueue bookings_;
};

}  // namespace troupe::actors
