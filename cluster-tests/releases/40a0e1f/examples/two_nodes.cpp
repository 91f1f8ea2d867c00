// Two nodes in one program, connected over TCP. An actor asks a named actor on the other node. It
// also sends a reference to itself, and the other actor sends a message to that reference.
#include <troupe/troupe.hpp>

#include <iostream>

using namespace std::chrono_literals;

struct Warning {
  std::string text;
  TROUPE_MESSAGE(Warning, text)
};
struct GetForecast {
  using Reply = std::string;
  std::string port;
  TROUPE_MESSAGE(GetForecast, port)
};
struct WarnMe {
  troupe::ActorRef<troupe::Protocol<Warning>> who;  // any actor that handles a Warning
  TROUPE_MESSAGE(WarnMe, who)
};
struct Sail {
  using Reply = std::string;
  std::string port;
  TROUPE_MESSAGE(Sail, port)
};
struct WaitForWarning {
  using Reply = std::string;
  TROUPE_MESSAGE(WaitForWarning)
};

class Station : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<GetForecast, WarnMe>;

  std::string on(const GetForecast& m) { return m.port + ": fair"; }
  void on(const WarnMe& m) { (void)m.who.tell(Warning{"storm ahead"}); }
};

class Ship : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Sail, Warning, WaitForWarning>;
  explicit Ship(troupe::ActorRef<Station> station) : station_(station) {}

  troupe::Task<troupe::AskResult<std::string>> on(Sail m) {
    const auto forecast = co_await station_.ask<GetForecast>(m.port);
    if (!forecast.ok()) {
      co_return forecast.error();  // the asker gets its reason, and never not_run
    }
    const auto asked = co_await station_.ask<WarnMe>(self_as<Ship>());
    if (!asked.ok()) {
      co_return asked.error();
    }
    co_return forecast.value();
  }
  void on(const Warning& m) {
    warning_ = m.text;
    answer();
  }
  void on(const WaitForWarning&, troupe::ReplyTo<std::string> reply) {
    asker_ = std::move(reply);
    answer();
  }

 private:
  void answer() {
    if (asker_ && !warning_.empty()) {
      asker_.send(warning_);
    }
  }

  troupe::ActorRef<Station> station_;
  std::string warning_;
  troupe::ReplyTo<std::string> asker_;
};

troupe::Config config_of(const std::string& name) {
  troupe::Config config;
  config.name = name;
  config.cluster = "two-nodes";
  config.listen = "tcp://127.0.0.1:0";  // any free port
  return config;
}

int main() {
  troupe::Node shore{config_of("shore")};
  shore.spawn<Station>({.name = "station"}).value();

  troupe::Config config = config_of("sea");
  config.seeds = {shore.address()};
  troupe::Node sea{config};
  sea.start().value();
  sea.wait_until_ready(20s).value();
  const auto ship = sea.spawn<Ship>({}, sea.find<Station>("station")).value();

  const auto forecast = ship.ask(Sail{"Brest"}, 30s).get();
  if (!forecast.ok()) {
    std::cerr << forecast.error().text() << '\n';
    return 1;
  }
  const auto warning = ship.ask(WaitForWarning{}, 30s).get();
  std::cout << forecast.value() << "; " << warning.value_or("no warning") << '\n';
  return forecast.value() == "Brest: fair" && warning.value_or("") == "storm ahead" ? 0 : 1;
}
