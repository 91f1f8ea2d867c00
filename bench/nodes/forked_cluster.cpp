#include "bench/nodes/forked_cluster.hpp"

#include <netinet/in.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <utility>

#include "bench/figure.hpp"

namespace troupe::bench {

namespace {

std::vector<std::string> free_addresses(int count) {
  std::vector<std::string> addresses;
  std::vector<int> sockets;  // open until the end, so that the ports differ
  while (std::ssize(addresses) < count) {
    sockaddr_in place{.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof place;
    auto* const any = reinterpret_cast<sockaddr*>(&place);
    sockets.push_back(socket(AF_INET, SOCK_STREAM, 0));
    require(bind(sockets.back(), any, size) == 0 && getsockname(sockets.back(), any, &size) == 0,
            "no port is free");
    addresses.push_back("tcp://127.0.0.1:" + std::to_string(ntohs(place.sin_port)));
  }
  for (const int each : sockets) {
    close(each);
  }
  return addresses;
}

}  // namespace

ForkedCluster::ForkedCluster(Options options, const Hosting& host)
    : options_(std::move(options)), addresses_(free_addresses(options_.nodes)) {
  std::array<int, 2> ready{};
  require(pipe(ready.data()) == 0, "pipe");
  char byte = 0;
  for (int number = options_.is_member ? 1 : 0; number < options_.nodes; ++number) {
    children_.push_back(fork());
    require(children_.back() >= 0, "fork");
    if (children_.back() == 0) {
      require(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0, "prctl");
      const auto joined = join(number, host);
      require(write(ready[1], &byte, 1) == 1 && close(ready[1]) == 0, "the parent has ended");
      std::_Exit(joined->run());
    }
  }
  close(ready[1]);
  if (options_.is_member) {
    own_ = join(0, host);
  }
  for (std::size_t i = 0; i < children_.size(); ++i) {
    require(read(ready[0], &byte, 1) == 1, "a node has ended");
  }
  close(ready[0]);
}

void ForkedCluster::end() const {
  for (const pid_t child : children_) {
    int status = 0;
    require(waitpid(child, &status, WNOHANG) >= 0 && status == 0, "a node has failed");
  }
  (void)std::fflush(stdout);
  std::_Exit(0);
}

std::unique_ptr<Node> ForkedCluster::join(int number, const Hosting& host) const {
  Config config;
  config.name = "n" + std::to_string(number);
  config.listen = address(number);
  config.seeds = addresses_;
  config.store = options_.store;
  config.drain_timeout = std::chrono::minutes{2};
  config.log_level = base::LogLevel::error;
  auto joining = std::make_unique<Node>(config);
  host(*joining, number);
  require(joining->wait_for_nodes(addresses_.size(), std::chrono::seconds{30}),
          "the nodes form no cluster");
  return joining;
}

}  // namespace troupe::bench
