#include "store/postgres/postgres_hosts.hpp"

#include <libpq-fe.h>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <ranges>
#include <string_view>
#include <utility>

namespace troupe::store {

namespace {

constexpr std::chrono::seconds dial_time_default{3};
constexpr std::chrono::nanoseconds dial_slice = std::chrono::milliseconds{50};
constexpr int refused_dials_max = 8;

/// Never empty.
std::vector<std::string> split_at_commas(const std::string& text) {
  return text.empty() ? std::vector{text}
                      : std::ranges::to<std::vector<std::string>>(std::views::split(text, ','));
}

std::vector<std::string> addresses_of(const std::string& name) {
  std::vector<std::string> addresses;
  addrinfo wanted{};
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* first = nullptr;
  if (name.empty() || name.starts_with('/') || name.starts_with('@') ||
      ::getaddrinfo(name.c_str(), nullptr, &wanted, &first) != 0) {
    return addresses;
  }
  for (const addrinfo* each = first; each != nullptr; each = each->ai_next) {
    std::array<char, NI_MAXHOST> text{};
    if (::getnameinfo(each->ai_addr, each->ai_addrlen, text.data(), text.size(), nullptr, 0,
                      NI_NUMERICHOST) == 0 &&
        std::ranges::count(addresses, std::string{text.data()}) == 0) {
      addresses.emplace_back(text.data());
    }
  }
  ::freeaddrinfo(first);
  return addresses;
}

/// As libpq reads `connect_timeout`.
std::chrono::nanoseconds dial_time_of(std::string_view text) {
  int seconds = dial_time_default.count();
  text.remove_prefix(std::min(text.find_first_not_of(" +"), text.size()));
  std::from_chars(text.data(), text.data() + text.size(), seconds);
  return seconds <= 0 ? std::chrono::nanoseconds::max()
                      : std::chrono::seconds{std::max(seconds, 2)};
}

/// Only a hint: a pooler repeats what an earlier server has told it.
bool seems_to_take_writes(const PGconn* connection) {
  return std::ranges::none_of(std::array{"in_hot_standby", "default_transaction_read_only"},
                              [&](const char* setting) {
                                const char* const value = PQparameterStatus(connection, setting);
                                return value != nullptr && std::string_view{value} == "on";
                              });
}

}  // namespace

/// A connection that is being made.
struct PostgresHosts::Attempt {
  std::shared_ptr<PGconn> connection;
  PostgresPollingStatusType status =
      PQstatus(connection.get()) == CONNECTION_BAD ? PGRES_POLLING_FAILED : PGRES_POLLING_WRITING;
  bool was_reached = false;

