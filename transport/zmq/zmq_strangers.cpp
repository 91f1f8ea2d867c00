#include "transport/zmq/zmq_strangers.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <utility>

#include "transport/address.hpp"
#include "transport/zmq/zmq_calls.hpp"
#include "transport/zmq/zmq_dealer.hpp"

namespace troupe::transport {

namespace {

constexpr const char* events_place = "inproc://router-events";

/// For libzmq's thread to write what it was given.
constexpr base::Duration cork_time = std::chrono::milliseconds{10};

void set_cork(int descriptor, int is_corked) {
  (void)::setsockopt(descriptor, IPPROTO_TCP, TCP_CORK, &is_corked, sizeof is_corked);
}

/// 0 unless it is a socket of the internet.
std::uint16_t local_port(int descriptor) {
  sockaddr_in6 address{};  // IPv4 has its port at the same place
  socklen_t size = sizeof address;
  const bool has_port =
      ::getsockname(descriptor, reinterpret_cast<sockaddr*>(&address), &size) == 0 &&
      (address.sin6_family == AF_INET || address.sin6_family == AF_INET6);
  return has_port ? ntohs(address.sin6_port) : 0;
}

}  // namespace

ZmqStrangers::ZmqStrangers(zmq::context_t& context, zmq::socket_t& router, Options options)
    : router_(router.handle()), options_(options), events_(context, zmq::socket_type::pair) {
  events_.set(zmq::sockopt::linger, 0);
  events_.set(zmq::sockopt::rcvhwm, 0);  // libzmq's thread must never wait for this one
  monitor_socket(router, ZMQ_EVENT_ACCEPTED | ZMQ_EVENT_DISCONNECTED, events_place, events_);
}

ZmqStrangers::~ZmqStrangers() {
  zmq_socket_monitor(router_, nullptr, 0);
}

void ZmqStrangers::take_events(base::TimePoint now) {
  while (const auto event = receive_event(events_)) {
    if (event->kind == ZMQ_EVENT_ACCEPTED) {
      opened(static_cast<Descriptor>(event->value), now);
    } else {
      closed(static_cast<Descriptor>(event->value));
    }
  }
}

base::TimePoint ZmqStrangers::look(base::TimePoint now) {
  take_events(now);
  base::TimePoint next = base::time_never;
  for (const auto& [descriptor, until] : std::map<Descriptor, base::TimePoint>{unannounced_}) {
    if (until <= now) {
      closed(descriptor);  // it had ended, and libzmq had not closed its descriptor yet
    } else {
      next = std::min(next, until);
    }
  }
  for (auto& [descriptor, at] : close_at_) {
    if (at <= now) {
      end_connection(descriptor);
      at = base::time_never;  // closed() follows
    }
    next = std::min(next, at);
  }
  for (auto at = corked_until_.begin(); at != corked_until_.end();) {
    at->second = std::min(at->second, now + cork_time);
    if (at->second > now) {
      next = std::min(next, (at++)->second);
      continue;
    }
    if (is_connection(at->first)) {
      set_cork(at->first, 0);
    }
    at = corked_until_.erase(at);
  }
  return next;
}

void ZmqStrangers::cork(const std::string& connection) {
  const auto found = guests_.find(connection);
  if (found != guests_.end() && is_connection(found->second)) {
    set_cork(found->second, 1);
    corked_until_[found->second] = base::time_never;
  }
}

void ZmqStrangers::opened(Descriptor descriptor, base::TimePoint now) {
  if (unannounced_.erase(descriptor) > 0) {
    return;
  }
  closed(descriptor);
  if (close_at_.size() >= options_.strangers_max) {
    close_oldest();
  }
  close_at_[descriptor] = now + options_.hello_timeout;
}

void ZmqStrangers::closed(Descriptor descriptor) {
  close_at_.erase(descriptor);
  unannounced_.erase(descriptor);
  const auto found = connections_.find(descriptor);
  if (found != connections_.end()) {
    guests_.erase(found->second);
    ended_.push_back(std::move(found->second));
    connections_.erase(found);
  }
}

bool ZmqStrangers::is_connection(Descriptor descriptor) const {
  const auto bound =
      parse_address(zmq::socket_ref{zmq::from_handle, router_}.get(zmq::sockopt::last_endpoint));
  return bound && local_port(descriptor) == bound->port;
}

/// libzmq closes the descriptor when it notices. If it has done so already, the number may mean a
/// socket of the user by now. Another connection to this node is made again, as after any break.
void ZmqStrangers::end_connection(Descriptor descriptor) const {
  if (is_connection(descriptor)) {
    (void)::shutdown(descriptor, SHUT_RDWR);
  }
}

void ZmqStrangers::close_oldest() {
  const auto oldest =
      std::ranges::min_element(close_at_, {}, [](const auto& at) { return at.second; });
  if (oldest != close_at_.end() && oldest->second != base::time_never) {
    end_connection(oldest->first);
    oldest->second = base::time_never;
  }
}

void ZmqStrangers::welcome(const std::string& connection, const zmq::message_t& hello,
                           base::TimePoint now) {
  take_events(now);  // the one that the connection was accepted
  const Descriptor descriptor = zmq_msg_get(hello.handle(), ZMQ_SRCFD);
  const auto known = connections_.find(descriptor);
  if (known != connections_.end() && known->second == connection) {
    return;  // it says hello again
  }
  if (close_at_.erase(descriptor) > 0) {
    guests_[connection] = descriptor;
    connections_[descriptor] = connection;
  } else if (known != connections_.end()) {
    // The other one had ended before its hello was read, and its descriptor was used again.
    guests_.erase(known->second);
    ended_.push_back(std::exchange(known->second, connection));
    guests_[connection] = descriptor;
  } else if (is_connection(descriptor)) {
    // One thread of libzmq tells of a new connection, while another one already serves it.
    guests_[connection] = descriptor;
    connections_[descriptor] = connection;
    unannounced_[descriptor] = now + options_.hello_timeout;
  } else {
    ended_.push_back(connection);  // before its hello was read
  }
}

void ZmqStrangers::dismiss(const std::string& connection, base::TimePoint now) {
  const auto found = guests_.find(connection);
  if (found != guests_.end()) {
    close_at_[found->second] = now + farewell;
  }
}

}  // namespace troupe::transport
