// A node that is given no store. The variable WAY says how it gets its Config and its actors.

#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <string>
#include <troupe/troupe.hpp>

namespace {

struct Add {
  using Reply = int;
  static constexpr bool idempotent = true;  // or it could be no job
  TROUPE_MESSAGE(Add)
};

struct Adder : troupe::Actor {
  using Protocol = troupe::Protocol<Add>;
  int on(const Add& /*unused*/) { return ++count; }
  int count = 0;
};

struct StoredAdder : Adder {
  TROUPE_STATE(count)
};

troupe::Config made_in_code(const troupe::Config& given) {
  troupe::Config config;
  config.name = given.name;
  config.listen = given.listen;
  config.keys = given.keys;
  config.store = given.store;
  return config;
}

}  // namespace

int main(int argc, char** argv) try {
  const char* const variable = std::getenv("WAY");  // NOLINT(concurrency-mt-unsafe): one thread
  const std::string way = variable != nullptr ? variable : "";
  const auto given = troupe::Config::from_command_line(argc, argv);
  troupe::Node node{way.starts_with("code") ? made_in_code(given) : given};
  if (way == "elsewhere") {
    std::filesystem::current_path("elsewhere");
  }
  if (way.ends_with("late")) {
    node.start().value();
  }
  if (way.ends_with("pool")) {
    node.host<Adder>("adders", {.workers = 1});
  } else if (way.ends_with("spawn")) {
    node.spawn<StoredAdder>({.name = "adder"}).value();
    std::cerr << "spawned\n";
  } else {
    node.host<StoredAdder>("adder");
  }
  return node.run();
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 78;
}
