#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <troupe/actor.hpp>
#include <vector>

struct AddTax {
  using Reply = std::int64_t;
  static constexpr bool idempotent = true;  // if a worker dies, another one takes the request
  std::int64_t cents = 0;
  TROUPE_MESSAGE(AddTax, cents)
};

/// A worker of the pool "pricers". It has no state, so any worker on any node can answer.
class Pricer : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<AddTax>;

  std::int64_t on(const AddTax& m) const { return m.cents + m.cents / 5; }
};

struct Add {
  using Reply = std::int64_t;     // the number of items
  std::optional<std::string> id;  // without one, each request adds an item
  std::string item;
  std::int64_t cents = 0;
  static constexpr auto once = &Add::id;  // the same id again: the same reply, no second item
  TROUPE_MESSAGE(Add, id, item, cents)
};

struct GetTotal {
  using Reply = std::int64_t;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(GetTotal)
};

/// One actor for each customer, such as "cart/ada". The first message starts it.
class Cart : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Add, GetTotal>;

  std::int64_t on(const Add& m) {
    if (m.cents < 1 || m.cents > 1'000'000) {
      throw troupe::Refusal{"an item costs 1 to 1,000,000 cents"};
    }
    items_.push_back(m.item);
    cents_ += m.cents;
    return std::ssize(items_);
  }

  troupe::Task<troupe::AskResult<std::int64_t>> on(GetTotal) {
    co_return co_await find<Pricer>("pricers").ask<AddTax>(cents_);
  }

 private:
  std::vector<std::string> items_;
  std::int64_t cents_ = 0;
  TROUPE_STATE(items_, cents_)  // stored before a reply leaves, so they outlive the node
};
