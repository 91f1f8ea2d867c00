// Chapter 5: a monitor that always runs, and a pool of printers.
#include "bank.hpp"

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Account>("account/*");
  node.host<Printer>("printer", {.workers = 4});
  node.host<Monitor>("monitor");
  node.start<Monitor>("monitor");
  return node.run();
}
