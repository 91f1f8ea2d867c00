// A program with its own copy of each library that Troupe uses. It takes the flags of a node, runs
// jobs, asks an actor through the node's gateway on --port, and exits with 0 if all is right.

// clang-format off
#include <utility>  // Boost 1.74 needs it first
// clang-format on

#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>
#include <toml++/toml.h>

#include <CLI/CLI.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http.hpp>
#include <clocale>
#include <iostream>
#include <latch>
#include <nlohmann/json.hpp>
#include <troupe/spdlog.hpp>
#include <troupe/troupe.hpp>
#include <zmq.hpp>

namespace {

using namespace std::chrono_literals;

constexpr int jobs = 100;
std::latch open_jobs{jobs};

struct Job {
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Job)
};
struct Total {
  using Reply = double;
  double price = 0;
  int rows = 0;
  TROUPE_MESSAGE(Total, price, rows)
};

struct Worker : troupe::Actor {
  using Protocol = troupe::Protocol<Job>;
  void on(const Job& /*job*/) { open_jobs.count_down(); }
};

struct Shop : troupe::Actor {
  using Protocol = troupe::Protocol<Total>;

  static troupe::Task<double> cached(double price) { co_return price; }
  troupe::Task<double> on(Total total) {
    for (int job = 0; job < jobs; ++job) {
      deliver(find<Worker>("workers"), Job{});
    }
    double sum = 0;
    for (int row = 0; row < total.rows; ++row) {
      sum += co_await cached(total.price);
    }
    co_return sum;
  }
  void on(const troupe::Undelivered& /*job*/) {}
  TROUPE_STATE()
};

std::string post(std::uint16_t port, const char* path, const std::string& body) {
  namespace http = boost::beast::http;
  boost::asio::io_context io;
  boost::asio::ip::tcp::socket socket{io};
  socket.connect({boost::asio::ip::address_v4::loopback(), port});
  http::request<http::string_body> request{http::verb::post, path, 11, body};
  request.set(http::field::host, "127.0.0.1");
  request.set(http::field::content_type, "application/json");
  request.prepare_payload();
  http::write(socket, request);
  boost::beast::flat_buffer buffer;
  http::response<http::string_body> response;
  http::read(socket, buffer, response);
  return response.body();
}

}  // namespace

int main(int argc, char** argv) {
  (void)std::setlocale(LC_ALL, "");  // NOLINT(concurrency-mt-unsafe): no other thread runs yet
  const auto config = troupe::Config::from_command_line(argc, argv, troupe::Config::with_arguments);
  CLI::App flags;
  std::uint16_t port = 0;
  flags.add_option("--port", port)->required();
  flags.parse(std::vector<std::string>{config.arguments.rbegin(), config.arguments.rend()});
  zmq::context_t context;
  const zmq::socket_t socket{context, zmq::socket_type::pair};
  const auto logger = spdlog::stdout_logger_mt("own");

  troupe::Node node{config};
  node.host<Shop>("shop");
  node.host<Worker>("workers", {.workers = 2});
  node.start().value();
  node.wait_until_ready(60s).value();
  // The lines so far have passed Troupe's spdlog. Those of the node's end pass the program's.
  const troupe::LogHook hook{troupe::to_spdlog(logger)};
  const int rows = toml::parse("rows = 300_001")["rows"].value_or(0);
  const nlohmann::json order{{"price", 1.5}, {"rows", rows}};
  const std::string reply = post(port, "/v1/ask/shop/Total?timeout=60s", order.dump());
  if (nlohmann::json::parse(reply) != 1.5 * rows) {
    std::cout << "wrong reply: " << reply << '\n';
    return 1;
  }
  open_jobs.wait();
  (void)node.leave();
  logger->info("Boost {}, CLI11 {}, spdlog {}", BOOST_LIB_VERSION, CLI11_VERSION, SPDLOG_VERSION);
}
