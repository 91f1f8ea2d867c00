// Chapter 4: transfers, and a printer that asks accounts.
#include <map>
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

class Account : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Deposit, GetBalance, Transfer, Close>;

  std::int64_t on(const GetBalance&) const { return cents_; }
  void on(const Transfer& m, const troupe::StoredReplyTo<std::int64_t>& asker) {
    if (m.cents <= 0 || m.cents > cents_) {
      throw troupe::Refusal{"the amount is not covered"};
    }
    cents_ -= m.cents;
    askers_[m.id] = asker;
    deliver(find<Account>("account", m.to), Deposit{m.cents, m.id});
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

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Account>("account/*");
  node.host<Printer>("printer");
  return node.run();
}
