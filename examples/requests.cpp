// Handlers that cannot answer alone. They forward a request, ask other actors, wait for room, or
// answer later.
#include <iostream>
#include <troupe/troupe.hpp>

using namespace std::chrono_literals;

struct Cook {
  using Reply = std::string;
  std::string dish;
  TROUPE_MESSAGE(Cook, dish)
};
struct Order {
  using Reply = std::string;
  std::string dish;
  TROUPE_MESSAGE(Order, dish)
};
struct Wash {
  std::int64_t plate = 0;
  TROUPE_MESSAGE(Wash, plate)
};
struct Party {
  using Reply = std::int64_t;
  std::int64_t plates = 0;
  TROUPE_MESSAGE(Party, plates)
};
struct Open {
  TROUPE_MESSAGE(Open)
};

class Kitchen : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Cook, Wash>;

  troupe::Task<std::string> on(Cook m) {
    co_await delay(1ms);  // other messages wait, but the thread is free
    co_return "hot " + m.dish;
  }
  troupe::Task<> on(Wash) { co_await delay(100us); }
};

class Waiter : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Cook, Order, Party>;
  using Internal = troupe::Protocol<Open>;
  explicit Waiter(troupe::ActorRef<Kitchen> kitchen) : kitchen_(kitchen) {}

  void on_start() override { after(5ms, Open{}); }  // every() repeats; timers end with the actor
  void on(const Open&) {
    is_open_ = true;
    unstash_all();
    set_receive_timeout(1min);
  }
  void on(const troupe::ReceiveTimeout&) { stop(); }  // no message came for this time
  void on_stop(troupe::ExitReason why) override {
    std::cout << "closed: " << to_string(why) << '\n';
  }

  /// The kitchen answers the guest.
  void on(const Cook& m, troupe::ReplyTo<std::string> guest) {
    if (!is_open_) {
      (void)stash(m, std::move(guest));
    } else if (guest.forward(kitchen_, m) != troupe::Outcome::accepted) {
      std::cout << "the kitchen is full, and the guest was told\n";
    }
  }
  /// Asks without a coroutine. The reply calls a function, between two messages.
  void on(const Order& m, troupe::ReplyTo<std::string> guest) {
    pipe(kitchen_.ask(Cook{m.dish}), [guest = std::make_shared<troupe::ReplyTo<std::string>>(
                                          std::move(guest))](troupe::AskResult<std::string> dish) {
      dish.ok() ? guest->send(dish.value() + ", with a smile") : guest->fail(dish.error());
    });
  }
  /// Each send waits for room in the kitchen's mailbox.
  troupe::Task<std::int64_t> on(Party m) {
    std::int64_t taken = 0;
    for (Wash next; next.plate < m.plates; ++next.plate) {
      const troupe::Outcome outcome = co_await kitchen_.send(next);
      taken += outcome == troupe::Outcome::accepted ? 1 : 0;
    }
    co_return taken;
  }

 private:
  troupe::ActorRef<Kitchen> kitchen_;
  bool is_open_ = false;
};

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  const auto kitchen = node.spawn<Kitchen>({.mailbox_messages_max = 4}).value();
  const auto waiter = node.spawn<Waiter>({}, kitchen).value();

  auto soup =
      waiter.ask(Cook{"soup"}, 10s).to_future();  // plain threads: get(), a future, or then()
  const auto tea = waiter.ask(Order{"tea"}, 10s).get();
  const std::string first = soup.get().value_or("no soup");
  const auto washed = waiter.ask(Party{100}, 10s).get();
  std::cout << first << "; " << tea.value_or("no tea") << "; " << washed.value_or(0) << " plates\n";
  return first == "hot soup" && tea.value_or("") == "hot tea, with a smile" &&
                 washed.value_or(0) == 100
             ? 0
             : 1;
}
