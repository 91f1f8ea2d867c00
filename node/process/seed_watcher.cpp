#include "node/process/seed_watcher.hpp"

#include <algorithm>
#include <fstream>
#include <sstream>
#include <string_view>
#include <utility>

#include "base/log.hpp"
#include "base/text/characters.hpp"
#include "node/config/config_sources.hpp"
#include "transport/address.hpp"

namespace troupe::node {

using Addresses = std::vector<std::string>;
using base::Errc;
using base::Error;

namespace {

constexpr std::string_view dns_scheme = "dns://";
constexpr std::string_view file_scheme = "file://";
constexpr std::size_t seed_file_bytes_max = 1U << 20U;

bool needs_lookup(const std::string& seed) {
  return seed.starts_with(dns_scheme) || seed.starts_with(file_scheme);
}

base::Result<Addresses> addresses_in_line(std::string line) {
  std::ranges::replace(line, '\t', ' ');
  Addresses addresses = detail::full_seeds(line);
  if (std::ranges::all_of(addresses,
                          [](const auto& one) { return transport::parse_address(one).ok(); })) {
    return addresses;
  }
  std::string compact = line;
  std::erase(compact, ' ');
  if (compact.empty()) {
    return Addresses{};
  }
  // Such a line may have blanks anywhere, and a mistake in it does not cost the other lines.
  if (compact.starts_with("tcp://")) {
    return Addresses{compact};
  }
  return Error{Errc::invalid_argument,
               "'" + base::abridged(line) + "' is not HOST, HOST:PORT or tcp://HOST:PORT"};
}

base::Result<Addresses> read_file(const std::string& path) {
  std::ifstream file{path};
  if (!file) {
    return Error{Errc::not_found, "the file cannot be read"};
  }
  std::string text;
  for (char c = 0; file.get(c); text += c == '\r' ? '\n' : c) {
    if (text.size() == seed_file_bytes_max) {
      return Error{Errc::limit_exceeded,
                   "the file is too large: a list of seeds has at most 1 MiB; check its path"};
    }
  }
  Addresses addresses;
  std::istringstream lines{text};
  for (std::string line; std::getline(lines, line);) {
    auto found = addresses_in_line(std::string{base::without_bom(line.substr(0, line.find('#')))});
    TROUPE_RETURN_IF_ERROR(found);
    addresses.insert(addresses.end(), found->begin(), found->end());
  }
  if (addresses.empty()) {
    return Error{Errc::not_found, "the file has no address"};
  }
  return addresses;
}

Addresses numeric_hosts(const std::string& host) {
  return transport::is_numeric(host) ? Addresses{host}
                                     : transport::resolve(host).value_or(Addresses{});
}

/// Whether a connection to `address` reaches a socket at `own`.
bool leads_to(const std::string& address, const std::string& own) {
  const auto from = transport::parse_address(address);
  const auto to = transport::parse_address(own);
  if (!from || !to || from->port != to->port) {
    return false;
  }
  const Addresses own_hosts = to->is_wildcard() ? Addresses{} : numeric_hosts(to->host);
  return std::ranges::any_of(numeric_hosts(from->host), [&](const std::string& host) {
    return to->is_wildcard() ? transport::Address{.host = host}.is_loopback() ||
                                   transport::source_towards(host) == host
                             : std::ranges::count(own_hosts, host) > 0;
  });
}

}  // namespace

bool has_changing_seeds(const Config& config) {
  return std::ranges::any_of(config.seeds, needs_lookup);
}

bool is_among_seeds(const Config& config) {
  const auto is_own = [&config](const std::string& address) {
    return address == config.advertise || leads_to(address, config.listen) ||
           leads_to(address, config.advertise);
  };
  return std::ranges::any_of(config.seeds, [&](const std::string& seed) {
    if (seed.starts_with(file_scheme)) {
      return std::ranges::any_of(read_file(seed.substr(file_scheme.size())).value_or(Addresses{}),
                                 is_own);
    }
    return is_own(seed.starts_with(dns_scheme) ? "tcp://" + seed.substr(dns_scheme.size()) : seed);
  });
}

SeedWatcher::SeedWatcher(std::vector<std::string> seeds, actors::Timers& timers,
                         const base::Clock& clock, Found found)
    : seeds_(std::move(seeds)),
      timers_(timers),
      clock_(clock),
      found_(std::move(found)),
      known_(seeds_.size()),
      published_(seeds_),
      resolver_([this] { take_answers(); }) {}

void SeedWatcher::start() {
  if (std::ranges::any_of(seeds_, needs_lookup)) {
    (void)timers_.add(clock_.now(), [this] { look(); });
  }
}

void SeedWatcher::look() {
  for (std::size_t i = 0; i < seeds_.size(); ++i) {
    if (seeds_[i].starts_with(file_scheme)) {
      learn(i, read_file(seeds_[i].substr(file_scheme.size())));
    } else if (seeds_[i].starts_with(dns_scheme) && begin_to_ask(i)) {
      const std::string address = seeds_[i].substr(dns_scheme.size());
      resolver_.ask(i, address.substr(0, address.rfind(':')));
    }
  }
  publish();
  (void)timers_.add(clock_.now() + interval, [this] { look(); });
}

/// Returns false if the resolver has not answered the last question yet.
bool SeedWatcher::begin_to_ask(std::size_t seed) {
  base::MutexLock lock{mutex_};
  return !std::exchange(known_[seed].is_asked, true);
}

void SeedWatcher::take_answers() {
  for (auto& answer : resolver_.take_answers()) {
    if (answer.addresses.ok()) {
      const std::string& seed = seeds_[answer.request];
      for (std::string& address : *answer.addresses) {
        address = "tcp://" + address + seed.substr(seed.rfind(':'));
      }
    }
    learn(answer.request, std::move(answer.addresses));
  }
  publish();
}

void SeedWatcher::learn(std::size_t seed, base::Result<Addresses> addresses) {
  const std::string problem = addresses.ok() ? "" : addresses.error().context;
  bool is_new = false;
  {
    base::MutexLock lock{mutex_};
    Known& known = known_[seed];
    known.is_asked = false;
    known.addresses = addresses.ok() ? std::move(*addresses) : known.addresses;
    is_new = std::exchange(known.problem, problem) != problem;
  }
  if (is_new && !problem.empty()) {
    base::log(base::LogLevel::warn, "node", "seed {}: {}; trying again", seeds_[seed], problem);
  }
}

void SeedWatcher::publish() {
  Addresses all;
  {
    base::MutexLock lock{mutex_};
    for (std::size_t i = 0; i < seeds_.size(); ++i) {
      all.insert(all.end(), known_[i].addresses.begin(), known_[i].addresses.end());
      all.push_back(seeds_[i]);
    }
    if (all == published_) {
      return;
    }
    published_ = all;
  }
  found_(std::move(all));
}

}  // namespace troupe::node
