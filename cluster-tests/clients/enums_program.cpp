// Two versions of one program, for enums.test.py. The label `role` says what a process does.
#include <chrono>
#include <iostream>
#include <map>
#include <string>
#include <troupe/client.hpp>
#include <troupe/troupe.hpp>

#ifdef ENUMS_CHANGED
enum class Step { open, cancelled, paid };
enum class Phase { cut, load };
#else
enum class Step { open, paid };
enum class Phase { load, cut };
#endif

struct Set {
  Step step{};
  std::map<Step, int> counts{};
  TROUPE_MESSAGE(Set, step, counts)
};
struct Show {
  using Reply = Step;
  TROUPE_MESSAGE(Show)
};
struct Paid {
  Step step{};
  TROUPE_MESSAGE(Paid, step)
};
struct Print {
  using Reply = Step;
  static constexpr bool idempotent = true;
  Step step{};
  TROUPE_MESSAGE(Print, step)
};
struct Render {
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Render)
};
struct OrderState {
  Step step{};
  TROUPE_MESSAGE(OrderState, step)
};

struct Order : troupe::Actor {
  using Protocol = troupe::Protocol<Set, Show, Paid>;
  void on_start() override { subscribe<Paid>("payments"); }
  void on(const Set& m) { step_ = m.step; }
  void on(const Paid& m) { step_ = m.step; }
  [[nodiscard]] Step on(const Show&) const { return step_; }
  Step step_ = Step::open;
  troupe::StoredMap<Step, Step> next_;
  TROUPE_STATE(step_, next_)
};
struct Printer : troupe::Actor {
  using Protocol = troupe::Protocol<Print>;
  Step on(const Print& m) { return m.step; }
};
struct Renderer : troupe::Actor {
  using Protocol = troupe::Protocol<Render>;
  void on(const Render&, const troupe::JobContext& job) { job.checkpoint(Phase::cut); }
};
struct Lamp : troupe::Actor {
  using Protocol = troupe::Protocol<Render>;
  void on(const Render&) {}
  Phase phase_{};
  TROUPE_STATE(phase_)
};

namespace {

/// Prints one line for each way.
int run_client(const std::string& server) {
  using std::chrono::seconds;
  const troupe::Client client{server, {.timeout = seconds{60}}};
  const auto attempt = [](const char* way, const auto& call) {
    try {
      const std::string result = call();
      std::cout << way << ": " << result << '\n';
    } catch (const troupe::ClientError& error) {
      std::cout << way << ": " << error.what() << '\n';
    }
  };
  const auto text_of = [](Step step) { return step == Step::paid ? "paid" : "not paid"; };
  const auto order = client.find<Order>("order", 1);
  attempt("ask", [&] {
    const auto set = order.ask(Set{Step::paid}).get();
    return set.ok() ? "paid" : set.error().reason;
  });
  attempt("reply", [&] {
    const auto shown = order.ask(Show{}).get();
    return shown.ok() ? text_of(*shown) : shown.error().reason;
  });
  attempt("publish", [&] { return client.publish("payments", Paid{Step::paid}), "paid"; });
  attempt("subscribe",
          [&] { return (void)client.subscribe<Paid>("payments", [](Paid) {}), "paid"; });
  attempt("submit",
          [&] { return text_of(client.submit<Printer>("printers", Print{Step::paid}).reply()); });
  attempt("states",
          [&] { return text_of((*client.states<OrderState>("order/*").begin()).state.step); });
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  const auto config = troupe::Config::from_command_line(argc, argv);
  const std::string role = config.labels.contains("role") ? config.labels.at("role") : "shop";
  if (role == "client") {
    return run_client(config.seeds.at(0));
  }
  troupe::Node node{config};
  if (role == "shop") {
    node.host<Order>("order/*");
    node.host<Printer>("printers", {.workers = 1});
  } else if (role == "renderer") {
    node.host<Renderer>("renderers", {.workers = 1});
  } else if (role == "spawner") {
    if (const auto lamp = node.spawn<Lamp>({.name = "lamp"}); !lamp.ok()) {
      std::cerr << lamp.error().context << '\n';
      return 78;
    }
    std::cerr << "spawned\n";
  } else {
    (void)node.find<Order>("order", 1);
  }
  return node.run();
}
