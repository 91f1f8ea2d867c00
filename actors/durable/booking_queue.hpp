#pragma once

#include <cstddef>
#include <functional>
#include <list>
#include <memory>

#include "actors/durable/work_table.hpp"
#include "base/transit_budget.hpp"

namespace troupe::actors {

/// Books bytes of the node's budget for one actor, before the actor reads or fetches them. The
/// actor gets only a part of the budget, so a receiver that hangs does not stop other senders.
///
/// Belongs to the actor's turn.
class BookingQueue {
 public:
  /// More would not make a transfer faster.
  static constexpr std::size_t bytes_max = std::size_t{32} << 20U;

  /// The bytes stay booked while a copy of it lives. Any thread may destroy it.
  using Booked = std::shared_ptr<void>;
  struct Request {
    std::size_t bytes = 0;
    int priority = 0;
    /// Asked before the bytes are booked, and after that. Empty: yes.
    std::function<bool()> is_wanted{};
    /// Must not run user code.
    std::function<void(Booked)> then{};
  };

  /// `on_fewer_bytes` follows each time that bytes() has fallen. It must not run user code.
  BookingQueue(const WorkContext& context, base::TransitBudget::Use use,
               std::function<void()> on_fewer_bytes = {});

  /// Requests begin in their order, and several at a time.
  void push(Request request);

  /// Those that wait, and those that are booked.
  [[nodiscard]] std::size_t bytes() const { return waiting_bytes_ + begun_bytes_; }
  [[nodiscard]] bool is_idle() const { return waiting_.empty() && begun_ == 0; }

 private:
  void go_on();
  void begin(Request request);

  const WorkContext& context_;
  const base::TransitBudget::Use use_;
  const std::function<void()> on_fewer_bytes_;
  /// A booking may end after this object. Made for the first one.
  std::shared_ptr<void> lifetime_;
  std::list<Request> waiting_;
  std::size_t waiting_bytes_ = 0;
  std::size_t begun_ = 0;  ///< they wait in the budget, or are booked
  std::size_t begun_bytes_ = 0;
};

}  // namespace troupe::actors
