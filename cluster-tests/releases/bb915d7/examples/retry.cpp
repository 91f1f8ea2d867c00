// Retry with backoff. An ask that ended as `not_run` is safe to repeat. One that may have run is
// repeated only if its message is idempotent.
#include <algorithm>
#include <iostream>
#include <stdexcept>
#include <troupe/troupe.hpp>
#include <vector>

using namespace std::chrono_literals;

struct Charge {
  using Reply = std::int64_t;
  static constexpr bool idempotent = false;
  std::int64_t amount = 0;
  TROUPE_MESSAGE(Charge, amount)
};
struct GetTotal {
  using Reply = std::int64_t;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(GetTotal)
};

/// Outlives the restarts of the till.
struct Drawer {
  std::int64_t total = 0;
  int openings = 0;
};

/// Is slow, and its mailbox holds one message.
class Till : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Charge, GetTotal>;
  explicit Till(Drawer* drawer) : drawer_(drawer) {}

  troupe::Task<std::int64_t> on(Charge m) {
    co_await delay(2ms);
    drawer_->total += m.amount;
    if (m.amount > 100) {
      throw std::runtime_error{"the receipt is too long"};
    }
    co_return m.amount;
  }
  std::int64_t on(const GetTotal&) {
    if (++drawer_->openings == 1) {
      throw std::runtime_error{"the drawer is stuck"};
    }
    return drawer_->total;
  }

 private:
  Drawer* drawer_;
};

class Cashier : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Charge, GetTotal>;
  static constexpr bool reentrant = true;  // takes the next request while one waits
  explicit Cashier(troupe::ActorRef<Till> till) : till_(std::move(till)) {}

  using Answer = troupe::Task<troupe::AskResult<std::int64_t>>;
  Answer on(Charge m) { return ask_till(m); }
  Answer on(GetTotal m) { return ask_till(m); }

 private:
  template <class M>
  Answer ask_till(M message) {
    using Kind = troupe::AskError::Kind;
    const troupe::TimePoint deadline = now() + 20s;
    for (troupe::Duration backoff = 1ms;; backoff = std::min<troupe::Duration>(2 * backoff, 50ms)) {
      const auto result = co_await till_.ask(message, deadline - now());
      const bool may_repeat =
          !result.ok() && (result.error().kind == Kind::not_run ||
                           (result.error().kind == Kind::may_have_run && M::idempotent));
      if (!may_repeat || now() + backoff >= deadline) {
        co_return result;
      }
      // A random part keeps callers that failed together from returning together.
      co_await delay(backoff * static_cast<int>(50 + random().below(51)) / 100);
    }
  }

  troupe::ActorRef<Till> till_;
};

int main(int argc, char** argv) {
  Drawer drawer;
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  const auto till = node.spawn<Till>({.mailbox_messages_max = 1}, &drawer).value();
  const auto cashier = node.spawn<Cashier>({}, till).value();

  // Ten customers find the mailbox full again and again. Each is charged once.
  std::vector<troupe::Ask<std::int64_t>> asks;
  for (std::int64_t amount = 1; amount <= 10; ++amount) {
    asks.push_back(cashier.ask(Charge{amount}, 30s));
  }
  const bool are_charged = std::ranges::all_of(asks, [](auto& ask) { return ask.get().ok(); });

  // The till crashes after it has taken the money. A repeat would take it twice.
  const auto large = cashier.ask(Charge{1000}, 30s).get();
  std::cout << "a large charge: " << (large.ok() ? "done" : large.error().text()) << '\n';

  // It crashes here, too, but this message may be repeated.
  const std::int64_t total = cashier.ask(GetTotal{}, 30s).get().value_or(0);
  std::cout << "total " << total << " after " << drawer.openings << " attempts\n";
  return are_charged && !large.ok() && total == 1055 && drawer.openings == 2 ? 0 : 1;
}
