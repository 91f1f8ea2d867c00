// The outside service: a payment provider that charges cards.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <stop_token>
#include <string>
#include <troupe/actor.hpp>
#include <utility>

using Cents = std::int64_t;

/// Charges a card once for each key, and blocks meanwhile. Throws Refusal if the card is declined,
/// and anything else if the outcome is unknown. main.cpp uses HTTP, and the tests have a fake.
using Provider = std::function<void(const std::string& key, const std::string& card, Cents cents,
                                    const std::stop_token& stop)>;

struct Charge {
  static constexpr bool idempotent = true;
  std::string top_up;  ///< its id
  std::string card;
  Cents cents = 0;
  TROUPE_MESSAGE(Charge, top_up, card, cents)
};

/// A worker of the pool `cashier`. Troupe repeats each job until the provider says yes or no.
class Cashier : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<>;
  using Internal = troupe::Protocol<Charge>;

  explicit Cashier(Provider provider) : provider_(std::move(provider)) {}

  troupe::Task<troupe::AskResult<void>> on(Charge m, troupe::JobContext job) {
    // After a kill or a timeout the call comes again. The provider knows it by its key.
    const auto call = [provider = provider_, key = job.id(), m](const std::stop_token& stop) {
      provider(key, m.card, m.cents, stop);
    };
    co_return co_await troupe::blocking(call, std::chrono::seconds{5});
  }

 private:
  Provider provider_;
};
