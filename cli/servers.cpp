#include "cli/servers.hpp"

#include <string_view>

namespace troupe::cli {

namespace {

constexpr std::string_view scheme = "tcp://";

}  // namespace

std::string servers_text(const std::vector<std::string>& servers) {
  std::string text;
  for (const auto& server : servers) {
    text += text.empty() ? "" : ", ";
    text += server.starts_with(scheme) ? server.substr(scheme.size()) : server;
  }
  return text;
}

}  // namespace troupe::cli
