#pragma once

#include <map>
#include <sstream>
#include <string>
#include <vector>

#include "cli/run.hpp"
#include "cli/testing/fake_cluster.hpp"

namespace troupe::cli::testing {

/// Runs the program with a fake cluster and keeps its output.
class Session {
 public:
  /// Runs `troupe words…`; `out` and `err` hold what this call printed.
  ExitCode run(const std::vector<std::string>& words, const std::string& input = "") {
    std::istringstream in{input};
    std::ostringstream data;
    std::ostringstream notes;
    if (is_disk_full) {
      data.setstate(std::ios::badbit);
    }
    World world{.connect =
                    [this](const Settings& settings) {
                      seen = settings;
                      return std::shared_ptr<Cluster>{&cluster, [](Cluster* /*lent*/) {}};
                    },
                .dev = [this](const DevCommand& command, const Settings&, Output&) -> Done {
                  dev_nodes = command.nodes;
                  return ExitCode::done;
                },
                .environment = [this](const std::string& name) -> std::optional<std::string> {
                  const auto found = environment.find(name);
                  return found == environment.end() ? std::nullopt : std::optional{found->second};
                },
                .clock = cluster.clock,
                .input = in,
                .data = data,
                .notes = notes,
                .data_is_terminal = is_terminal,
                .notes_are_terminal = is_terminal,
                .has_input = !input.empty()};
    const ExitCode code = cli::run(words, world);
    out = data.str();
    err = notes.str();
    return code;
  }

  FakeCluster cluster;
  std::map<std::string, std::string> environment;
  bool is_terminal = false;
  bool is_disk_full = false;
  Settings seen;
  int dev_nodes = 0;
  std::string out;
  std::string err;
};

}  // namespace troupe::cli::testing
