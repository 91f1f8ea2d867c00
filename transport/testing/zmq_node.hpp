#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/clock.hpp"
#include "base/driver.hpp"
#include "transport/address.hpp"
#include "transport/testing/recording_sink.hpp"
#include "transport/zmq/zmq_transport.hpp"

namespace troupe::transport::testing {

struct NodeOptions {
  std::uint64_t incarnation = 1;
  std::string cluster = "c";
  std::string listen = "tcp://127.0.0.1:0";
  std::string advertise;
  EngineOptions engine;
  int workers = 0;  ///< threads that look after the sockets, as those of a node do
  bool may_spin = false;
  const base::Clock* clock = nullptr;  ///< null: that of the machine
};

/// A transport over ZeroMQ, and a sink that notes what it hears.
struct Node {
  explicit Node(const std::string& name, const NodeOptions& options = {})
      : transport(make_zmq_transport({.listen = options.listen,
                                      .advertise = options.advertise,
                                      .seed = options.incarnation,
                                      .engine = options.engine,
                                      .may_spin = options.may_spin},
                                     options.clock != nullptr ? *options.clock : clock)) {
    const auto started =
        transport->start({.cluster = options.cluster, .id = {name, options.incarnation}}, sink);
    EXPECT_TRUE(started.ok()) << (started.ok() ? "" : started.error().text());
    for (int i = 0; i < options.workers; ++i) {
      workers.emplace_back([this](const std::stop_token& stop) { work(stop); });
    }
  }
  ~Node() { transport->stop(0); }

  void work(const std::stop_token& stop) {
    base::Driver& driver = *transport->driver();
    bool is_poll_due = false;
    base::Driver::is_poll_due = &is_poll_due;
    while (!stop.stop_requested()) {
      (void)driver.wait(std::chrono::milliseconds{1});
      do {
        driver.poll();
      } while (std::exchange(is_poll_due, false));
    }
  }

  [[nodiscard]] std::uint16_t port() const { return parse_address(transport->address())->port; }
  [[nodiscard]] bool wait_up(const std::string& id) {
    return sink.wait([&](auto& state) { return std::ranges::contains(state.ups, id); });
  }
  [[nodiscard]] bool wait_connected(const std::string& id, bool connected) {
    return sink.wait([&](auto& state) {
      return state.connected.contains(id) && state.connected.at(id) == connected;
    });
  }

  const base::SteadyClock clock;
  RecordingSink sink;
  std::unique_ptr<Transport> transport;
  std::vector<std::jthread> workers;
};

/// Connects two nodes. `a_id` is such as "a#1".
inline void meet(Node& a, const std::string& a_id, Node& b, const std::string& b_id) {
  a.transport->connect(b.transport->address());
  ASSERT_TRUE(a.wait_connected(b_id, true));
  ASSERT_TRUE(b.wait_connected(a_id, true));
}

}  // namespace troupe::transport::testing
