// The finished bank: chapter 5 runs it, and chapter 6 tests it.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <troupe/troupe.hpp>

struct Deposit {
  std::int64_t cents = 0;
  std::string transfer{};  // its id, if a transfer sends it
  TROUPE_MESSAGE(Deposit, cents, transfer)
};
struct GetBalance {
  using Reply = std::int64_t;
  static constexpr bool idempotent = true;  // safe to repeat if a node dies
  TROUPE_MESSAGE(GetBalance)
};
struct Transfer {
  using Reply = std::int64_t;
  std::string id;
  std::string to;
  std::int64_t cents = 0;
  static constexpr auto once = &Transfer::id;
  TROUPE_MESSAGE(Transfer, id, to, cents)
};
struct Close {
  TROUPE_MESSAGE(Close)
};
struct Schedule {
  troupe::Duration delay{};
  Transfer transfer;
  TROUPE_MESSAGE(Schedule, delay, transfer)
};
struct Ordered {
  std::string from;
  std::int64_t cents = 0;
  TROUPE_MESSAGE(Ordered, from, cents)
};

class Account : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Deposit, GetBalance, Transfer, Close, Schedule>;

  std::int64_t on(const GetBalance&) const { return cents_; }
  void on(const Transfer& m, const troupe::StoredReplyTo<std::int64_t>& asker) {
    if (m.cents <= 0 || m.cents > cents_) {
      throw troupe::Refusal{"the amount is not covered"};
    }
    cents_ -= m.cents;
    askers_[m.id] = asker;
    deliver(find<Account>("account", m.to), Deposit{m.cents, m.id});
    (void)publish("transfers", Ordered{key(), m.cents});
  }
  void on(const troupe::Replied<Deposit>& r) {
    askers_[r.message.transfer].send(cents_);
    askers_.erase(r.message.transfer);
  }
  void on(const troupe::Undelivered& u) {
    const Deposit deposit = u.message<Deposit>().value();
    cents_ += deposit.cents;
    askers_[deposit.transfer].refuse(u.why);
    askers_.erase(deposit.transfer);
  }
  void on(const Schedule& m) {
    if (m.transfer.id.empty()) {
      throw troupe::Refusal{"the transfer has no id"};
    }
    remind(m.delay, m.transfer, m.transfer.id);
  }
  void on(const Close&) { is_closed_ = true; }
  void on(const Deposit& m) {
    if (is_closed_) {
      throw troupe::Refusal{"the account is closed"};
    }
    cents_ += m.cents;
  }

 private:
  std::int64_t cents_ = 0;
  bool is_closed_ = false;
  std::map<std::string, troupe::StoredReplyTo<std::int64_t>> askers_;
  TROUPE_STATE(cents_, is_closed_, askers_)
};

struct Print {
  using Reply = std::string;
  static constexpr bool idempotent = true;
  std::string owner;
  TROUPE_MESSAGE(Print, owner)
};

class Printer : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Print>;

  troupe::Task<std::string> on(Print m) {
    const auto cents = co_await find<Account>("account", m.owner).ask<GetBalance>();
    co_return m.owner + " has " + std::to_string(cents.value()) + " cents";
  }
};

struct Report {
  TROUPE_MESSAGE(Report)
};
struct GetTurnover {
  using Reply = std::int64_t;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(GetTurnover)
};

class Monitor : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<GetTurnover>;
  using Internal = troupe::Protocol<Ordered, troupe::Missed, Report>;

  void on_start() override {
    subscribe<Ordered>("transfers");
    every(std::chrono::minutes{1}, Report{});
  }
  void on(const Ordered& m) { cents_ += m.cents; }
  void on(const troupe::Missed&) { troupe::log_warning("the turnover may lack some transfers"); }
  void on(const Report&) const { troupe::log_info("turnover: " + std::to_string(cents_)); }
  std::int64_t on(const GetTurnover&) const { return cents_; }

 private:
  std::int64_t cents_ = 0;
  TROUPE_STATE(cents_)
};
