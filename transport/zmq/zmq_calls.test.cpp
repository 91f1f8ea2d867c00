#include <gtest/gtest.h>
#include <poll.h>

#include <atomic>
#include <cerrno>
#include <csignal>

#include "transport/client.hpp"
#include "transport/testing/zmq_node.hpp"

static std::atomic<bool> are_polls_interrupted{false};
static std::atomic<int> interrupted_polls{0};

/// Replaces the C library's function, also for libzmq. On threads that take signals, it fails at
/// random as if one had come.
extern "C" int poll(pollfd* descriptors, nfds_t count, int timeout_ms) {
  if (are_polls_interrupted) {
    thread_local troupe::base::Random random{1};
    sigset_t blocked{};
    pthread_sigmask(SIG_BLOCK, nullptr, &blocked);
    if (sigismember(&blocked, SIGALRM) == 0 && random.chance(0.5)) {
      ++interrupted_polls;
      errno = EINTR;
      return -1;
    }
  }
  const timespec timeout{timeout_ms / 1000, timeout_ms % 1000 * 1'000'000L};
  return ppoll(descriptors, count, timeout_ms < 0 ? nullptr : &timeout, nullptr);
}

namespace troupe::transport {
namespace {

void talk_to_a_node_and_a_client() {
  testing::Node a{"a", {.workers = 1}};
  testing::Node b{"b", {.workers = 1}};
  ASSERT_NO_FATAL_FAILURE(testing::meet(a, "a#1", b, "b#1"));
  const base::TimePoint deadline = a.clock.now() + std::chrono::seconds{30};
  const auto client = Client::connect(
      {.addresses = {b.transport->address()}, .cluster = "c", .name = "client"}, a.clock, deadline);
  ASSERT_TRUE(client.ok()) << client.error().text();
  for (std::uint64_t i = 1; i <= 20; ++i) {
    const base::Bytes record = testing::text_record("text");
    ASSERT_EQ(a.sink.link("b")->send(Lane::data, record), base::Outcome::accepted);
    ASSERT_TRUE(client.value()->send(record, deadline).ok());
    ASSERT_TRUE(b.sink.wait([&](auto& state) { return state.records_received == 2 * i; }));
  }
}

TEST(ZmqCalls, GoOnAfterSignals) {
  are_polls_interrupted = true;
  for (int round = 0; round < 5; ++round) {
    talk_to_a_node_and_a_client();
  }
  are_polls_interrupted = false;
  EXPECT_GT(interrupted_polls, 100);
}

}  // namespace
}  // namespace troupe::transport
