#pragma once

#include <cerrno>
#include <zmq.hpp>

namespace troupe::transport {

/// Repeats a call that a signal has interrupted. libzmq looks for its own commands with poll(), so
/// send, recv, bind, connect and the two calls below fail with EINTR although they do not wait.
template <class Call>
auto uninterrupted(Call call) {
  for (;;) {
    try {
      return call();
    } catch (const zmq::error_t& error) {
      if (error.num() != EINTR) {
        throw;
      }
    }
  }
}

/// ZMQ_POLLIN and ZMQ_POLLOUT.
[[nodiscard]] inline int events_of(zmq::socket_t& socket) {
  return uninterrupted([&] { return socket.get(zmq::sockopt::events); });
}

/// Sends these events of `socket` to `reader`, through an inproc address.
inline void monitor_socket(zmq::socket_t& socket, int events, const char* endpoint,
                           zmq::socket_t& reader) {
  uninterrupted([&] {
    if (zmq_socket_monitor(socket.handle(), endpoint, events) != 0) {
      throw zmq::error_t{};
    }
  });
  uninterrupted([&] { reader.connect(endpoint); });
}

}  // namespace troupe::transport
