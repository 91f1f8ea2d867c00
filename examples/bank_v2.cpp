// The next version of tutorial/bank3.cpp, for docs/new-versions.md. It renames a stored field and
// a field of a message, and counts its deposits.
#include <troupe/troupe.hpp>

struct Deposit {
  std::int64_t amount = 0;
  static constexpr troupe::FormerField former_fields[] = {{.name = "cents", .now = "amount"}};
  TROUPE_MESSAGE(Deposit, amount)
};
struct GetBalance {
  using Reply = std::int64_t;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(GetBalance)
};

class Account : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Deposit, GetBalance>;

  static constexpr troupe::FormerField former_fields[] = {{.name = "cents", .now = "balance"}};

  void on(const Deposit& m) {
    if (m.amount == 0) {
      troupe::log_warning("an empty deposit");  // also log_info and log_error
    }
    troupe::count_metric("deposits_total", 1, {{"size", m.amount < 1000 ? "small" : "large"}});
    balance_ += m.amount;
  }
  std::int64_t on(const GetBalance& /*unused*/) const { return balance_; }

 private:
  std::int64_t balance_ = 0;
  TROUPE_STATE(balance_)
};

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Account>("account/*");
  return node.run();
}
