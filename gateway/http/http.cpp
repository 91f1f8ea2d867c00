#include "gateway/http/http.hpp"

#include <fmt/format.h>
#include <linux/filter.h>
#include <poll.h>
#include <sys/resource.h>

#include <algorithm>
#include <array>
#include <future>
#include <system_error>
#include <utility>
#include <vector>

#include "gateway/http/http_thread.hpp"

namespace troupe::node {

namespace {

using namespace http_socket;

/// So many connections stay free of long requests.
constexpr std::size_t connections_for_probes = 32;
/// A busy thread comes to its listener only once in a round through all its requests. With one
/// connection a round, a probe behind a crowd of new clients would wait for seconds.
constexpr int accepts_a_round = 256;
/// For the handshakes that have begun, with a proxy in the same network.
constexpr std::chrono::milliseconds handshake_time_at_stop{2};
constexpr std::chrono::seconds answer_time_at_stop{1};
constexpr std::chrono::milliseconds last_event_time_at_stop{100};

base::Errc code_of(const ErrorCode& failure) {
  if (failure == net::error::address_in_use) {
    return base::Errc::address_in_use;
  }
  if (failure == net::error::no_descriptors) {
    return base::Errc::limit_exceeded;
  }
  return base::Errc::invalid_argument;
}

ConnectionTable::Limits connection_limits(std::size_t threads) {
  std::size_t connections = HttpServer::connections_max;
  if (rlimit files{}; ::getrlimit(RLIMIT_NOFILE, &files) == 0) {
    connections =
        std::clamp<std::size_t>(files.rlim_cur / 4, 2 * connections_for_probes, connections);
  }
  return {threads, connections, connections - connections_for_probes};
}

/// The system then completes no further handshake. Its client tries again, and is refused.
void ignore_new_connections(int listener) {
  constexpr std::uint32_t offset_of_tcp_flags = 13;
  constexpr std::uint32_t syn = 2;
  std::array<sock_filter, 4> steps{{{BPF_LD | BPF_B | BPF_ABS, 0, 0, offset_of_tcp_flags},
                                    {BPF_JMP | BPF_JSET | BPF_K, 0, 1, syn},
                                    {BPF_RET | BPF_K, 0, 0, 0},
                                    {BPF_RET | BPF_K, 0, 0, UINT32_MAX}}};
  const sock_fprog filter{steps.size(), steps.data()};
  (void)::setsockopt(listener, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter);
}

}  // namespace

/// Accepts connections on the first thread, and hands each to the thread that the table chooses.
class HttpServer::Server {
 public:
  /// Throws boost::system::system_error.
  Server(const tcp::endpoint& address, const std::vector<Callbacks>& callbacks, base::Random random)
      : callbacks_(callbacks),
        protocol_(address.protocol()),
        table_(connection_limits(callbacks.size()), random,
               [this](ConnectionTable::Id id) { thread(id.thread).drop(id.number); }),
        threads_(make_threads(address.address().is_loopback())),
        acceptor_(thread(0).io()) {
    if (const ErrorCode error = open_socket(acceptor_, protocol_)) {
      throw boost::system::system_error{error};
    }
    acceptor_.set_option(net::socket_base::reuse_address{true});
    acceptor_.bind(address);
    acceptor_.listen();
  }

  /// Throws std::system_error, and has then joined its threads.
  void start() {
    try {
      for (std::size_t number = 0; number < threads_.size(); ++number) {
        thread(number).start(fmt::format("http-{}", number));
      }
    } catch (const std::system_error&) {
      std::ranges::for_each(threads_, &HttpThread::stop);
      throw;
    }
    is_running_ = true;
    accept_after({});
  }

  /// 1. Close the port. 2. End the streams. 3. Wait for the open requests. 4. Join the threads.
  /// None ends before that, because a request on one thread may wait for work on another.
  void stop() {
    if (!std::exchange(is_running_, false)) {
      return;
    }
    await(thread(0), [this] { close_port(); });
    table_.await_first_requests(answer_time_at_stop);
    drain(answer_time_at_stop);
    // An open request may have become a stream meanwhile. Without a last event it would seem whole.
    drain(last_event_time_at_stop);
    std::ranges::for_each(threads_, &HttpThread::stop);
  }

  [[nodiscard]] std::uint16_t port() const { return acceptor_.local_endpoint().port(); }
  [[nodiscard]] HttpThread& thread(std::size_t number) { return *threads_[number]; }

 private:
  using Threads = std::vector<std::unique_ptr<HttpThread>>;

  [[nodiscard]] Threads make_threads(bool is_loopback) {
    Threads threads;
    for (const Callbacks& own : callbacks_) {
      threads.push_back(std::make_unique<HttpThread>(table_, HttpResponder{own, is_loopback}));
    }
    return threads;
  }

