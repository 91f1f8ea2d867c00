#include <poll.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <troupe/troupe.hpp>
#include <vector>

#include "bench/figure.hpp"
#include "bench/steps.hpp"

// Transfers by deliver() on three nodes: between random accounts, and within one pair on two nodes.
// The clock runs until each account has all of its deposits stored.

namespace troupe::bench {

namespace {

using namespace std::chrono_literals;

constexpr int nodes = 3;
constexpr int rounds = 3;
constexpr std::uint32_t accounts = 1'000;
constexpr std::size_t askers = 256;

struct Deposit {
  TROUPE_MESSAGE(Deposit)
};
struct Transfer {
  std::uint64_t id = 0;
  std::uint32_t from = 0;
  std::uint32_t to = 0;
  static constexpr auto once = &Transfer::id;
  TROUPE_MESSAGE(Transfer, id, from, to)
};
struct Statement {
  std::int64_t paid = 0;
  std::int64_t received = 0;
  std::string node;
  TROUPE_MESSAGE(Statement, paid, received, node)
};
struct GetStatement {
  using Reply = Statement;
  TROUPE_MESSAGE(GetStatement)
};
struct Go {
  std::vector<Transfer> transfers;
  TROUPE_MESSAGE(Go, transfers)
};

class Account : public Actor {
 public:
  using Protocol = troupe::Protocol<Deposit, Transfer, GetStatement>;
  void on(const Deposit&) { ++received_; }
  void on(const Transfer& m) {
    ++paid_;
    deliver(find<Account>("account", m.to), Deposit{});
  }
  void on(const Undelivered&) { require(false, "a deposit came back"); }
  Statement on(const GetStatement&) const { return {paid_, received_, system().node().name}; }

 private:
  std::int64_t paid_ = 0;
  std::int64_t received_ = 0;
  TROUPE_STATE(paid_, received_)
};

class Asker : public Actor {
 public:
  using Protocol = troupe::Protocol<Go>;
  Task<> on(Go m) {
    for (const Transfer& transfer : m.transfers) {
      const auto done = co_await find<Account>("account", transfer.from).ask(transfer);
      require(done.ok(), "a transfer has failed");
    }
    stop();
  }
};

class Load {
 public:
  Load(Node& node, std::uint64_t transfers) : node_(node), transfers_(transfers) {
    for (std::uint32_t account = 0; account < accounts; ++account) {
      expected_.push_back(ask_statement(account).get().value());
      partner_ = expected_.back().node != expected_.front().node ? account : partner_;
    }
  }

  /// Transfers a second.
  double measure(bool is_one_pair) {
    std::vector<Go> work{askers};
    for (std::uint64_t i = 0; i < transfers_; ++i) {
      const Transfer transfer{++last_id_, is_one_pair ? 0 : choices_.below(accounts),
                              is_one_pair ? partner_ : choices_.below(accounts)};
      ++expected_[transfer.from].paid;
      ++expected_[transfer.to].received;
      work[i % askers].transfers.push_back(transfer);
    }
    std::vector<Ask<void>> open;
    open.reserve(askers);
    const Stopwatch watch;
    for (const Go& go : work) {
      open.push_back(node_.spawn<Asker>().value().ask(go, 10min));
    }
    for (Ask<void>& ask : open) {
      require(ask.get().ok(), "an asker has failed");
    }
    while (!is_settled()) {
      require(watch.seconds() < 600, "deposits are missing");
      poll(nullptr, 0, 5);
    }
    return static_cast<double>(transfers_) / watch.seconds();
  }

 private:
  Ask<Statement> ask_statement(std::uint32_t account) {
    return node_.find<Account>("account", account).ask(GetStatement{}, 1min);
  }

  bool is_settled() {
    std::vector<Ask<Statement>> open;
    open.reserve(accounts);
    for (std::uint32_t account = 0; account < accounts; ++account) {
      open.push_back(ask_statement(account));
    }
    return std::ranges::equal(open, expected_, [](Ask<Statement>& ask, const Statement& expected) {
      const Statement got = ask.get().value();
      require(got.paid == expected.paid && got.received <= expected.received, "a balance is wrong");
      return got.received == expected.received;
    });
  }

  Node& node_;
  const std::uint64_t transfers_;
  std::vector<Statement> expected_;
  std::uint32_t partner_ = 0;
  std::uint64_t last_id_ = base::wall_clock_ms() << 20U;
  Choices choices_{1};
};

void compare(Node& node, std::uint64_t transfers) {
  Load load{node, transfers};
  std::vector<double> uniform;
  std::vector<double> one_pair;
  for (int round = 0; round < rounds; ++round) {
    uniform.push_back(load.measure(false));
    one_pair.push_back(load.measure(true));
  }
  std::ranges::sort(uniform);
  std::ranges::sort(one_pair);
  print_figure("uniform", uniform[rounds / 2], "1/s");
  print_figure("one-pair", one_pair[rounds / 2], "1/s");
  print_figure("ratio", one_pair[rounds / 2] / uniform[rounds / 2], "(gate: 2)");
}

void run_node(int number, const std::string& store, std::uint64_t transfers, int parent) {
  const auto address = [](int of) { return "tcp://127.0.0.1:" + std::to_string(7480 + of); };
  Config config;
  config.name = "n" + std::to_string(number);
  config.listen = address(number);
  config.seeds = {address(0), address(1), address(2)};
  config.store = store;
  config.log_level = base::LogLevel::error;
  Node node{config};
  node.host<Account>("account/*");
  require(node.wait_for_nodes(nodes, 30s), "the nodes form no cluster");
  Steps::next_step(parent);
  if (number == 0) {
    compare(node, transfers);
  }
  Steps::next_step(parent);
  std::_Exit(0);
}

}  // namespace

}  // namespace troupe::bench

int main(int argc, char** argv) {
  using namespace troupe::bench;
  const std::uint64_t transfers = argc == 3 ? std::strtoull(argv[2], nullptr, 10) : 0;
  if (transfers == 0) {
    std::fprintf(stderr, "usage: bench-transfers FOLDER_OR_URL TRANSFERS\n");
    return 64;
  }
  const Steps steps{nodes,
                    [&](int number, int parent) { run_node(number, argv[1], transfers, parent); }};
  for (int step = 0; step < 2; ++step) {
    steps.wait_for_all();
    steps.begin();
  }
  return 0;
}
