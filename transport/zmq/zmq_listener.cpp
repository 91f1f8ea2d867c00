#include "transport/zmq/zmq_listener.hpp"

#include <sys/resource.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "base/log.hpp"
#include "transport/address.hpp"
#include "transport/resolve.hpp"
#include "transport/zmq/zmq_calls.hpp"

namespace troupe::transport {

namespace {

constexpr rlim_t descriptors_enough = 65'536;
constexpr rlim_t descriptors_min = 256;
constexpr std::size_t strangers_max = 1024;

/// Every connection needs descriptors. Most systems allow 1024 unless a process asks for more.
/// Returns how many there are.
std::size_t raise_descriptor_limit() {
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  if (limit.rlim_cur < descriptors_enough) {
    limit.rlim_cur = std::min(limit.rlim_max, descriptors_enough);
    (void)::setrlimit(RLIMIT_NOFILE, &limit);
  }
  return limit.rlim_cur;
}

/// The address that other nodes use: `wanted`, or else the one that is bound.
base::Result<OwnAddress> advertised(const Address& bound, const std::string& wanted) {
  if (!wanted.empty()) {
    auto address = parse_address(wanted);
    if (!address) {
      return address.error();
    }
    if (address->is_wildcard()) {
      return base::Error{base::Errc::invalid_argument,
                         "the advertised address " + wanted +
                             " cannot be reached by other nodes; give an address of this machine"};
    }
    address->port = address->port == 0 ? bound.port : address->port;
    return OwnAddress{*address};
  }
  if (bound.is_wildcard() && !bound.host.starts_with('[') && has_only_ipv6()) {
    base::log(base::LogLevel::warn, "transport",
              "other machines cannot reach {}, because this one has only IPv6; listen on "
              "tcp://[::]:{}",
              bound.text(), bound.port);
  }
  return OwnAddress{bound}.followed();
}

}  // namespace

base::Result<ZmqListener> listen(zmq::context_t& context, const ZmqTransportOptions& options) {
  auto wanted = parse_address(options.listen);
  if (!wanted) {
    return wanted.error();
  }
  std::string host = wanted->host;
  if (!wanted->is_wildcard() && !is_numeric(host)) {
    const auto addresses = resolve(host);
    if (!addresses) {
      return base::Error{base::Errc::unavailable,
                         "cannot listen on " + options.listen + ": " + addresses.error().context};
    }
    host = addresses->front();
  }
  const std::size_t descriptors = raise_descriptor_limit();
  if (descriptors < descriptors_min) {
    return base::Error{base::Errc::invalid_argument,
                       "this process may open only " + std::to_string(descriptors) +
                           " files and connections; allow at least " +
                           std::to_string(descriptors_min) + ", better " +
                           std::to_string(descriptors_enough) + " (ulimit -Hn)"};
  }
  context.set(zmq::ctxopt::max_sockets, 65535);
  zmq::socket_t router{context, zmq::socket_type::router};
  router.set(zmq::sockopt::linger, 0);
  router.set(zmq::sockopt::ipv6, host.starts_with('['));
  router.set(zmq::sockopt::backlog, 4096);  // all members connect at once, with two lanes each
  router.set(zmq::sockopt::router_mandatory, true);
  router.set(zmq::sockopt::handshake_ivl, 3000);
  router.set(zmq::sockopt::sndhwm, 64);
  router.set(zmq::sockopt::rcvhwm, 64);
  router.set(zmq::sockopt::maxmsgsize, static_cast<std::int64_t>(encrypted_bytes_max));
  router.set(zmq::sockopt::tcp_keepalive, 1);
  router.set(zmq::sockopt::tcp_keepalive_idle, 30);
  router.set(zmq::sockopt::tcp_keepalive_intvl, 10);
  router.set(zmq::sockopt::tcp_keepalive_cnt, 3);
  auto strangers = std::make_unique<ZmqStrangers>(
      context, router,
      ZmqStrangers::Options{.hello_timeout = options.engine.connect_timeout,
                            .strangers_max = std::min(strangers_max, descriptors / 4)});
  std::optional<ZmqGate> gate;
  if (options.cluster_key) {
    gate.emplace(context);
    router.set(zmq::sockopt::curve_server, true);
    router.set(zmq::sockopt::curve_secretkey, options.cluster_key->secret_key);
  }
  try {
    const std::string port = wanted->port == 0 ? "*" : std::to_string(wanted->port);
    uninterrupted([&] { router.bind("tcp://" + host + ":" + port); });
  } catch (const zmq::error_t& error) {
    if (error.num() == EADDRINUSE) {
      return base::Error{
          base::Errc::address_in_use,
          options.listen + " is in use; stop the program that uses it, or listen on another port"};
    }
    // A machine that has just started may get the address later.
    const bool may_pass = error.num() == EADDRNOTAVAIL || error.num() == ENODEV;
    return base::Error{may_pass ? base::Errc::unavailable : base::Errc::invalid_argument,
                       "cannot listen on " + options.listen + ": " + error.what() +
                           "; give an address of this machine"};
  }
  const auto bound = parse_address(router.get(zmq::sockopt::last_endpoint));
  if (!bound) {
    return bound.error();
  }
  if (bound->is_loopback() && !wanted->is_loopback()) {
    base::log(base::LogLevel::warn, "transport",
              "other machines cannot reach {}, because that name means {} here; listen on "
              "tcp://0.0.0.0:{}",
              options.listen, bound->host, bound->port);
  }
  if (wanted->port == 0) {
    wanted->port = bound->port;
  }
  auto address = advertised(*wanted, options.advertise);
  if (!address) {
    return address.error();
  }
  return ZmqListener{std::move(router), std::move(strangers), std::move(gate), std::move(*address)};
}

}  // namespace troupe::transport
