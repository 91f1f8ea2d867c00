#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/clock.hpp"
#include "base/errors.hpp"
#include "base/random.hpp"
#include "protocol/control_protocol.hpp"
#include "gateway/http/http_exchange.hpp"

namespace troupe::node {

/// Serves /livez and /readyz (200, or 503 with the reason) and /metrics (Prometheus' text format),
/// and passes other requests on.
///
/// Call start() and stop() from one thread. start() creates the server's threads, and stop() joins
/// them. Each has its own callbacks, and a share of the connections.
///
/// All threads together have at most `connections_max` connections, or a quarter of the
/// files that the process may open; one more closes the longest idle one. Closes slow ones after
/// `request_time_max`, and a second for each MiB. When it is full, it first drops the requests of
/// clients that have closed their side. On loopback it answers only requests with a loopback Host,
/// so that no web page can read them through a browser. No child process inherits its sockets.
class HttpServer {
 public:
  static constexpr std::size_t connections_max = 4096;
  static constexpr std::size_t body_bytes_max = std::size_t{1} << 20U;
  static constexpr std::chrono::seconds request_time_max{10};

  struct Callbacks {
    std::function<control::HealthReply()> health;
    std::function<std::string()> metrics;
    /// Answers all other requests, but only on loopback unless `is_public`.
    std::function<void(const std::shared_ptr<HttpExchange>&)> request{};
    /// The answer to a request that breaks a rule of the server. Needed with `request`.
    std::function<HttpResponse(const HttpExchange&, int status, const base::Error&)> refusal{};
    /// `request` also gets those of other machines, and those with any Host.
    bool is_public = false;
    /// Replaces `body_bytes_max` for a request whose headers have come, and whose body may be
    /// larger.
    std::function<std::size_t(const HttpExchange&)> body_limit{};
    /// The last text of each stream of events that is open when the server stops.
    std::string last_event{};
  };

  /// One for each two cores, because HTTP is about half of the work for a stored ask. Beyond 16,
  /// other threads of the node set the limit.
  [[nodiscard]] static std::size_t threads_for(std::size_t cores);

  /// `address` is HOST:PORT with a numeric host or "localhost". Port 0 takes a free port.
  HttpServer(std::string address, base::Random random);
  ~HttpServer();
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  /// Starts a thread for each element. Fails with address_in_use, invalid_argument (not an address
  /// of this machine) or limit_exceeded.
  base::Result<void> start(std::vector<Callbacks> threads);
  /// Gives open requests a second for their answers. May be called again, and without start().
  void stop();
  /// HOST:PORT with the real port. Valid after start().
  [[nodiscard]] const std::string& address() const { return address_; }

  /// The function may be called once the threads run.
  [[nodiscard]] RunAfter on_thread(std::size_t number);

 private:
  class Server;

  std::string address_;
  base::Random random_;
  std::vector<Callbacks> callbacks_;
  std::unique_ptr<Server> server_;
};

}  // namespace troupe::node
