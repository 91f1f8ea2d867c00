#include <gtest/gtest.h>

#include <array>
#include <map>
#include <set>

#include "actors/cell/actor_cell.hpp"
#include "node/testing/cluster.hpp"

// Waiting senders, topics and keyed pools × consumers × what happens to either end. Each item
// arrives once and in order, or its loss is reported.

namespace troupe::places::flows {
namespace {

using namespace std::chrono_literals;
using actors::Overflow;
using actors::Task;
using base::Outcome;

struct Item {
  static constexpr int priority = 3;
  int number = 0;
  int user = 0;
  std::string load{};
  static constexpr auto key = &Item::user;
  TROUPE_MESSAGE(Item, number, user, load)
};
struct Wake {
  TROUPE_MESSAGE(Wake)
};
struct Feed {
  int items = 0;
  bool wants_receipts = false;
  TROUPE_MESSAGE(Feed, items, wants_receipts)
};

struct Consumer {
  const char* name;
  base::Duration step;
  actors::SpawnOptions options{};
  std::size_t item_bytes = 0;
};

std::vector<Consumer> consumers() {
  return {{"quick", 0ms},
          {"slow", 20ms},
          {"small", 20ms, {.mailbox_messages_max = 10}},
          {"large items", 20ms, {.mailbox_messages_max = 500}, 20'000},
          {"bytes", 20ms, {.mailbox_bytes_max = 4'000}},
          {"priority", 20ms, {.mailbox_messages_max = 10, .mailbox_by_priority = true}},
          {"drop_oldest", 20ms, {.mailbox_messages_max = 10, .overflow = Overflow::drop_oldest}},
          {"drop_newest", 20ms, {.mailbox_messages_max = 10, .overflow = Overflow::drop_newest}},
          {"forgetful", 20ms, {.mailbox_messages_max = 10, .keep_mailbox = false}}};
}

enum class Event : std::uint8_t {
  none,
  restarts,
  stops,  ///< as in a sleep, its next message wakes it
  moves,
  dies,
  freezes,
  sender_leaves,
  sender_dies,
};
constexpr std::array event_names{"none", "restarts", "stops",         "moves",
                                 "dies", "freezes",  "sender_leaves", "sender_dies"};

/// What outlives the actors.
struct Diary {
  Consumer consumer;
  bool subscribes = false;
  bool throws_next = false;
  std::vector<int> lines{};  ///< numbers of items, and counts of Missed with a minus
  std::uint32_t queued_most = 0;
  int accepted = 0;
  std::optional<Outcome> end{};
  base::Duration longest_wait{};
};

class Taker : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Item, Wake, actors::Missed>;
  explicit Taker(Diary* diary) : diary_(*diary) {}
  void on_start() override {
    if (diary_.subscribes) {
      subscribe<Item>("items");
    }
  }
  Task<> on(Item m) {
    if (m.user == 0) {
      diary_.lines.push_back(m.number);
    }
    diary_.queued_most = std::max(diary_.queued_most, cell().queued());
    if (std::exchange(diary_.throws_next, false)) {
      throw std::runtime_error{"a bad item"};
    }
    co_await delay(diary_.consumer.step);
  }
  void on(const Wake& /*unused*/) {}
  void on(const actors::Missed& m) { diary_.lines.push_back(-static_cast<int>(m.count)); }

 private:
  Diary& diary_;
};

class Feeder : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Feed>;
  explicit Feeder(Diary* diary) : diary_(*diary) {}
  Task<> on(Feed m) {
    const auto to = find<Taker>("taker/1");
    Item item{.load = std::string(diary_.consumer.item_bytes, 'x')};
    Outcome outcome = Outcome::accepted;
    while (outcome == Outcome::accepted && ++item.number <= m.items) {
      const base::TimePoint began = now();
      actors::Send sending =
          m.wants_receipts && item.number > m.items - 50 ? to.send(item) : to.tell_when_room(item);
      outcome = co_await sending;
      diary_.accepted += outcome == Outcome::accepted ? 1 : 0;
      diary_.longest_wait = std::max(diary_.longest_wait, now() - began);
    }
    diary_.end = outcome;
  }

 private:
  Diary& diary_;
};

/// The consumer begins on n2. It is `near` if it shares the sender's node, at least in the end.
class Flow {
 public:
  Flow(std::uint64_t seed, Diary first, Event what, bool near)
      : diary(std::move(first)),
        cluster(seed, [this](node::Node& node) { prepare(node); }),
        event(what),
        is_near(near) {
    cluster.allow_exception("a bad item");
    EXPECT_TRUE(cluster.ask(taker(), Wake{}).ok());
    if (loses_node()) {
      host(is_near ? "n3" : "n1");
    }
  }

  [[nodiscard]] bool loses_node() const { return event >= Event::moves && event <= Event::freezes; }
  [[nodiscard]] bool is_violent() const {
    return event == Event::dies || event == Event::freezes || event == Event::sender_dies;
  }
  node::Node& sender() { return cluster.node(is_near && !loses_node() ? "n2" : "n3"); }
  actors::ActorRef<Taker> taker() { return cluster.node("n1").find<Taker>("taker/1"); }

  void strike() {
    switch (event) {
      case Event::none: return;
      case Event::restarts: diary.throws_next = true; return;
      case Event::stops: return cluster.node("n1").stop("taker/1");
      case Event::moves: return cluster.drain("n2");
      case Event::dies: return cluster.kill("n2");
      case Event::freezes: return cluster.freeze("n2");
      case Event::sender_leaves: return cluster.drain("n3");
      case Event::sender_dies: return cluster.kill("n3");
    }
  }
  /// Runs until nothing has come for a while.
  void settle() {
    for (std::size_t before = ~std::size_t{0}; before != diary.lines.size();) {
      before = diary.lines.size();
      cluster.run_for(is_violent() ? 8s : 3s);
    }
  }
  [[nodiscard]] std::uint64_t dead_letters() {
    std::uint64_t count = 0;
    for (const std::string& node : cluster.nodes()) {
      count += cluster.node(node).system().recent_dead_letters().size();
    }
    return count;
  }
  /// For a flow without a topic.
  void expect_all(int count) {
    EXPECT_TRUE(std::ranges::adjacent_find(diary.lines, std::greater_equal{}) == diary.lines.end())
        << "out of order";
    const actors::SpawnOptions& options = diary.consumer.options;
    const bool may_drop =
        options.overflow != Overflow::wait || (!options.keep_mailbox && event == Event::restarts);
    if (is_violent()) {
      return;  // the loss of a node is the report
    }
    if (!may_drop) {
      EXPECT_EQ(std::ssize(diary.lines), count);
    } else if (std::ssize(diary.lines) < count && !loses_node()) {
      EXPECT_GT(dead_letters(), 0U);
    }
  }

  Diary diary;
  std::string second_host;
  troupe::testing::Cluster cluster;
  const Event event;
  const bool is_near;

 private:
  void prepare(node::Node& node) {
    if (node.id().name == "n2" || node.id().name == second_host) {
      node.host<Taker>("taker/*", diary.consumer.options, &diary);
    }
  }
  void host(const std::string& node) {
    second_host = node;
    cluster.drain(node);
    cluster.start(node);
    cluster.run_for(500ms);
  }
};

class FlowsAnywhere : public ::testing::TestWithParam<Event> {
 protected:
  static void for_each_row(const std::function<void(Diary&)>& prepare,
                           const std::function<void(Flow&)>& scenario) {
    troupe::testing::for_each_seed(1, [&](std::uint64_t seed) {
      for (const Consumer& consumer : consumers()) {
        for (const bool is_near : {false, true}) {
          if (is_near && GetParam() >= Event::sender_leaves) {
            continue;
          }
          SCOPED_TRACE(std::string{"row "} + consumer.name + (is_near ? " here" : " there"));
          Diary diary{consumer};
          prepare(diary);
          Flow flow{seed, std::move(diary), GetParam(), is_near};
          scenario(flow);
        }
      }
    });
  }
};

void feed_waiting(Flow& flow) {
  const Diary& diary = flow.diary;
  const int items = diary.consumer.item_bytes != 0 ? 200 : 1'200;
  const auto feeder = flow.sender().spawn<Feeder>({}, &flow.diary).value();
  ASSERT_EQ(feeder.tell(Feed{items, !flow.is_violent()}), Outcome::accepted);
  ASSERT_TRUE(flow.cluster.run_until([&] { return diary.lines.size() >= 20; }, 1s) ||
              diary.consumer.options.overflow != Overflow::wait);
  flow.strike();
  flow.settle();
  flow.expect_all(diary.accepted);
  // A name keeps messages for an actor that is about to start.
  if (flow.event == Event::none) {
    EXPECT_LE(diary.queued_most, diary.consumer.options.mailbox_messages_max +
                                     (flow.is_near ? 0 : base::first_credit));
    EXPECT_LE(diary.longest_wait / 1ms, (3 * diary.consumer.step + 10ms) / 1ms);
  }
  if (flow.event <= Event::moves) {
    EXPECT_EQ(diary.end, Outcome::accepted);
  } else if (flow.loses_node()) {
    EXPECT_TRUE(diary.end.has_value());
  }
}

TEST_P(FlowsAnywhere, ASenderWaitsAsLongAsItsReceiverWorks) {
  for_each_row([](Diary& /*diary*/) {}, feed_waiting);
}

/// Empty if each gap has its notice. After a move, that may come behind the old mailbox.
std::string fault_in(const std::vector<int>& lines, int published, bool may_be_late) {
  int last = 0;
  int told = 0;
  bool is_unknown = false;
  for (auto line = lines.begin(); line != lines.end(); ++line) {
    if (*line <= 0) {
      told -= *line;
      is_unknown = is_unknown || *line == 0;
      continue;
    }
    is_unknown = is_unknown || (may_be_late && std::find(line, lines.end(), 0) != lines.end());
    if (*line <= last || (!is_unknown && *line != last + told + 1)) {
      return std::to_string(*line) + " follows " + std::to_string(last);
    }
    last = *line;
    told = 0;
    is_unknown = false;
  }
  return is_unknown || last + told == published ? "" : "it ends at " + std::to_string(last + told);
}

void feed_by_topic(Flow& flow) {
  Item item{.load = std::string(flow.diary.consumer.item_bytes, 'x')};
  const auto publish = [&](node::Node& node, int count) {
    for (; count > 0; --count) {
      ++item.number;
      EXPECT_EQ(node.publish("items", item), Outcome::accepted);
      flow.cluster.run_for(5ms);
    }
  };
  node::Node& survivor = flow.cluster.node("n1");
  publish(flow.sender(), 40);
  flow.strike();
  publish(survivor, 20);
  if (flow.event >= Event::stops) {
    flow.cluster.run_for(flow.is_violent() ? 10s : 2s);
    EXPECT_TRUE(flow.cluster.ask(flow.taker(), Wake{}).ok());
  }
  const int before_last = item.number;
  publish(survivor, 40);
  if (flow.event == Event::freezes) {
    flow.cluster.thaw("n2");
  }
  flow.settle();
  const std::vector<int>& lines = flow.diary.lines;
  EXPECT_EQ(fault_in(lines, item.number, flow.event == Event::moves), "")
      << ::testing::PrintToString(lines);
  EXPECT_GT(std::ranges::max(lines), before_last);
  EXPECT_LE(flow.diary.queued_most, 2 * flow.diary.consumer.options.mailbox_messages_max);
}

TEST_P(FlowsAnywhere, ASubscriberHearsOfEachGap) {
  for_each_row([](Diary& diary) { diary.subscribes = true; }, feed_by_topic);
}

void feed_one_key(Flow& flow) {
  const Diary& diary = flow.diary;
  const auto feeder = flow.sender().spawn<Feeder>({}, &flow.diary).value();
  ASSERT_EQ(feeder.tell(Feed{150}), Outcome::accepted);
  flow.cluster.run_for(100ms);
  if (diary.consumer.options.has_plain_mailbox() &&
      diary.consumer.options.mailbox_messages_max >= 300) {
    EXPECT_TRUE(flow.cluster.ask(flow.taker(), Item{.user = 1}, 60ms).ok()) << "another key waits";
  }
  flow.strike();
  flow.settle();
  flow.expect_all(diary.accepted);
}

TEST_P(FlowsAnywhere, ABusyKeyKeepsItsOrderAndDelaysNoOther) {
  const auto as_pool = [](Diary& diary) {
    diary.consumer.options.workers = 3;
    diary.consumer.options.routing = actors::Routing::by_key;
  };
  for_each_row(as_pool, feed_one_key);
}

INSTANTIATE_TEST_SUITE_P(, FlowsAnywhere,
                         ::testing::Values(Event::none, Event::restarts, Event::stops, Event::moves,
                                           Event::dies, Event::freezes, Event::sender_leaves,
                                           Event::sender_dies),
                         [](const auto& row) {
                           return event_names.at(static_cast<std::size_t>(row.param));
                         });

TEST(LongFlowsAnywhere, AVerySlowReceiverLetsNoSenderExpire) {
  for (const bool is_near : {false, true}) {
    Flow flow{1, {{"crawling", 4s, {.mailbox_messages_max = 10}}}, Event::none, is_near};
    const auto feeder = flow.sender().spawn<Feeder>({}, &flow.diary).value();
    ASSERT_EQ(feeder.tell(Feed{2'000}), Outcome::accepted);
    flow.cluster.run_for(1min);
    EXPECT_EQ(flow.diary.end, std::nullopt);
  }
}

TEST(LongFlowsAnywhere, SendersOfAllNodesTakeTurns) {
  Flow flow{1, {{"small", 20ms, {.mailbox_messages_max = 10}}}, Event::none, false};
  for (const std::string& node : flow.cluster.nodes()) {
    for (int i = 0; i < 10; ++i) {
      const auto feeder = flow.cluster.node(node).spawn<Feeder>({}, &flow.diary).value();
      ASSERT_EQ(feeder.tell(Feed{i == 0 ? 20 : 130, i == 0}), Outcome::accepted);
    }
  }
  flow.settle();
  EXPECT_EQ(flow.diary.lines.size(), 3U * (20 + 9 * 130));
}

TEST(LongFlowsAnywhere, AFullMailboxMovesWhileItsSenderWaits) {
  for (const bool is_near : {false, true}) {
    Flow flow{1, {{"slow", 20ms}}, Event::moves, is_near};
    const auto feeder = flow.sender().spawn<Feeder>({}, &flow.diary).value();
    ASSERT_EQ(feeder.tell(Feed{23'000}), Outcome::accepted);
    flow.cluster.run_for(1s);
    flow.strike();
    flow.cluster.run_for(15s);
    flow.diary.consumer.step = 0s;
    flow.settle();
    flow.expect_all(23'000);
  }
}

}  // namespace
}  // namespace troupe::places::flows
