#include "node/process/job_access.hpp"

#include <filesystem>

#include "transport/address.hpp"

namespace troupe::node {

std::string server_for_jobs(const Config& config, const std::string& advertised) {
  // The advertised address may be that of a proxy or a published port, which this machine need not
  // reach. It may also change while the node runs.
  transport::Address own = transport::parse_address(config.listen).value();
  if (own.is_wildcard()) {
    own.host = "127.0.0.1";  // a socket for [::] takes IPv4 too, and many containers lack ::1
  }
  if (own.port == 0) {
    own.port = transport::parse_address(advertised).value().port;
  }
  return own.host + ":" + std::to_string(own.port);
}

std::string keys_for_jobs(const Config& config) {
  if (config.keys.empty()) {
    return {};
  }
  std::error_code ignored;  // a handler may change the working folder
  return std::filesystem::absolute(config.keys, ignored) / (config.name + ".key");
}

}  // namespace troupe::node
