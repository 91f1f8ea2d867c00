#include "clients/cpp/dialer.hpp"

#include <sys/random.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "transport/address.hpp"
#include "transport/client.hpp"
#include "transport/keys/key_folder.hpp"

namespace troupe::clients {

namespace {

/// A node's folder need not have cluster.pub, and the node may get a key of its own at any time.
base::Result<transport::ConnectionKeys> read_keys_of_node(const std::filesystem::path& file) {
  using transport::KeyFolder;
  const KeyFolder folder{file.parent_path()};
  const auto cluster = folder.read_key(KeyFolder::cluster);
  TROUPE_RETURN_IF_ERROR(cluster);
  // As the node does, it goes on while the list is faulty.
  const auto own = folder.key_of_node(file.stem(), folder.read_allowed().value_or({}));
  TROUPE_RETURN_IF_ERROR(own);
  const auto other = folder.read_other_cluster(cluster->public_key);
  TROUPE_RETURN_IF_ERROR(other);
  return transport::ConnectionKeys{cluster->public_key, *own, *other};
}

}  // namespace

base::Result<std::vector<std::string>> parse_servers(std::string_view list) {
  std::vector<std::string> servers;
  while (true) {
    const auto comma = list.find(',');
    std::string_view address = list.substr(0, comma);
    address = address.substr(0, address.find_last_not_of(" \t") + 1);
    address.remove_prefix(address.empty() ? 0 : address.find_first_not_of(" \t"));
    const auto server = transport::parse_node_address(address);
    TROUPE_RETURN_IF_ERROR(server);
    servers.push_back(*server);
    if (comma == std::string_view::npos) {
      return servers;
    }
    list.remove_prefix(comma + 1);
  }
}

std::uint64_t unique_number(const base::Clock& clock) {
  // Containers that start together have the same process number, and nearly the same time.
  std::uint64_t number = 0;
  if (getrandom(&number, sizeof number, GRND_NONBLOCK) == sizeof number) {
    return number;
  }
  const auto process = static_cast<std::uint64_t>(getpid());
  return static_cast<std::uint64_t>(clock.wall_now().time_since_epoch().count()) ^ (process << 40U);
}

base::Result<std::unique_ptr<transport::Client>> Dialer::dial(
    base::TimePoint deadline, const std::function<bool()>& gives_up) {
  transport::ClientOptions options{.cluster = options_.cluster,
                                   .name = options_.name + "-" + std::to_string(getpid()),
                                   .seed = unique_number(*clock_),
                                   .gives_up = gives_up};
  if (!options_.keys.empty()) {
    auto keys = options_.has_keys_of_node ? read_keys_of_node(options_.keys)
                                          : transport::read_client_keys(options_.keys);
    if (!keys.ok()) {
      return base::Error{base::Errc::not_found, keys.error().context};
    }
    options.keys = std::move(*keys);
  }
  const std::size_t count = options_.servers.size();
  const std::size_t first = next_++;
  std::string tried;
  for (std::size_t i = 0; i < count; ++i) {
    options.addresses = {options_.servers[(first + i) % count]};
    const base::TimePoint until =
        i + 1 < count ? std::min(deadline, clock_->now() + greeting_max) : deadline;
    auto link = transport::Client::connect(options, *clock_, until);
    if (link.ok() || link.error().code != base::Errc::unavailable) {
      next_ = first + i + 1;
      return link;
    }
    tried += (tried.empty() ? "" : "; ") + link.error().context;
  }
  return base::Error{base::Errc::unavailable, tried};
}

}  // namespace troupe::clients
