#pragma once

#include <sys/types.h>

#include <functional>
#include <memory>
#include <string>
#include <troupe/troupe.hpp>
#include <vector>

namespace troupe::bench {

/// The nodes n0, n1 and so on, each in a process of its own, on free ports of loopback.
///
/// Not thread-safe. It forks, so create it before any thread. The nodes end with this process, and
/// any failure ends the program.
class ForkedCluster {
 public:
  struct Options {
    std::string store;
    int nodes = 3;
    bool is_member = true;  ///< this process is n0
  };
  using Hosting = std::function<void(Node& node, int number)>;

  /// Returns when each node sees all others.
  ForkedCluster(Options options, const Hosting& host);

  /// Ends the program, without a drain. It fails if a node has failed.
  [[noreturn]] void end() const;

  /// Only for a member.
  [[nodiscard]] Node& node() const { return *own_; }
  [[nodiscard]] const std::string& address(int number) const { return addresses_.at(number); }

 private:
  [[nodiscard]] std::unique_ptr<Node> join(int number, const Hosting& host) const;

  const Options options_;
  std::vector<std::string> addresses_;
  std::vector<pid_t> children_;
  std::unique_ptr<Node> own_;
};

}  // namespace troupe::bench
