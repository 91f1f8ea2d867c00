#include <troupe/troupe.hpp>

#include "host_actors.hpp"

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};  // --help lists the flags
  host_actors(node);
  return node.run();  // until SIGTERM; then the node hands its actors over
}
