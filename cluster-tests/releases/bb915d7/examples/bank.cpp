// Accounts that lose no cent, whichever node dies. Start two nodes, move money, and kill what
// you like:
//
//   bank --name b1 --listen tcp://127.0.0.1:7401 --seeds tcp://127.0.0.1:7401
//   bank --name b2 --listen tcp://127.0.0.1:7402 --seeds tcp://127.0.0.1:7401
//   troupe -s 127.0.0.1:7401 send account/ada Deposit '{"cents": 500}'
//   troupe -s 127.0.0.1:7401 ask account/ada Transfer '{"id": "7", "to": "bob", "cents": 200}'
#include <troupe/troupe.hpp>

struct Deposit {
  std::int64_t cents = 0;
  TROUPE_MESSAGE(Deposit, cents)
};
struct Transfer {
  using Reply = std::int64_t;
  std::string id;
  std::string to;
  std::int64_t cents = 0;
  static constexpr auto once = &Transfer::id;  // sent again: the same answer, no second transfer
  TROUPE_MESSAGE(Transfer, id, to, cents)
};
struct GetBalance {
  using Reply = std::int64_t;
  TROUPE_MESSAGE(GetBalance)
};

class Account : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Deposit, Transfer, GetBalance>;

  void on(const Deposit& m) { cents_ += m.cents; }
  std::int64_t on(const GetBalance&) const { return cents_; }
  std::int64_t on(const Transfer& m) {
    if (m.cents <= 0 || m.cents > cents_) {
      throw troupe::Refusal{"not enough money"};
    }
    cents_ -= m.cents;
    deliver(find<Account>("account", m.to), Deposit{m.cents});  // arrives once
    return cents_;
  }
  void on(const troupe::Undelivered& m) {  // it cannot arrive
    cents_ += m.message<Deposit>()->cents;
  }

 private:
  std::int64_t cents_ = 0;
  TROUPE_STATE(cents_)  // outlives the node
};

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Account>("account/*");  // the first message opens an account
  return node.run();
}
