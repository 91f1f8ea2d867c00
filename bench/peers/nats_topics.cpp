// bench-nats_topics PORT TOPICS COUNT: three connections subscribe to all topics of a nats-server
// on loopback, and a fourth publishes. Prints the seconds until each has all messages.

#include <utility>
// After <utility>, which old versions of Asio lack.
#include <asio.hpp>
#include <charconv>
#include <chrono>
#include <cstdio>
#include <functional>
#include <list>
#include <random>
#include <string>
#include <thread>
#include <unordered_map>
#include <vector>

#include "bench/figure.hpp"

namespace {

using troupe::bench::require;

class Connection {
 public:
  Connection(asio::io_context& context, std::uint16_t port) : socket_(context) {
    socket_.connect({asio::ip::address_v4::loopback(), port});
    send("CONNECT {\"verbose\":false}\r\n");
  }

  void send(const std::string& text) { asio::write(socket_, asio::buffer(text)); }

  void subscribe(std::size_t topics) {
    std::string text;
    for (std::size_t topic = 0; topic < topics; ++topic) {
      text += "SUB t" + std::to_string(topic) + " " + std::to_string(topic) + "\r\n";
      handlers_[topic] = [this](const std::string& body) {
        require(body.size() == 64, "a message is wrong");
        ++received_;
      };
    }
    send(text + "PING\r\n");
    while (line() != "PONG") {
    }
  }

  void receive(std::size_t count) {
    while (received_ < count) {
      if (const std::string_view head = line(); head.starts_with("MSG ")) {
        std::size_t subscription = 0;
        std::from_chars(&head[head.find(' ', 4) + 1], &head.back(), subscription);
        handlers_.at(subscription)(std::string{line()});
      }
    }
  }

 private:
  /// Valid until the next call.
  std::string_view line() {
    std::size_t end = input_.find('\n', read_);
    if (end == std::string::npos) {
      input_.erase(0, std::exchange(read_, 0));
      input_.reserve(1U << 16U);
      end = asio::read_until(socket_, asio::dynamic_buffer(input_), '\n') - 1;
    }
    const std::size_t begin = std::exchange(read_, end + 1);
    return std::string_view{input_}.substr(begin, end - begin - 1);
  }

  asio::ip::tcp::socket socket_;
  std::string input_;
  std::size_t read_ = 0;
  std::size_t received_ = 0;
  std::unordered_map<std::size_t, std::function<void(const std::string&)>> handlers_;
};

}  // namespace

int main(int argc, char** argv) {
  require(argc == 4, "usage: bench-nats_topics PORT TOPICS COUNT");
  const auto port = static_cast<std::uint16_t>(std::stoul(argv[1]));
  const std::size_t topics = std::stoul(argv[2]);
  const std::size_t count = std::stoul(argv[3]);
  asio::io_context context;
  std::list<Connection> subscribers;
  std::vector<std::jthread> readers;
  while (subscribers.size() < 3) {
    subscribers.emplace_back(context, port).subscribe(topics);
    readers.emplace_back(&Connection::receive, &subscribers.back(), count);
  }
  Connection publisher{context, port};
  std::minstd_rand random{port};
  const troupe::bench::Stopwatch watch;
  std::string batch;
  for (std::size_t i = 1; i <= count; ++i) {
    batch.append("PUB t").append(std::to_string(random() % topics)).append(" 64\r\n");
    batch.append(64, 'x').append("\r\n");
    if (i % 1'000 == 0 || i == count) {
      publisher.send(batch);
      batch.clear();
    }
  }
  readers.clear();
  std::printf("%f\n", watch.seconds());
}
