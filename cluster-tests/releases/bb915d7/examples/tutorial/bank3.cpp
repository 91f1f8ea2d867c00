// Chapter 3: a withdrawal that is safe to repeat.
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
struct Withdraw {
  using Reply = std::int64_t;
  std::string id;
  std::int64_t cents = 0;
  static constexpr auto once = &Withdraw::id;
  TROUPE_MESSAGE(Withdraw, id, cents)
};

class Account : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Deposit, GetBalance, Withdraw>;

  void on(const Deposit& m) { cents_ += m.cents; }
  std::int64_t on(const GetBalance&) const { return cents_; }
  std::int64_t on(const Withdraw& m) {
    if (m.cents <= 0 || m.cents > cents_) {
      throw troupe::Refusal{"the amount is not covered"};
    }
    return cents_ -= m.cents;
  }

 private:
  std::int64_t cents_ = 0;
  TROUPE_STATE(cents_)
};

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Account>("account/*");
  return node.run();
}
