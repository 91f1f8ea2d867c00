// A pool of equal workers behind one reference. A free worker gets the next request. If a worker
// fails, another one repeats the request, because the request is idempotent. Equal keys go to one
// worker, in order.
#include <atomic>
#include <iostream>
#include <set>
#include <stdexcept>
#include <troupe/troupe.hpp>
#include <vector>

using namespace std::chrono_literals;

struct Squared {
  std::int64_t value = 0;
  troupe::AnyRef worker;
  TROUPE_MESSAGE(Squared, value, worker)
};
struct Square {
  using Reply = Squared;
  static constexpr bool idempotent = true;
  std::int64_t number = 0;
  static constexpr auto key = &Square::number;
  TROUPE_MESSAGE(Square, number)
};

class Worker : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Square>;

  troupe::Task<Squared> on(Square m) {
    if (m.number == 13 && !crashed.exchange(true)) {
      throw std::runtime_error{"thirteen, for the first time"};
    }
    co_await delay(1ms);
    co_return Squared{m.number * m.number, self()};
  }
  static inline std::atomic<bool> crashed{false};
};

/// Asks for all numbers at once. Returns how many workers have answered, or 0 after an error.
std::size_t square_all(const troupe::ActorRef<Worker>& pool,
                       const std::vector<std::int64_t>& numbers) {
  std::vector<troupe::Ask<Squared>> asks;
  for (const std::int64_t number : numbers) {
    asks.push_back(pool.ask(Square{number}, 10s));
  }
  std::set<std::uint64_t> workers;
  for (std::size_t i = 0; i < numbers.size(); ++i) {
    const auto squared = asks[i].get();
    if (!squared.ok() || squared->value != numbers[i] * numbers[i]) {
      std::cerr << numbers[i] << ": " << (squared.ok() ? "wrong" : squared.error().text()) << '\n';
      return 0;
    }
    workers.insert(squared->worker.id().value);
  }
  return workers.size();
}

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  const auto pool = node.spawn<Worker>({.workers = 4}).value();
  std::vector<std::int64_t> numbers;
  for (std::int64_t number = 0; number < 100; ++number) {
    numbers.push_back(number);
  }
  const std::size_t workers = square_all(pool, numbers);
  std::cout << workers << " workers squared 100 numbers\n";

  const auto by_key =
      node.spawn<Worker>({.workers = 4, .routing = troupe::Routing::by_key}).value();
  const std::size_t of_one_key = square_all(by_key, {5, 5, 5, 5});
  std::cout << of_one_key << " worker squared the same number four times\n";
  return Worker::crashed && workers == 4 && of_one_key == 1 ? 0 : 1;
}
