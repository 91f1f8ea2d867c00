#pragma once

#include <atomic>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "bench/app/actors.hpp"

namespace app {

using Clock = std::chrono::steady_clock;

inline constexpr Number nap_microseconds = 10'000;
inline constexpr std::size_t page_bytes = 50'000;

/// What all askers of one run share.
struct Load {
  std::string verb;
  std::string kind;
  Number first = 0;  ///< the lowest key
  Number keys = 0;   ///< chosen at random; 0: one after the other
  Number count = 0;
  Clock::time_point end{};
  std::atomic<Number> begun{0};
};

struct Tally {
  Number done = 0;
  Number failed = 0;
  Number sum = 0;  ///< of the balances that were read
  std::vector<double> milliseconds;
  TROUPE_MESSAGE(Tally, done, failed, sum, milliseconds)
};
struct Go {
  using Reply = Tally;
  TROUPE_MESSAGE(Go)
};

/// Makes one operation after the other, each with its own find().
class Asker : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Go>;
  explicit Asker(Load* load) : load_(*load) {}

  troupe::Task<Tally> on(Go) {
    const Step step = step_for(load_.verb);
    for (Clock::time_point time = Clock::now(); time < load_.end;) {
      const Number number = load_.begun++;
      if (number >= load_.count) {
        break;
      }
      co_await (this->*step)(load_.keys == 0 ? load_.first + number : any_key());
      const Clock::time_point before = std::exchange(time, Clock::now());
      tally_.milliseconds.push_back(
          std::chrono::duration<double, std::milli>{time - before}.count());
    }
    stop();
    co_return std::move(tally_);
  }

 private:
  using Step = troupe::Task<> (Asker::*)(Number key);

  static Step step_for(const std::string& verb) {
    const std::map<std::string, Step> steps{
        {"ask", &Asker::ask_next},     {"burst", &Asker::ask_many},
        {"read", &Asker::read},        {"deposit", &Asker::deposit},
        {"pay", &Asker::pay_anyone},   {"pay-one", &Asker::pay_one},
        {"order", &Asker::order},      {"publish", &Asker::publish_many},
        {"nap", &Asker::nap},          {"write", &Asker::write_page},
        {"check", &Asker::check_page}, {"pay-next", &Asker::pay_next}};
    return steps.at(verb);
  }
  Number any_key() {
    return load_.first +
           static_cast<Number>(random().below(static_cast<std::uint64_t>(load_.keys)));
  }
  void note(bool is_right) { ++(is_right ? tally_.done : tally_.failed); }

  troupe::Task<> ask_next(Number key) {
    const auto next = co_await find<Plain>(load_.kind, key).ask<Next>(key);
    note(next.ok() && next.value() == key + 1);
  }
  troupe::Task<> ask_many(Number key) {
    std::vector<troupe::Ask<Number>> open;
    while (open.size() < 256) {
      open.push_back(find<Plain>(load_.kind, key).ask<Next>(key));
    }
    for (auto& ask : open) {
      const auto next = co_await ask;
      note(next.ok() && next.value() == key + 1);
    }
  }
  troupe::Task<> read(Number key) {
    const auto cents = co_await find<Account>(load_.kind, key).ask<Balance>();
    note(cents.ok());
    tally_.sum += cents.ok() ? cents.value() : 0;
  }
  troupe::Task<> deposit(Number key) {
    const auto done = co_await find<troupe::Protocol<Deposit>>(load_.kind, key).ask<Deposit>(1);
    note(done.ok());
  }
  troupe::Task<> pay(Number key, Transfer transfer) {
    transfer.id = std::to_string(random().next());
    const auto done = co_await find<Account>(load_.kind, key).ask(transfer);
    note(done.ok());
  }
  troupe::Task<> pay_anyone(Number key) { return pay(key, {{}, any_key()}); }
  troupe::Task<> pay_one(Number key) { return pay(key, {{}, load_.first}); }
  troupe::Task<> pay_next(Number key) { return pay(key, {{}, key + 1}); }
  troupe::Task<> order(Number key) {
    const auto done = co_await find<Order>(load_.kind, key).ask<Place>();
    note(done.ok());
  }
  troupe::Task<> nap(Number key) {
    const auto done = co_await find<Napper>(load_.kind, key).ask<Nap>(nap_microseconds);
    note(done.ok());
  }
  troupe::Task<> swap_page(Number key, bool writes) {
    const std::string text = std::to_string(key) + std::string(page_bytes, 'x');
    troupe::Ask<std::string> swapping =
        find<Page>(load_.kind, key).ask(Swap{writes ? text : ""}, std::chrono::seconds{30});
    const auto found = co_await swapping;
    note(found.ok() && found.value() == text);
  }
  troupe::Task<> write_page(Number key) { return swap_page(key, true); }
  troupe::Task<> check_page(Number key) { return swap_page(key, false); }
  troupe::Task<> publish_many(Number) {
    for (int left = 1'000; left > 0;) {
      const troupe::Outcome outcome =
          publish(load_.kind + std::to_string(any_key()), News{std::string(64, 'x')});
      if (outcome == troupe::Outcome::mailbox_full) {
        co_await delay(std::chrono::milliseconds{1});
      } else {
        note(outcome == troupe::Outcome::accepted);
        --left;
      }
    }
    co_await delay(std::chrono::microseconds{1});
  }

  Load& load_;
  Tally tally_;
};

}  // namespace app