  [[nodiscard]] bool is_open() const {
    return status == PGRES_POLLING_WRITING || status == PGRES_POLLING_READING;
  }
};

/// Lets each attempt go on whose socket is ready. Returns false if none was for a slice of time.
bool PostgresHosts::advance(std::vector<Attempt>& attempts) {
  constexpr timespec timeout{0, dial_slice.count()};
  sigset_t all_signals;
  sigfillset(&all_signals);
  std::vector<pollfd> sockets;
  sockets.reserve(attempts.size());
  for (const Attempt& each : attempts) {
    const auto events = static_cast<short>(each.status == PGRES_POLLING_READING ? POLLIN : POLLOUT);
    sockets.push_back({each.is_open() ? PQsocket(each.connection.get()) : -1, events, 0});
  }
  if (::ppoll(sockets.data(), sockets.size(), &timeout, &all_signals) <= 0) {
    return false;
  }
  for (std::size_t i = 0; i < attempts.size(); ++i) {
    if (sockets[i].revents != 0) {
      attempts[i].was_reached |= attempts[i].status == PGRES_POLLING_READING;
      attempts[i].status = PQconnectPoll(attempts[i].connection.get());
    }
  }
  return true;
}

std::string error_of(const pg_conn* connection) {
  std::string lines;
  for (const auto part : std::views::split(std::string_view{PQerrorMessage(connection)}, '\n')) {
    const std::string_view line{part};
    if (!line.empty() && !line.starts_with('\t')) {
      lines.append(lines.empty() ? "" : "; ").append(line);
    }
  }
  return lines;
}

std::string PostgresHost::text() const {
  if (port.empty()) {
    return "the server";
  }
  const bool has_both = !name.empty() && !address.empty();
  return (has_both ? name + " (" + address + ")" : name + address) + ":" + port;
}

bool PostgresHost::is_in_other_family(const PostgresHost& other) const {
  const auto is_ipv6 = [](const std::string& text) { return text.find(':') != std::string::npos; };
  return !name.empty() && name == other.name && port == other.port &&
         is_ipv6(address) != is_ipv6(other.address);
}

PostgresHosts::PostgresHosts(std::string url) : url_(std::move(url)) {
  // libpq tells the options only of a connection. The wrong sslmode ends this one before it uses a
  // socket.
  constexpr std::array<const char*, 3> keys{"dbname", "sslmode", nullptr};
  const std::array<const char*, 3> values{url_.c_str(), "none of them", nullptr};
  const std::unique_ptr<PGconn, void (*)(PGconn*)> unopened{
      PQconnectStartParams(keys.data(), values.data(), 1), PQfinish};
  const std::unique_ptr<PQconninfoOption, void (*)(PQconninfoOption*)> options{
      PQconninfo(unopened.get()), PQconninfoFree};
  for (const auto* each = options.get(); each != nullptr && each->keyword != nullptr; ++each) {
    if (each->val != nullptr && *each->val != '\0') {
      given_[each->keyword] = each->val;
    }
    if (each->keyword == std::string_view{"port"} && each->compiled != nullptr) {
      default_port_ = each->compiled;
    }
  }
}

std::string PostgresHosts::option(const std::string& key) const {
  const auto found = given_.find(key);
  return found == given_.end() ? "" : found->second;
}

bool PostgresHosts::prefers_standby() const {
  const std::string wanted = option("target_session_attrs");
  return wanted.ends_with("standby") || wanted == "read-only";
}

std::vector<PostgresHost> PostgresHosts::list() const {
  std::vector<std::string> names = split_at_commas(option("host"));
  std::vector<std::string> addresses = split_at_commas(option("hostaddr"));
  std::vector<std::string> ports = split_at_commas(option("port"));
  const std::size_t count = std::max(names.size(), addresses.size());
  for (auto* const all : {&names, &addresses, &ports}) {
    if (all->size() == 1 && (all == &ports || all->front().empty())) {
      all->resize(count, std::string{all->front()});
    }
    if (all->size() != count) {
      return {PostgresHost{}};  // libpq says what is wrong with the lists
    }
  }
  std::vector<PostgresHost> hosts;
  for (std::size_t i = 0; i < count; ++i) {
    std::vector<std::string> found = addresses[i].empty() ? addresses_of(names[i])  //
                                                          : std::vector<std::string>{};
    if (found.size() < 2) {
      found = {addresses[i]};
    }
    for (std::string& address : found) {
      hosts.push_back({names[i], std::move(address), ports[i].empty() ? default_port_ : ports[i]});
    }
  }
  return hosts.size() == 1 ? std::vector{PostgresHost{}} : hosts;
}

std::shared_ptr<pg_conn> PostgresHosts::begin_dial(PostgresHost host) const {
  // An empty value replaces nothing, but a list of two empty ones does.
  if (!host.port.empty() && ((host.name.empty() && given_.contains("host")) ||
                             (host.address.empty() && given_.contains("hostaddr")))) {
    host.name += "," + host.name;
    host.address += "," + host.address;
  }
  std::vector<const char*> keys;
  std::vector<const char*> values;
  const auto add = [&](const char* key, const char* value) {
    keys.push_back(key);
    values.push_back(value);
  };
  // A server that vanished is noticed after 8 seconds.
  for (const auto& [key, value] :
       {std::pair{"keepalives_idle", "5"}, std::pair{"keepalives_interval", "1"},
        std::pair{"keepalives_count", "3"}, std::pair{"tcp_user_timeout", "8000"},
        std::pair{"application_name", "troupe"}}) {
    if (!given_.contains(key)) {
      add(key, value);
    }
  }
  // What follows the URL replaces its values. libpq would believe a pooler that still announces a
  // standby after its promotion, so the caller asks the server.
  add("dbname", url_.c_str());
  add("target_session_attrs", "any");
  add("host", host.name.c_str());
  add("hostaddr", host.address.c_str());
  add("port", host.port.c_str());
  add(nullptr, nullptr);
  return {PQconnectStartParams(keys.data(), values.data(), 1), PQfinish};
}

/// Counts its waits and reads no clock, so that a pause of this process is not blamed on a server.
void PostgresHosts::complete(std::vector<Attempt>& attempts,
                             const std::atomic<bool>& is_abandoned) const {
  const auto may_serve = [](const Attempt& each) {
    return each.status == PGRES_POLLING_OK && seems_to_take_writes(each.connection.get());
  };
  std::chrono::nanoseconds silence_max = dial_time_of(option("connect_timeout"));
  for (std::chrono::nanoseconds silence{0}; silence < silence_max && !is_abandoned &&
                                            std::ranges::any_of(attempts, &Attempt::is_open);) {
    silence += advance(attempts) ? std::chrono::nanoseconds{0} : dial_slice;
    // A long `connect_timeout` must not let a dead standby hold up the way to the primary.
    if (std::ranges::any_of(attempts, may_serve)) {
      silence_max = std::min<std::chrono::nanoseconds>(silence_max, dial_time_default);
    }
  }
}

std::vector<PostgresHosts::Dialled> PostgresHosts::dial(
    const std::vector<PostgresHost>& hosts, const std::atomic<bool>& is_abandoned) const {
  std::vector<Attempt> attempts;
  attempts.reserve(hosts.size());
  for (const PostgresHost& host : hosts) {
    attempts.push_back({begin_dial(host)});
  }
  complete(attempts, is_abandoned);
  std::vector<Dialled> all;
  all.reserve(attempts.size());
  for (const Attempt& each : attempts) {
    // libpq has begun its sentence about this address.
    const std::string error = error_of(each.connection.get());
    all.push_back(each.status == PGRES_POLLING_OK
                      ? Dialled{.connection = each.connection}
                      : Dialled{.error = error + (each.is_open() ? "timeout expired" : ""),
                                .was_reached = each.was_reached && !each.is_open()});
  }
  return all;
}

PostgresHosts::Dialled PostgresHosts::dial_patiently(const PostgresHost& host,
                                                     const std::atomic<bool>& is_abandoned) const {
  for (int dials = 1;; ++dials) {
    Dialled dialled = dial({host}, is_abandoned).front();
    if (!dialled.was_reached || dials == refused_dials_max) {
      return dialled;
    }
  }
}

PostgresHosts::Refusal PostgresHosts::refusal_of(const PostgresHost& host,
                                                 const std::atomic<bool>& is_abandoned) const {
  std::vector<Attempt> attempts{{begin_dial(host)}};
  PGconn* const connection = attempts.front().connection.get();
  PQsetErrorVerbosity(connection, PQERRORS_SQLSTATE);
  complete(attempts, is_abandoned);
  const std::string error = error_of(connection);
  const std::string code = error.substr(error.rfind(' ') + 1);
  const auto is_of_class = [&code](const char* each) {
    return code.size() == 5 && code.starts_with(each);
  };
  if (attempts.front().status == PGRES_POLLING_OK || is_of_class("53")) {
    return Refusal::full;
  }
  // The login, a right, or a database that is closed. A pooler without a server has the class 08.
  return PQconnectionNeedsPassword(connection) != 0 ||
                 std::ranges::any_of(std::array{"28", "42", "55"}, is_of_class)
             ? Refusal::forbidden
             : Refusal::none;
}

}  // namespace troupe::store
