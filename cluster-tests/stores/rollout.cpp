// The two programs of rollout.test.py. NEW_VERSION renames a field of a message and of a state,
// replaces a child of the tree by another, and hosts an exact name by a pattern.

#include <array>
#include <chrono>
#include <fstream>
#include <iostream>
#include <stdexcept>
#include <string>
#include <troupe/client.hpp>
#include <troupe/troupe.hpp>
#include <vector>

namespace {

#ifdef NEW_VERSION
constexpr std::array children{"app/db", "app/queue", "app/web"};
constexpr const char* shops = "shop/*";

struct Deposit {
  using Reply = int;
  int amount = 0;
  static constexpr std::array former_fields{troupe::FormerField{.name = "cents", .now = "amount"}};
  TROUPE_MESSAGE(Deposit, amount)
};

struct Account : troupe::Actor {
  using Protocol = troupe::Protocol<Deposit>;
  static constexpr int state_version = 2;
  void on_upgrade(const troupe::OldState& old) { balance = old.get<int>("cents"); }
  int on(const Deposit& m) { return balance += m.amount; }
  int balance = 0;
  TROUPE_STATE(balance)
};
#else
constexpr std::array children{"app/db", "app/cache", "app/web"};
constexpr const char* shops = "shop/main";

struct Deposit {
  using Reply = int;
  int cents = 0;
  TROUPE_MESSAGE(Deposit, cents)
};

struct Account : troupe::Actor {
  using Protocol = troupe::Protocol<Deposit>;
  int on(const Deposit& m) { return cents += m.cents; }
  int cents = 0;
  TROUPE_STATE(cents)
};
#endif

struct Crash {
  TROUPE_MESSAGE(Crash)
};
struct Visit {
  using Reply = int;
  TROUPE_MESSAGE(Visit)
};

struct Service : troupe::Actor {
  using Protocol = troupe::Protocol<Crash, Visit>;
  void on_start() override { std::ofstream{"starts", std::ios::app} << name() << '\n'; }
  void on(const Crash& /*unused*/) { throw std::runtime_error{"a bug of " + name()}; }
  int on(const Visit& /*unused*/) { return ++visits; }
  int visits = 0;
  TROUPE_STATE(visits)
};

struct App : troupe::Actor {
  using Protocol = troupe::Protocol<>;
  void on_start() override {
    for (const char* child : children) {
      start<Service>(child);
    }
  }
};

struct NoFields {
  TROUPE_MESSAGE(NoFields)
};

/// Prints how many accounts were not converted. Then it gives 1 to each, and prints the sums.
int run_client(const std::string& server, int accounts) {
  const troupe::Client cluster{server};
  int unconverted = 0;
  for (const auto& row : cluster.states<NoFields>("account/*")) {
    unconverted += row.is_converted ? 0 : 1;
  }
  std::cout << unconverted << '\n';
  for (int i = 0; i < accounts; ++i) {
    const auto account = cluster.find<troupe::Protocol<Deposit>>("account", i);
    std::cout << account.ask(Deposit{1}, std::chrono::seconds{30}).get().value() << '\n';
  }
  return 0;
}

}  // namespace

int main(int argc, char** argv) try {
  const std::vector<std::string> words{argv, argv + argc};
  if (words.size() == 4 && words[1] == "client") {
    return run_client(words[2], std::stoi(words[3]));
  }
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Account>("account/*");
  node.host<Service>(shops);
  node.host<App>("app", {.strategy = troupe::Strategy::rest_for_one});
  for (const char* child : children) {
    node.host<Service>(child);
  }
  node.start<App>("app");
  return node.run();
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
