// Chat between all nodes. Type `chat --name ada`, and elsewhere `chat --name bob --seeds ADDRESS`.
#include <iostream>
#include <troupe/troupe.hpp>

using namespace std::chrono_literals;

struct Line {
  std::string who;
  std::string text;
  TROUPE_MESSAGE(Line, who, text)
};

class Screen : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Line, troupe::Missed, troupe::NodeDown>;

  void on_start() override {
    subscribe<Line>("room/general");
    subscribe<troupe::NodeDown>("system/nodes");
  }
  void on(const Line& m) { std::cout << m.who << ": " << m.text << std::endl; }
  void on(const troupe::Missed& m) { std::cout << "(missed " << m.count << ")" << std::endl; }
  void on(const troupe::NodeDown& m) { std::cout << m.node.node << " is gone" << std::endl; }
};

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  const auto screen = node.spawn<Screen>({.own_thread = true});  // it may block
  if (!screen.ok() || !node.wait_for_nodes(2, 1min)) {
    std::cout << "nobody else is here" << std::endl;
    return 1;
  }
  for (std::string text; std::getline(std::cin, text);) {
    if (node.publish("room/general", Line{node.id().name, text}) != troupe::Outcome::accepted) {
      std::cout << "(not sent)" << std::endl;
    }
  }
}
