#include "registry/messages.hpp"

#include <gtest/gtest.h>

#include <cstdlib>
#include <string>

#include "base/random.hpp"
#include "registry/cluster.hpp"

namespace troupe::registry {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr base::TimePoint start_time{seconds{1}};

std::uint64_t seed_of_run() {
  const char* const text = std::getenv("TROUPE_SEED");
  return text == nullptr ? 1 : std::strtoull(text, nullptr, 0);
}

Member up(const std::string& name, std::uint64_t incarnation) {
  return {.id = {name, incarnation},
          .address = "tcp://" + name,
          .labels = {},
          .state = MemberState::up};
}

Record bound_record() {
  Record record;
  record.name = "hits";
  record.epoch = 1'000'001;
  record.holder = {"n2", 7};
  record.actor = {5};
  record.state = NameState::bound;
  record.kind = "counter";
  record.claim = {{"n2", 7}, 3};
  return record;
}

/// The node n1, which is ready and has a link to the member n2.
class WithPeer : public ::testing::Test {
 protected:
  WithPeer() : cluster_({{"n1", 5}, "tcp://n1", {}}, {}, base::Random{1}) {
    (void)cluster_.start(now_);
    (void)cluster_.on_link_up(peer_, "tcp://n2", now_);
    (void)cluster_.on_message(peer_, encode_message(State{up("n2", 7), true, {}}), now_);
  }
  base::NodeId peer_{"n2", 7};
  base::TimePoint now_ = start_time;
  Cluster cluster_;
};

TEST_F(WithPeer, CountsAndIgnoresInvalidMessages) {
  const base::Bytes unknown_kind = base::to_wire(99);
  base::Bytes too_long = encode_message(Nudge{3});
  too_long.push_back(std::byte{0});
  base::Bytes cut = encode_message(State{up("n2", 7), true, {}});
  cut.pop_back();
  Member stateless = up("n3", 1);
  stateless.state = static_cast<MemberState>(77);
  const base::Bytes bodies[] = {{},
                                unknown_kind,
                                too_long,
                                cut,
                                encode_message(News{{stateless}}),
                                encode_message(Nudge{~std::uint64_t{0}})};
  std::uint64_t malformed = 0;
  for (const base::Bytes& body : bodies) {
    const Effects effects = cluster_.on_message(peer_, body, now_);
    EXPECT_TRUE(effects.sends.empty() && effects.events.empty());
    EXPECT_EQ(cluster_.stats().malformed, ++malformed);
  }
}

/// One message of each kind.
std::vector<base::Bytes> samples() {
  return {encode_message(State{up("n2", 7), true, {up("n3", 1)}}),
          encode_message(Ping{4, {up("n3", 1)}}),
          encode_message(Ack{4, {}}),
          encode_message(PingRequest{4, {"n3", 1}, {}}),
          encode_message(PingResult{4, true, {}}),
          encode_message(News{{up("n1", 5)}}),
          encode_message(Nudge{7})};
}

TEST_F(WithPeer, SurvivesGarbage) {
  const std::uint64_t seed = seed_of_run();
  RecordProperty("seed", std::to_string(seed));
  base::Random random{seed};
  const std::vector<base::Bytes> good = samples();
  for (int round = 0; round < 4000; ++round) {
    base::Bytes body = good[random.below(good.size())];
    const std::uint64_t changes = random.below(4);
    for (std::uint64_t i = 0; i < changes && !body.empty(); ++i) {
      switch (random.below(4)) {
        case 0: body[random.below(body.size())] = static_cast<std::byte>(random.next()); break;
        case 1: body.resize(random.below(body.size() + 1)); break;
        case 2: body.push_back(static_cast<std::byte>(random.next())); break;
        default: body.erase(body.begin() + static_cast<std::ptrdiff_t>(random.below(body.size())));
      }
    }
    now_ += milliseconds{1};
    (void)cluster_.on_message(random.chance(0.9) ? peer_ : base::NodeId{"n4", random.below(3)},
                              body, now_);
    if (random.chance(0.1)) {
      (void)cluster_.tick(now_);
    }
  }
  EXPECT_GT(cluster_.stats().malformed, 500U);
}

TEST(Messages, SurviveARoundTrip) {
  const State sent{up("n2", 7), true, {up("n3", 1)}, {.founded = 5, .number = 9}};
  const base::Bytes body = encode_message(sent);
  base::WireReader in{body};
  std::uint64_t kind = 0;
  ASSERT_TRUE(in.unsigned_integer(kind, 255));
  EXPECT_EQ(kind, 1U);
  State back;
  ASSERT_TRUE(decode_message(in, back));
  EXPECT_EQ(encode_message(back), body);
  EXPECT_EQ(back.store, sent.store);
}

TEST(Messages, AcceptTheStoreRequestThatWritesATree) {
  for (const std::string& name : {std::string{"plant/a"}, std::string(253, 'x') + "/a"}) {
    Cluster cluster({{"n1", 1}, "tcp://n1", {}}, {}, base::Random{1});
    const base::TimePoint now{seconds{1}};
    (void)cluster.note({.name = name}, now);
    const StoreRequest request = cluster.start(now).store.value();
    EXPECT_EQ(request.puts.size(), 1U);
    EXPECT_TRUE(is_valid(request));
  }
}

TEST(Messages, RefuseStoreRequestsWithInvalidRecords) {
  const auto request = [](const Record& record) {
    return StoreRequest{.number = 1, .puts = {{record}}};
  };
  EXPECT_TRUE(is_valid(request(bound_record())));
  Record nameless = bound_record();
  nameless.name.clear();
  EXPECT_FALSE(is_valid(request(nameless)));
  Record endless = bound_record();
  endless.epoch = ~std::uint64_t{0};
  EXPECT_FALSE(is_valid(request(endless)));
  EXPECT_FALSE(is_valid(StoreRequest{.number = 0}));
}

}  // namespace
}  // namespace troupe::registry
