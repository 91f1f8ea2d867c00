#include "cli/dev/dev_plan.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/arguments.hpp"

namespace troupe::cli {

std::vector<std::string> dev_addresses(const std::vector<std::uint16_t>& ports) {
  std::vector<std::string> addresses;
  for (const auto port : ports) {
    addresses.push_back(fmt::format("tcp://127.0.0.1:{}", port));
  }
  return addresses;
}

std::vector<ChildCommand> plan_nodes(const DevSetup& setup) {
  const auto addresses = dev_addresses(setup.ports);
  const std::string seeds = fmt::to_string(fmt::join(addresses, ","));
  std::vector<ChildCommand> commands;
  for (std::size_t i = 0; i < addresses.size(); ++i) {
    const std::string name = fmt::format("n{}", i + 1);
    commands.push_back(
        {name,
         {setup.program, "--name", name, "--listen", addresses[i], "--seeds", seeds, "--cluster",
          setup.cluster, "--data", setup.data + "/" + name, "--store", setup.data + "/store"}});
    if (i < setup.http_ports.size()) {
      commands.back().words.insert(commands.back().words.end(),
                                   {"--http", fmt::format("127.0.0.1:{}", setup.http_ports[i])});
    }
    if (!setup.keys.empty()) {
      commands.back().words.insert(commands.back().words.end(), {"--keys", setup.keys});
    }
    commands.back().words.insert(commands.back().words.end(), setup.arguments.begin(),
                                 setup.arguments.end());
  }
  return commands;
}

std::string dev_greeting(const std::string& cluster, const std::vector<std::uint16_t>& ports,
                         const std::vector<std::uint16_t>& http_ports, bool has_demo) {
  std::string text = fmt::format("cluster {} is ready:", cluster);
  const auto addresses = dev_addresses(ports);
  for (std::size_t i = 0; i < addresses.size(); ++i) {
    text += fmt::format("\n  n{}  {}", i + 1, addresses[i]);
    text += i < http_ports.size() ? fmt::format("  http://127.0.0.1:{}", http_ports[i]) : "";
  }
  if (!http_ports.empty()) {
    text += fmt::format("\n\ndashboard: http://127.0.0.1:{}/", http_ports.front());
  }
  std::string call = "troupe";
  if (ports.front() != default_port) {
    call += fmt::format(" -s 127.0.0.1:{}", ports.front());
  }
  text += "\n\ntry in another terminal:";
  if (!has_demo) {
    text += fmt::format("\n  {0} status\n  {0} types\n  {0} ask NAME MESSAGE JSON", call);
    if (ports.size() > 1) {
      text += "\n\nkill a node, such as n2, and ask again:";
      text += fmt::format("\n  pkill -9 -f 'name n2 --listen {}'", addresses[1]);
      text += fmt::format("\n\nthese commands ask n1; after you have killed that one, add -s {}", addresses[1]);
    }
    return text + "\n\nctrl-c ends it, and deletes its state\n";
  }
  for (const char* words :
       {"status", "send counter/hits Increment '{\"by\": 2}'", "ask counter/hits Get",
        "where counter/hits", "ask squares Square '{\"number\": 12}'", "types"}) {
    text += "\n  " + call + " " + words;
  }
  if (ports.size() > 1) {
    text += "\n\nkill the node that it runs on, such as n2, and ask again:";
    text += "\n  pkill -9 -f 'trouped --name n2'\n  " + call + " ask counter/hits Get";
  }
  return text + "\n\nctrl-c ends it\n";
}

}  // namespace troupe::cli
