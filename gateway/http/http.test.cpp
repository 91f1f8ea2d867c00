#include "gateway/http/http.hpp"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <latch>
#include <thread>

#include "node/node.hpp"
#include "gateway/http/http_client.hpp"

namespace troupe::node {
namespace {

/// One TCP connection to 127.0.0.1.
class Connection {
 public:
  explicit Connection(const std::string& address) : socket_(::socket(AF_INET, SOCK_STREAM, 0)) {
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_addr.s_addr = ::htonl(INADDR_LOOPBACK);
    const int port = std::stoi(address.substr(address.rfind(':') + 1));
    to.sin_port = ::htons(static_cast<std::uint16_t>(port));
    is_open_ = ::connect(socket_, reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0;
  }
  ~Connection() { ::close(socket_); }
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  /// Everything until the other side closes.
  std::string talk(const std::string& request) {
    std::string answer;
    if (!is_open_ || ::send(socket_, request.data(), request.size(), MSG_NOSIGNAL) !=
                         static_cast<ssize_t>(request.size())) {
      return "no connection";
    }
    char buffer[4096];
    for (ssize_t n = 0; (n = ::recv(socket_, buffer, sizeof buffer, 0)) > 0;) {
      answer.append(buffer, static_cast<std::size_t>(n));
    }
    return answer;
  }
  [[nodiscard]] bool is_open() const { return is_open_; }

 private:
  int socket_;
  bool is_open_ = false;
};

class HttpServerTest : public ::testing::Test {
 protected:
  HttpServerTest() { start(); }
  void start() {
    const auto started = server.start({callbacks, callbacks, callbacks});
    ASSERT_TRUE(started.ok()) << started.error().text();
  }
  std::string get(const std::string& path, const std::string& host = "127.0.0.1") {
    return Connection{server.address()}.talk("GET " + path + " HTTP/1.1\r\nHost: " + host +
                                             "\r\n\r\n");
  }
  static std::string body_of(const std::string& answer) {
    const auto end = answer.find("\r\n\r\n");
    return end == std::string::npos ? "" : answer.substr(end + 4);
  }

