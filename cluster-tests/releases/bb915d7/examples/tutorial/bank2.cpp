// Chapter 2 and the README: the balance outlives its node.
#include <iostream>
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

class Account : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Deposit, GetBalance>;

  void on(const Deposit& m) { cents_ += m.cents; }
  std::int64_t on(const GetBalance&) const { return cents_; }

 private:
  std::int64_t cents_ = 0;
  TROUPE_STATE(cents_)  // stored before any reply leaves
};

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Account>("account/*");  // the first message to a name starts its actor
  const auto ada = node.find<Account>("account", "ada");
  if (const auto cents = ada.ask(GetBalance{}).get(); cents.ok()) {
    std::cout << "ada has " << cents.value() << " cents\n" << std::flush;
  }
  return node.run();
}
