// A customer who pays through an outside service, which blocks. payment.cpp calls that service by
// HTTP, and payment.test.cpp fakes it.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <stop_token>
#include <string>
#include <troupe/actor.hpp>
#include <utility>

struct Pay {
  using Reply = std::string;  // the receipt
  std::string id;
  std::int64_t cents = 0;
  static constexpr auto once = &Pay::id;
  TROUPE_MESSAGE(Pay, id, cents)
};
struct GetPaid {
  using Reply = std::int64_t;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(GetPaid)
};

/// Charges once for each key, and returns the receipt. Throws Refusal if the card is declined.
using Charge =
    std::function<std::string(const std::string& key, std::int64_t cents, const std::stop_token&)>;

class Customer : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Pay, GetPaid>;

  explicit Customer(Charge charge) : charge_(std::move(charge)) {}

  troupe::Task<troupe::AskResult<std::string>> on(Pay m) {
    // After a kill or a timeout the call comes again. The service knows it by its key.
    const std::string key = name() + "/" + m.id;
    const auto request = [charge = charge_, key, m](const std::stop_token& stop) {
      return charge(key, m.cents, stop);
    };
    const auto receipt = co_await troupe::blocking(request, std::chrono::seconds{5});
    if (receipt.ok()) {
      paid_ += m.cents;
    }
    co_return receipt;
  }

  [[nodiscard]] std::int64_t on(const GetPaid& /*unused*/) const { return paid_; }

 private:
  Charge charge_;
  std::int64_t paid_ = 0;
  TROUPE_STATE(paid_)
};