  std::atomic<bool> is_ready{true};
  HttpServer::Callbacks callbacks{
      .health =
          [this] {
            return control::HealthReply{
                .live = true, .ready = is_ready, .reason = "joining the cluster"};
          },
      .metrics = [] { return std::string{"troupe_actors 3\n"}; }};
  HttpServer server{"127.0.0.1:0", base::Random{1}};
};

TEST_F(HttpServerTest, ReportsThatTheNodeIsReady) {
  for (const char* path : {"/livez", "/readyz", "/readyz?verbose"}) {
    const std::string answer = get(path);
    EXPECT_TRUE(answer.starts_with("HTTP/1.1 200 ")) << answer;
    EXPECT_EQ(body_of(answer), "ok\n");
  }
}

TEST_F(HttpServerTest, ReportsWhyTheNodeIsNotReady) {
  is_ready = false;
  const std::string answer = get("/readyz");
  EXPECT_TRUE(answer.starts_with("HTTP/1.1 503 ")) << answer;
  EXPECT_EQ(body_of(answer), "joining the cluster\n");
  EXPECT_TRUE(get("/livez").starts_with("HTTP/1.1 200 "));
}

TEST_F(HttpServerTest, ServesTheMetrics) {
  const std::string answer = get("/metrics");
  EXPECT_NE(answer.find("version=0.0.4"), std::string::npos) << answer;
  EXPECT_EQ(body_of(answer), "troupe_actors 3\n");
}

TEST_F(HttpServerTest, ServesNothingElse) {
  EXPECT_TRUE(get("/").starts_with("HTTP/1.1 404 "));
  EXPECT_TRUE(get("/metrics/../x").starts_with("HTTP/1.1 404 "));
  Connection poster{server.address()};
  EXPECT_TRUE(poster.talk("DELETE /livez HTTP/1.1\r\nHost: localhost\r\n\r\n")
                  .starts_with("HTTP/1.1 405 "));
}

TEST_F(HttpServerTest, RefusesOtherHostNamesOnLoopback) {
  for (const char* own : {"localhost", "LOCALHOST", "localhost:9100", "127.0.0.1:80", "[::1]:80"}) {
    EXPECT_TRUE(get("/livez", own).starts_with("HTTP/1.1 200 ")) << own;
  }
  for (const char* other : {"example.org", "localhost.example.org:80", "", "127.evil.org"}) {
    EXPECT_TRUE(get("/livez", other).starts_with("HTTP/1.1 403 ")) << other;
  }
}

TEST_F(HttpServerTest, ClosesInvalidRequests) {
  for (const std::string& bytes :
       {std::string{"\x16\x03\x01 hello\r\n\r\n"},
        "GET /" + std::string(10'000, 'a') + " HTTP/1.1\r\n\r\n",
        std::string{"POST /livez HTTP/1.1\r\nHost: localhost\r\nContent-Length: 5\r\n\r\nhello"}}) {
    const std::string answer = Connection{server.address()}.talk(bytes);
    EXPECT_FALSE(answer.starts_with("HTTP/1.1 200 ")) << answer;
  }
  EXPECT_TRUE(get("/livez").starts_with("HTTP/1.1 200 "));
}

TEST_F(HttpServerTest, KeepsTheRulesOfHttp) {
  const std::string host = "\r\nHost: localhost\r\n";
  const std::pair<std::string, const char*> rows[] = {
      {"GET /livez HTTP/1.1" + host, " GMT\r\n"},
      {"PUT /livez HTTP/1.1" + host, "\r\nAllow: GET, HEAD\r\n"},
      {"\r\nGET /livez HTTP/1.1" + host, "HTTP/1.1 200 OK\r\n"},
      {"GET HTTP://localhost/livez HTTP/1.1\r\nHost: other.test\r\n", "HTTP/1.1 200 "},
      {"GET http://other.test/livez HTTP/1.1" + host, "HTTP/1.1 403 "},
      {"GET /livez HTTP/1.1" + host + "Host: other.test\r\n", "HTTP/1.1 400 "},
      {"GET /livez HTTP/1.1" + host + "Transfer-Encoding: gzip\r\n", "HTTP/1.1 400 "}};
  for (const auto& [request, wanted] : rows) {
    const std::string answer = Connection{server.address()}.talk(request + "\r\n");
    EXPECT_NE(answer.find(wanted), std::string::npos) << request << answer;
  }
}

TEST_F(HttpServerTest, ReportsAnAddressInUse) {
  HttpServer second{server.address(), base::Random{1}};
  const auto started = second.start({callbacks});
  ASSERT_FALSE(started.ok());
  EXPECT_EQ(started.error().code, base::Errc::address_in_use);
  EXPECT_NE(started.error().context.find(server.address()), std::string::npos);
}

TEST_F(HttpServerTest, CanBeStoppedTwiceAndWithOpenConnections) {
  Connection idle{server.address()};
  EXPECT_TRUE(idle.is_open());
  EXPECT_TRUE(get("/livez").starts_with("HTTP/1.1 200 "));
  const std::string address = server.address();
  server.stop();
  server.stop();
  EXPECT_FALSE(Connection{address}.is_open());
}

TEST_F(HttpServerTest, ServesConnectionsAtTheSameTime) {
  std::latch all_have_come{3};
  callbacks.metrics = [&] {
    all_have_come.arrive_and_wait();
    return std::string{"met"};
  };
  HttpServer own{"127.0.0.1:0", base::Random{1}};
  ASSERT_TRUE(own.start({callbacks, callbacks, callbacks}).ok());
  Connection connections[]{Connection{own.address()}, Connection{own.address()},
                           Connection{own.address()}};
  // Once this later one is answered, the three are accepted.
  EXPECT_EQ(body_of(Connection{own.address()}.talk("GET http://localhost/livez HTTP/1.1\r\n\r\n")),
            "ok\n");
  std::vector<std::jthread> clients;
  for (Connection& connection : connections) {
    clients.emplace_back([&connection] {
      EXPECT_EQ(body_of(connection.talk("GET http://localhost/metrics HTTP/1.1\r\n\r\n")), "met");
    });
  }
}

TEST_F(HttpServerTest, EndsAStreamThatBeginsWhileItStops) {
  HttpServer own{"127.0.0.1:0", base::Random{1}};
  std::vector<std::shared_ptr<HttpExchange>> requests;
  std::latch both_have_come{1};
  const std::function<void()> begin_second_after_first = [&] {
    if (requests[0]->is_open()) {
      own.on_thread(0)({}, begin_second_after_first);
    } else {
      requests[1]->begin_events("hello");
    }
  };
  callbacks.last_event = "goodbye";
  callbacks.request = [&](const std::shared_ptr<HttpExchange>& request) {
    requests.push_back(request);
    if (requests.size() == 2) {
      requests[0]->begin_events("hello");
      begin_second_after_first();
      both_have_come.count_down();
    }
  };
  ASSERT_TRUE(own.start({callbacks}).ok());
  const auto follow = [&] {
    EXPECT_EQ(body_of(Connection{own.address()}.talk("GET http://localhost/ HTTP/1.1\r\n\r\n")),
              "5\r\nhello\r\n7\r\ngoodbye\r\n0\r\n\r\n");
  };
  const std::jthread one{follow};
  const std::jthread other{follow};
  both_have_come.wait();
  own.stop();
}

TEST(HttpServerThreads, FollowTheCores) {
  const std::pair<std::size_t, std::size_t> rows[]{{1, 1}, {3, 1}, {4, 2}, {16, 8}, {192, 16}};
  for (const auto& [cores, threads] : rows) {
    EXPECT_EQ(HttpServer::threads_for(cores), threads) << cores;
  }
}

/// For the sanitizers, under which the scripts of cluster-tests/gateway do not run.
TEST_F(HttpServerTest, OfANodeEndsWithOpenRequestsAndStreams) {
  server.stop();  // for its port
  Node node{Config{.name = "n1",
                   .listen = "tcp://127.0.0.1:0",
                   .store = "temporary:",
                   .workers = 2,
                   .http = server.address(),
                   .demo = true,
                   .http_threads = 3}};
  ASSERT_TRUE(node.wait_until_ready(std::chrono::seconds{60}).ok());
  const auto post = [this](const std::string& path) {
    const std::string url = "http://" + server.address() + "/v1/" + path + "?timeout=60s";
    HttpPost request{url, {{"Content-Type", "application/json"}}, "{}"};
    request.wait_for(std::chrono::seconds{60});
    return request.answer().value_or(HttpAnswer{}).status;
  };
  const std::jthread reader{[this] { get("/v1/topics/room"); }};
  const std::jthread asker{[&] {
    while (post("ask/counter/b/Increment") == 204) {
    }
  }};
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(post("send/counter/a/Increment"), 202);
    EXPECT_EQ(post("ask/counter/a/Get"), 200);
    EXPECT_EQ(post("topics/room/Line"), 202);
  }
  (void)node.leave();
  EXPECT_EQ(post("ask/counter/a/Get"), 0);
}

TEST(HttpServerAddress, MustBeOneOfThisMachine) {
  for (const char* address : {"", "9100", "127.0.0.1", "127.0.0.1:", "127.0.0.1:70000",
                              "example.org:80", "192.0.2.1:80"}) {
    HttpServer server{address, base::Random{1}};
    const auto started = server.start({HttpServer::Callbacks{}});
    ASSERT_FALSE(started.ok()) << address;
    EXPECT_EQ(started.error().code, base::Errc::invalid_argument) << started.error().text();
  }
}

}  // namespace
}  // namespace troupe::node
