// A snapshot, then updates. A board shows an exchange's prices, although it starts late and is too
// slow for some of the updates. See docs/topics.md.
#include <iostream>
#include <map>
#include <troupe/troupe.hpp>

using namespace std::chrono_literals;

struct Price {
  std::int64_t version = 0;
  std::string symbol;
  std::int64_t cents = 0;
  TROUPE_MESSAGE(Price, version, symbol, cents)
};
struct Prices {
  std::int64_t version = 0;
  std::map<std::string, std::int64_t> cents;
  TROUPE_MESSAGE(Prices, version, cents)
};
struct GetPrices {
  using Reply = Prices;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(GetPrices)
};
struct Trade {
  std::string symbol;
  std::int64_t cents = 0;
  TROUPE_MESSAGE(Trade, symbol, cents)
};
struct Begin {
  TROUPE_MESSAGE(Begin)
};

class Exchange : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Trade, GetPrices>;

  // Its last node may have died between the save and the publication.
  void on_start() override { (void)publish("prices", last_); }
  troupe::Task<> on(Trade m) {
    prices_.cents[m.symbol] = m.cents;
    last_ = Price{++prices_.version, m.symbol, m.cents};
    const troupe::Outcome outcome = co_await publish("prices", last_, 30s);
    if (outcome != troupe::Outcome::accepted) {
      troupe::log_warning("the price of " + m.symbol + " was not published");
    }
  }
  [[nodiscard]] Prices on(const GetPrices& /*request*/) const { return prices_; }

 private:
  Prices prices_;
  Price last_;
  TROUPE_STATE(prices_, last_)
};

class Board : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<GetPrices>;
  using Internal = troupe::Protocol<Begin, Price, troupe::Missed>;

  void on_start() override { handle_first(Begin{}); }
  troupe::Task<> on(Begin /*start*/) {
    const troupe::Outcome outcome = co_await subscribe<Price>("prices", 30s);
    if (outcome != troupe::Outcome::accepted) {
      throw std::runtime_error{"the prices cannot be reached"};  // the board restarts
    }
    co_await load_snapshot();
  }
  troupe::Task<> on(Price m) {
    if (m.version == shown_.version + 1) {
      shown_.version = m.version;
      shown_.cents[m.symbol] = m.cents;
      co_await delay(10ms);  // stands for drawing
    } else if (m.version > shown_.version) {
      co_await load_snapshot();  // the exchange has died before it could publish one
    }
  }
  troupe::Task<> on(troupe::Missed /*gap*/) { co_await load_snapshot(); }
  [[nodiscard]] Prices on(const GetPrices& /*request*/) const { return shown_; }

 private:
  troupe::Task<> load_snapshot() {
    auto asking = find<Exchange>("exchange").ask(GetPrices{}, 30s);
    shown_ = (co_await asking).value();
  }

  Prices shown_;
};

int main(int argc, char** argv) try {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Exchange>("exchange");
  node.host<Board>("board", {.mailbox_messages_max = 10});

  const auto exchange = node.find<Exchange>("exchange");
  for (int trade = 0; trade < 200; ++trade) {
    if (trade == 50) {
      node.start<Board>("board");
    }
    exchange.ask(Trade{"S" + std::to_string(trade % 70), trade}, 30s).get().value();
  }

  const Prices truth = exchange.ask(GetPrices{}, 30s).get().value();
  Prices shown;
  while (shown.version < truth.version) {
    const auto board = node.find<Board>("board");
    (void)board.send(GetPrices{}, 30s).get();  // waits for room, which an ask does not
    shown = board.ask(GetPrices{}).get().value_or({});
  }
  std::cout << "the board shows " << shown.cents.size() << " prices\n";
  return shown.cents == truth.cents ? 0 : 1;
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
