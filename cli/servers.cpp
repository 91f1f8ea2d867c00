#include "cli/servers.hpp"

#include "clients/cpp/dialer.hpp"

namespace troupe::cli {

namespace {

constexpr std::string_view scheme = "tcp://";

}  // namespace

base::Result<std::vector<std::string>> parse_servers(std::string_view list) {
  return clients::parse_servers(list);
}

std::string servers_text(const std::vector<std::string>& servers) {
  std::string text;
  for (const auto& server : servers) {
    text += text.empty() ? "" : ", ";
    text += server.starts_with(scheme) ? server.substr(scheme.size()) : server;
  }
  return text;
}

}  // namespace troupe::cli
