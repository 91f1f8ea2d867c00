// The node of private_messages.test.py. With the label role=entry it hosts nothing.
#include <chrono>
#include <fstream>
#include <string>
#include <troupe/troupe.hpp>

namespace vault {

struct Bullion {
  int ounces = 0;
  TROUPE_MESSAGE(Bullion, ounces)
};
struct Mint {
  static constexpr bool idempotent = true;
  Bullion of{};
  TROUPE_MESSAGE(Mint, of)
};
struct Pour {
  using Reply = troupe::Stream<Bullion>;
  TROUPE_MESSAGE(Pour)
};
struct Look {
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Look)
};
struct Plan {
  TROUPE_MESSAGE(Plan)
};

/// In the node's folder, so that a worker process can tell too.
void note_run(const std::string& who) {
  std::ofstream{"ran", std::ios::app} << who << '\n';
}

class Press : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Look>;
  using Internal = troupe::Protocol<Mint>;

  void on(const Look& /*m*/) {}
  void on(const Mint& /*m*/) { note_run("press"); }
};

class Vault : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Look, Plan>;
  using Internal = troupe::Protocol<Mint, Pour>;

  void on_start() override { subscribe<Mint>("mints"); }
  void on(const Look& /*m*/) {}
  void on(const Plan& /*m*/) { remind(std::chrono::hours{1}, Mint{}); }
  void on(const Mint& /*m*/) {
    note_run("vault");
    ++mints_;
    deliver(find<Press>("presses"), Mint{});
  }
  troupe::Task<> on(Pour /*m*/, troupe::StreamWriter<Bullion> out) {
    note_run("pour");
    out.finish();
    co_return;
  }
  void on(const troupe::Undelivered& m) { note_run(m.why); }

 private:
  int mints_ = 0;
  TROUPE_STATE(mints_)
};

}  // namespace vault

int main(int argc, char** argv) {
  const troupe::Config config = troupe::Config::from_command_line(argc, argv);
  troupe::Node node{config};
  if (!config.labels.contains("role")) {
    node.host<vault::Vault>("vault/*");
    node.host<vault::Press>("presses", {.workers = 1, .own_process = true});
  }
  return node.run();
}