  void accept_after(base::Duration delay) {
    thread(0).run_after(delay, [this] { accept(); });
  }

  void accept() {
    if (!acceptor_.is_open()) {
      return;
    }
    for (int count = 0; count < accepts_a_round; ++count) {
      const int descriptor = ::accept4(acceptor_.native_handle(), nullptr, nullptr, SOCK_CLOEXEC);
      if (descriptor < 0 && (errno == EAGAIN || errno == ECONNABORTED)) {
        break;
      }
      if (descriptor < 0) {
        accept_after(std::chrono::seconds{1});  // there may be free descriptors by then
        return;
      }
      const ConnectionTable::Added added = table_.add();
      thread(added.handle.id.thread).serve(descriptor, protocol_, added.handle);
      if (added.awaited_thread) {
        // Otherwise the descriptors of evicted connections would pile up behind a slow thread.
        thread(*added.awaited_thread).run_after({}, [this] { accept_after({}); });
        return;
      }
    }
    acceptor_.async_wait(tcp::acceptor::wait_read, [this](ErrorCode) { accept(); });
  }

  /// A proxy that has sent a request cannot know that it has not run, if its connection is reset.
  /// So each connection that the system has accepted is served (G12).
  void close_port() {
    const int listener = acceptor_.native_handle();
    ignore_new_connections(listener);
    ::poll(nullptr, 0, handshake_time_at_stop.count());
    for (std::size_t count = 0; count < connections_max; ++count) {
      const int descriptor = ::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC);
      if (descriptor >= 0) {
        const ConnectionTable::Handle handle = table_.add().handle;
        thread(handle.id.thread).serve(descriptor, protocol_, handle);
      } else if (errno != ECONNABORTED) {
        break;
      }
    }
    ErrorCode ignored;
    acceptor_.close(ignored);
  }

  /// Ends the open streams, and waits at most `time` until all answers have left.
  void drain(base::Duration time) {
    for (std::size_t number = 0; number < threads_.size(); ++number) {
      thread(number).begin_drain(callbacks_[number].last_event);
    }
    for (const auto& each : threads_) {
      await(*each, [] {});  // so that a thread that is behind also gets the whole time
    }
    table_.drain(time);
  }

  /// Blocks until the thread has done all that it was given so far, and then `work`.
  static void await(HttpThread& thread, std::function<void()> work) {
    const auto task = std::make_shared<std::packaged_task<void()>>(std::move(work));
    const std::future<void> done = task->get_future();
    thread.run_after({}, [task] { (*task)(); });
    done.wait();
  }

  const std::vector<Callbacks>& callbacks_;
  const tcp protocol_;
  ConnectionTable table_;
  const Threads threads_;
  tcp::acceptor acceptor_;
  bool is_running_ = false;
};

std::size_t HttpServer::threads_for(std::size_t cores) {
  return std::clamp<std::size_t>(cores / 2, 1, 16);
}

HttpServer::HttpServer(std::string address, base::Random random)
    : address_(std::move(address)), random_(random) {}

HttpServer::~HttpServer() {
  stop();
}

base::Result<void> HttpServer::start(std::vector<Callbacks> threads) {
  callbacks_ = std::move(threads);
  auto parts = parse_host_port(address_);
  if (!parts) {
    return base::Error{base::Errc::invalid_argument,
                       fmt::format("http address '{}' must look like 127.0.0.1:9100", address_)};
  }
  if (parts->host == "localhost") {
    parts->host = "127.0.0.1";
  }
  ErrorCode not_numeric;
  const auto ip = net::ip::make_address(parts->host, not_numeric);
  if (not_numeric) {
    return base::Error{
        base::Errc::invalid_argument,
        fmt::format("http address '{}' must have a numeric host or localhost", address_)};
  }
  std::uint16_t bound_port = 0;
  try {
    server_ = std::make_unique<Server>(tcp::endpoint{ip, parts->port}, callbacks_, random_);
    bound_port = server_->port();
    server_->start();
  } catch (const boost::system::system_error& error) {
    server_.reset();
    return base::Error{code_of(error.code()),
                       fmt::format("http address {}: {}", address_, error.code().message())};
  } catch (const std::system_error& error) {
    server_.reset();
    return base::Error{
        base::Errc::limit_exceeded,
        fmt::format("cannot start {} HTTP threads: {}; lower the setting http-threads",
                    callbacks_.size(), error.what())};
  }
  const std::string host = ip.is_v6() ? "[" + parts->host + "]" : parts->host;
  address_ = fmt::format("{}:{}", host, bound_port);
  return {};
}

void HttpServer::stop() {
  if (server_ != nullptr) {
    server_->stop();
  }
}

RunAfter HttpServer::on_thread(std::size_t number) {
  return [this, number](base::Duration delay, std::function<void()> work) {
    server_->thread(number).run_after(delay, std::move(work));
  };
}

}  // namespace troupe::node
