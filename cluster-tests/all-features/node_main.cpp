// A real node of the test. Its arguments: the history's folder, its number, and 1 for bursts.

#include <string>

#include "cluster-tests/all-features/application.hpp"
#include "cluster-tests/all-features/client.hpp"

int main(int argc, char** argv) {
  using namespace troupe;
  const auto config = node::Config::from_command_line(argc, argv, node::Config::with_arguments);
  all_features::FileHistory history{config.arguments.at(0)};
  node::Node node{config};
  all_features::host_application(node, history);
  all_features::spawn_client(node, history,
                             {std::stoll(config.arguments.at(1)), config.arguments.at(2) == "1"});
  return node.run();
}
