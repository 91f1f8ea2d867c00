// The jobs of a pool with Routing::by_key, on three nodes with two workers each.

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "cluster-tests/harness/fixture.hpp"
#include "protocol/batch_protocol.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::harness::keyed_jobs {
namespace {

using namespace std::chrono_literals;
namespace control = node::control;

struct Download {
  static constexpr bool idempotent = true;
  std::string host;
  int number = 0;
  base::Duration time{};
  static constexpr auto key = &Download::host;
  TROUPE_MESSAGE(Download, host, number, time)
};

struct Host {
  std::vector<int> numbers;  ///< as they began
  std::vector<base::TimePoint> times;
  std::string node;  ///< of the last one
  int running = 0;
  int running_max = 0;
};
using Hosts = std::map<std::string, Host>;

class Downloader : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Download>;
  explicit Downloader(Hosts& hosts) : hosts_(hosts) {}
  actors::Task<> on(Download m) {
    Host& host = hosts_[m.host];
    host.numbers.push_back(m.number);
    host.times.push_back(now());
    host.node = system().node().name;
    host.running_max = std::max(host.running_max, ++host.running);
    co_await delay(m.time);
    --host.running;
  }

 private:
  Hosts& hosts_;
};

class KeyedJobs : public WorldTest {
 protected:
  using Numbers = std::vector<int>;

  KeyedJobs() : WorldTest({.demo = false, .shares_store = true}) {}
  void SetUp() override {
    world.prepare = [this](node::Node& node) {
      node.host<Downloader>("pool", {.workers = 2, .routing = actors::Routing::by_key},
                            std::ref(hosts_));
    };
    ASSERT_TRUE(world.start_all()) << world.differences();
    world.run_for(2s);
  }
  template <class M>
  auto ask(const M& message, const std::string& name = control::actor_name) {
    const actors::ActorRef<actors::Protocol<M>> to{
        world.node(world.running().front()).find_any(name)};
    return world.finish(to.ask(message, 20s));
  }
  /// A batch with the name of the host.
  void submit(const std::string& host, int count, base::Duration first,
              base::Duration others = {}) {
    control::SubmitBatch all{.to = "pool", .message = "Download", .attempts = 3};
    for (int i = 0; i < count; ++i) {
      all.messages.push_back(base::to_wire_by_name(Download{host, i, i == 0 ? first : others}));
    }
    ASSERT_TRUE(ask(all, "system/batch/" + host).ok());
    world.run_for(200ms);
  }
  void tell(const Download& message) {
    EXPECT_EQ(world.node("n1").find<Downloader>("pool").tell(message), base::Outcome::accepted);
  }
  bool await(const std::string& host, std::size_t count) {
    return world.run_until([&] { return hosts_[host].numbers.size() >= count; }, 2min);
  }

  Hosts hosts_;
};

TEST_F(KeyedJobs, ThatWaitForTheirKeyTakeNoWorkerAndAreShown) {
  submit("slow", 30, 1h);
  for (const char* host : {"a", "b", "c", "d", "e"}) {
    submit(host, 1, 1h);
    EXPECT_EQ(hosts_[host].running, 1) << host;
  }
  const std::string verdict = ask(control::Why{"pool"}).value().verdict;
  EXPECT_NE(verdict.find("routing key: 29"), std::string::npos) << verdict;
  ASSERT_TRUE(ask(control::SteerJob{.index = 0, .cancels = true}, "system/batch/slow").ok());
  ASSERT_TRUE(await("slow", 30));
  EXPECT_TRUE(std::ranges::is_sorted(hosts_["slow"].numbers));
}

TEST_F(KeyedJobs, KeepTheRateAfterASlowOne) {
  ASSERT_TRUE(ask(control::SteerPool{.pool = "pool", .jobs_per_second = 5}).ok());
  submit("a", 12, 5s);
  ASSERT_TRUE(await("a", 12));
  const std::vector<base::TimePoint>& times = hosts_["a"].times;
  for (std::size_t at = 1; at < times.size(); ++at) {
    EXPECT_GT(times[at] - times[at - 1], 150ms) << at;
  }
}

TEST_F(KeyedJobs, KeepTheirOrderWithMessagesOfTheirKey) {
  submit("a", 4, 1s, 10ms);
  tell({"a", 100});
  EXPECT_TRUE(ask(Download{"a", 101}, "pool").ok());
  EXPECT_EQ(hosts_["a"].numbers, (Numbers{0, 1, 2, 3, 100, 101}));
  tell({"b", 100, 1s});
  tell({"b", 101, 1s});
  submit("b", 2, 10ms);
  ASSERT_TRUE(await("b", 4));
  EXPECT_EQ(hosts_["b"].numbers, (Numbers{100, 101, 0, 1}));
}

TEST_F(KeyedJobs, StarveNoAskByTheirNumberOrByAPause) {
  submit("a", 100, 1s, 1s);
  EXPECT_TRUE(ask(Download{"a", 100}, "pool").ok());
  world.run_for(100ms);
  ASSERT_TRUE(ask(control::SteerPool{.pool = "pool", .pauses = true}).ok());
  const std::size_t begun = hosts_["a"].numbers.size();
  EXPECT_TRUE(ask(Download{"a", 101}, "pool").ok());
  world.run_for(5s);
  EXPECT_EQ(hosts_["a"].numbers.size(), begun + 1);
}

TEST_F(KeyedJobs, RunOneByOneAndInOrderAmongStreamsOfMessages) {
  const std::string names = "abcdefgh";
  for (const char name : names) {
    submit({name}, 20, 2s, 30ms);
  }
  for (int number = 100; number < 160; ++number) {
    for (const char name : names) {
      tell({{name}, number, 1ms * world.random().below(30)});
    }
    world.run_for(1ms * world.random().below(80));
  }
  for (const char name : names) {
    ASSERT_TRUE(await({name}, 80)) << name;
    Host& host = hosts_[{name}];
    std::stable_partition(host.numbers.begin(), host.numbers.end(), [](int n) { return n < 100; });
    EXPECT_TRUE(std::ranges::is_sorted(host.numbers)) << name;
    EXPECT_EQ(host.running_max, 1) << name;
  }
}

TEST_F(KeyedJobs, GoOnAfterTheDeathOfTheNodeThatHasTheirKey) {
  submit("a", 10, 5s);
  world.crash(hosts_["a"].node);
  EXPECT_TRUE(await("a", 11));
}

}  // namespace
}  // namespace troupe::harness::keyed_jobs
