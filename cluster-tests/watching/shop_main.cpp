#include "cluster-tests/watching/shop.hpp"

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  troupe::shop::host(node);
  return node.run();
}
