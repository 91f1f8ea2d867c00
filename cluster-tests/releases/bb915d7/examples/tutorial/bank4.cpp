// Chapter 4: transfers, and a printer that asks accounts.
#include <troupe/troupe.hpp>

struct Deposit {
  std::int64_t cents = 0;
  TROUPE_MESSAGE(Deposit, cents)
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

class Account : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Deposit, GetBalance, Transfer, Close>;

  std::int64_t on(const GetBalance&) const { return cents_; }
  std::int64_t on(const Transfer& m) {
    if (m.cents <= 0 || m.cents > cents_) {
      throw troupe::Refusal{"the amount is not covered"};
    }
    cents_ -= m.cents;
    deliver(find<Account>("account", m.to), Deposit{m.cents});
    return cents_;
  }
  void on(const Close&) { is_closed_ = true; }
  void on(const Deposit& m) {
    if (is_closed_) {
      throw troupe::Refusal{"the account is closed"};
    }
    cents_ += m.cents;
  }
  void on(const troupe::Undelivered& m) { cents_ += m.message<Deposit>()->cents; }

 private:
  std::int64_t cents_ = 0;
  bool is_closed_ = false;
  TROUPE_STATE(cents_, is_closed_)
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

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Account>("account/*");
  node.host<Printer>("printer");
  return node.run();
}
