#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <thread>

#include "gateway/http/http_connection.hpp"

// After the headers that Boost 1.74 needs first.
#include <boost/asio/steady_timer.hpp>

namespace troupe::node {

/// One thread of an HttpServer, with its event loop and its connections. A connection stays with
/// its thread, so its requests are handled in order. Without connections the thread never wakes.
///
/// Call start() and stop() from one other thread. All else is thread-safe, and takes effect on this
/// thread in the order of the calls. The table outlives it.
class HttpThread {
 public:
  /// Throws boost::system::system_error.
  HttpThread(ConnectionTable& table, HttpResponder responder);

  /// Throws std::system_error.
  void start(std::string name);
  /// Joins the thread, and closes its connections.
  void stop();

  void run_after(base::Duration delay, std::function<void()> work);
  /// Takes over an accepted socket.
  void serve(int descriptor, http_socket::tcp protocol, ConnectionTable::Handle handle);
  /// Closes a connection that the table has evicted, unless it has ended meanwhile.
  void drop(std::uint64_t number);
  /// Ends each stream with this text, and each other connection after its next answer.
  void begin_drain(std::string last_event);

  [[nodiscard]] http_socket::net::io_context& io() { return io_; }

 private:
  void plan_tick();

  http_socket::net::io_context io_{1};
  http_socket::net::steady_timer timer_{io_};
  HttpConnection::Context context_;
  std::map<std::uint64_t, std::shared_ptr<HttpConnection>> connections_;  ///< by number
  bool is_tick_planned_ = false;
  std::thread thread_;
};

}  // namespace troupe::node
