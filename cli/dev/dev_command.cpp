#include "cli/dev/dev_command.hpp"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <istream>
#include <memory>

#include "cli/dev/children.hpp"
#include "cli/dev/dev_plan.hpp"
#include "cli/dev/free_ports.hpp"
#include "cli/payload/duration.hpp"

namespace troupe::cli {

namespace {

constexpr const char* default_cluster = "dev";
constexpr base::Duration start_max = std::chrono::seconds{30};
constexpr base::Duration status_timeout = std::chrono::seconds{1};
constexpr base::Duration status_interval = std::chrono::milliseconds{100};

void remove_folder(const char* path) {
  std::error_code ignored;
  std::filesystem::remove_all(path, ignored);
}

Checked<std::vector<std::uint16_t>> choose_ports(const DevCommand& command) {
  const auto count = static_cast<std::size_t>(command.nodes);
  if (command.port == 0) {
    auto ports = free_ports(count, default_port);
    if (!ports.empty()) {
      return ports;
    }
    return Problem{ExitCode::configuration,
                   "there are no free ports on this machine",
                   {},
                   "end programs that listen on 127.0.0.1"};
  }
  auto ports = ports_from(count, static_cast<std::uint16_t>(command.port));
  if (ports.empty()) {
    return Problem{ExitCode::configuration,
                   "ports from " + std::to_string(command.port) + " on are not free",
                   "each node needs one, and they are taken in a row",
                   "choose another --port, or leave it out"};
  }
  return ports;
}

/// 8400 and the next ones beside 7400, else free ones.
std::vector<std::uint16_t> choose_http_ports(const std::vector<std::uint16_t>& taken) {
  constexpr int distance = 1000;
  const auto first = static_cast<std::uint16_t>(std::min(taken.front() + distance, 65'535));
  auto ports = free_ports(2 * taken.size(), first);
  std::erase_if(ports, [&](auto port) { return std::count(taken.begin(), taken.end(), port) > 0; });
  ports.resize(std::min(ports.size(), taken.size()));
  return ports;
}

/// Why the user's program cannot be started. Empty if it can.
std::string why_not_program(const std::string& path) {
  if (access(path.c_str(), X_OK) != 0) {
    return errno == EACCES ? "it is not executable" : std::strerror(errno);
  }
  std::error_code ignored;
  return std::filesystem::is_regular_file(path, ignored) ? "" : "it is no file";
}

std::vector<std::string> arguments_of_nodes(const DevCommand& command) {
  std::vector<std::string> words;
  for (const std::string& pool : command.pools) {
    words.insert(words.end(), {"--pool", pool});
  }
  for (const std::string& option : command.pool_options) {
    words.insert(words.end(), {"--pool-option", option});
  }
  words.insert(words.end(), command.arguments.begin(), command.arguments.end());
  return words;
}

/// Waits until all nodes are up. Returns false if a signal came or the nodes ended.
Checked<bool> wait_until_up(std::size_t nodes, Children& children, Context& context) {
  const base::TimePoint deadline = context.clock.now() + start_max;
  Problem last{ExitCode::try_again, "the nodes do not see each other", {}, {}};
  while (context.clock.now() < deadline) {
    children.poll();
    if (children.stop_requested() || children.running() < nodes) {
      return false;
    }
    const auto status = ask_control(context.asking(status_timeout), control::Status{});
    if (!status.ok()) {
      last = status.error();
    } else if (status->ready && status->members.size() >= nodes) {
      return true;
    } else {
      last.why = std::to_string(status->members.size()) + " of " + std::to_string(nodes) +
                 " nodes after " + duration_text(start_max);
    }
    context.cluster.pause(status_interval);
  }
  return last;
}

/// Waits until no node runs. Returns true if no signal had asked for that.
bool stay(Children& children, Output& output) {
  for (;; children.wait()) {
    for (const auto& end : children.take_ended()) {
      output.note(end.name + " ended: " + end.how);
    }
    if (children.running() == 0) {
      return !children.stop_requested();
    }
  }
}

}  // namespace

Done run_dev(const DevCommand& command, const Settings& settings, Output& output,
             const DevWorld& world) {
  if (const auto why = command.program ? why_not_program(*command.program) : ""; !why.empty()) {
    return Problem{ExitCode::input_file, "cannot run '" + *command.program + "'", why,
                   "build the program, and give its path, as in: troupe dev ./build/shop"};
  }
  Settings own = settings;
  own.cluster = settings.cluster.empty() ? default_cluster : settings.cluster;
  const auto ports = choose_ports(command);
  if (!ports.ok()) {
    return ports.error();
  }
  std::error_code ignored;
  std::string path = std::filesystem::temp_directory_path(ignored) / "troupe-dev-XXXXXX";
  const std::unique_ptr<char, decltype(&remove_folder)> folder{mkdtemp(path.data()), remove_folder};
  if (!folder) {
    return Problem{ExitCode::configuration, "cannot make a folder for the nodes' data",
                   std::strerror(errno), "set TMPDIR to a folder that can be written"};
  }
  const auto http_ports = choose_http_ports(*ports);
  Children children;
  for (const auto& node : plan_nodes({command.program.value_or(world.program), own.cluster, path,
                                      *ports, own.keys, http_ports, arguments_of_nodes(command)})) {
    const auto started = children.start(node);
    if (!started.ok()) {
      return Problem{ExitCode::configuration, "cannot start a node", started.error().context,
                     command.program ? "" : "trouped must lie beside troupe"};
    }
  }
  own.servers = dev_addresses(*ports);
  const auto cluster = world.connect(own);
  std::istream no_input{nullptr};
  Context context{*cluster, world.clock, output, no_input, own};
  const auto up = wait_until_up(ports->size(), children, context);
  const bool interrupted = children.stop_requested();
  if (up.ok() && *up) {
    output.text(dev_greeting(own.cluster, *ports, http_ports, !command.program));
    output.flush();
  } else if (!interrupted) {
    children.stop();
  }
  const bool all_ended_alone = stay(children, output);
  const char* const be_a_node =
      "the program must make its Node from Config::from_command_line(argc, argv), and call run()";
  if (!up.ok()) {
    Problem problem = up.error();
    problem.todo = command.program ? be_a_node : problem.todo;
    return problem;
  }
  if (!*up && !interrupted) {
    return Problem{ExitCode::configuration,
                   "a node ended while it was starting",
                   command.program ? be_a_node : "",
                   "its log above says why"};
  }
  if (all_ended_alone) {
    return Problem{ExitCode::unreachable, "all nodes have ended", {}, "their logs above say why"};
  }
  return ExitCode::done;
}

}  // namespace troupe::cli
