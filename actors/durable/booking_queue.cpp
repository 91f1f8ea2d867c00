#include "actors/durable/booking_queue.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

BookingQueue::BookingQueue(const WorkContext& context, base::TransitBudget::Use use,
                           std::function<void()> on_fewer_bytes)
    : context_(context), use_(use), on_fewer_bytes_(std::move(on_fewer_bytes)) {}

void BookingQueue::push(Request request) {
  waiting_bytes_ += request.bytes;
  waiting_.push_back(std::move(request));
  go_on();
}

void BookingQueue::go_on() {
  const std::size_t share = std::min(bytes_max, context_.owner.budget().capacity(use_) / 4);
  while (!waiting_.empty() && begun_bytes_ <= share) {
    Request next = std::move(waiting_.front());
    waiting_.pop_front();
    waiting_bytes_ -= next.bytes;
    // The first begins even if it is unwanted, so that its end runs this loop for the others.
    if (begun_ == 0 || !next.is_wanted || next.is_wanted()) {
      begin(std::move(next));
    }
  }
}

void BookingQueue::begin(Request request) {
  const std::size_t bytes = request.bytes;
  const int priority = request.priority;
  const TurnPort port = context_.owner.port();
  if (!lifetime_) {
    lifetime_ = std::make_shared<int>();
  }
  const std::weak_ptr<void> lifetime = lifetime_;
  ++begun_;
  begun_bytes_ += bytes;
  const auto end = [this, lifetime, bytes] {
    if (!lifetime.expired()) {
      --begun_;
      begun_bytes_ -= bytes;
      go_on();
      if (on_fewer_bytes_) {
        on_fewer_bytes_();
      }
    }
  };
  const auto take = [port, lifetime, end, request = std::move(request)](
                        const std::shared_ptr<base::TransitBudget::Booking>& booking) {
    const Booked booked{booking.get(), [port, lifetime, end, held = booking](void*) mutable {
                          held.reset();
                          if (!lifetime.expired()) {
                            port.post(InTurn::always, end);
                          }
                        }};
    if (!lifetime.expired()) {
      port.post(InTurn::always, [request, booked] {
        if (!request.is_wanted || request.is_wanted()) {
          request.then(booked);
        }
      });
    }
  };
  context_.owner.budget().book(use_, bytes, priority, take);
}

}  // namespace troupe::actors
