// The ready-made node: nothing but the configuration and a Node.

#include <fcntl.h>
#include <unistd.h>

#include <csignal>

#ifdef TROUPE_MIMALLOC
#include <mimalloc-new-delete.h>
#endif

#include "node/config/config.hpp"
#include "node/node.hpp"

namespace {

/// If a standard stream is closed, the next socket would get its number, and the log would go to
/// that socket.
void open_standard_streams() {
  int opened = 0;
  do {
    opened = ::open("/dev/null", O_RDWR);
  } while (opened >= 0 && opened <= STDERR_FILENO);
  ::close(opened);
}

}  // namespace

int main(int argc, char** argv) {
  open_standard_streams();
  (void)std::signal(SIGCHLD, SIG_DFL);  // if it is ignored, the exit codes of commands are lost
  using troupe::node::Config;
  troupe::node::Node node{Config::from_command_line(argc, argv, Config::trouped)};
  return node.run();
}
