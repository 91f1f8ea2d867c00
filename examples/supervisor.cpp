// Services that depend on each other. If one fails, it restarts together with those that were
// started later. After too many restarts it rests, and the actor above it hears of that.
// If that actor fails itself, all services restart with it.
#include <iostream>
#include <map>
#include <stdexcept>
#include <troupe/troupe.hpp>

using namespace std::chrono_literals;

struct Started {
  std::string who;
  TROUPE_MESSAGE(Started, who)
};
struct GivenUp {
  std::string who;
  TROUPE_MESSAGE(GivenUp, who)
};
struct Reload {
  TROUPE_MESSAGE(Reload)
};
/// The number of starts. Answered once each time that a service was given up.
struct GetStarts {
  using Reply = std::map<std::string, std::int64_t>;
  TROUPE_MESSAGE(GetStarts)
};

/// Has no name, so it lives in the process of its parent, and as long as the parent's object.
class Check : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<>;
  void on_start() override { stop(); }
};

class Witness : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<GetStarts>;
  using Internal = troupe::Protocol<Started, GivenUp>;
  void on_start() override { watch(spawn<Check>({}).value()); }
  void on(const troupe::Terminated&) { std::cout << "the check is over\n"; }
  void on(const Started& m) { ++starts_[m.who]; }
  void on(const GivenUp& m) {
    std::cout << m.who << '\n';
    is_over_ = true;
    unstash_all();
  }
  void on(const GetStarts& m, troupe::ReplyTo<GetStarts::Reply> reply) {
    if (is_over_) {
      is_over_ = false;
      reply.send(starts_);
    } else {
      (void)stash(m, std::move(reply));
    }
  }

 private:
  std::map<std::string, std::int64_t> starts_;
  bool is_over_ = false;
};

/// services/store finds no disk.
class Service : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<>;
  void on_start() override {
    (void)find<Witness>("witness").tell(Started{key()});
    if (key() == "store") {
      throw std::runtime_error{"the disk is gone"};
    }
  }
};

class Services : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Reload>;
  void on_start() override {
    for (const char* service : {"clock", "store", "index"}) {
      start<Service>("services", service);
    }
  }
  void on(const Reload&) { throw std::runtime_error{"the settings are broken"}; }
  /// Without this handler, this actor would fail with its services.
  void on(const troupe::Terminated& m) {
    (void)find<Witness>("witness").tell(GivenUp{m.name + " is given up: " + m.text});
  }
};

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Witness>("witness");
  node.host<Services>("services",
                      {.strategy = troupe::Strategy::rest_for_one, .restarts_subtree = true});
  // Say `transient`: a policy that leaves it out is `permanent`, and restarts after stop(), too.
  const troupe::RestartPolicy after_failures{.restarts_max = 3, .backoff_min = 20ms};
  node.host<Service>("services/*", {.restart = after_failures});
  node.start<Services>("services");

  const auto witness = node.find<Witness>("witness");
  auto before = witness.ask(GetStarts{}, 30s).get().value();
  (void)node.find<Services>("services").tell(Reload{});
  auto starts = witness.ask(GetStarts{}, 30s).get().value();
  for (const auto& [name, count] : starts) {
    std::cout << name << ": " << count << (count == 1 ? " start\n" : " starts\n");
  }
  return before["clock"] == 1 && before["store"] == 4 && starts["clock"] == 2 ? 0 : 1;
}
