#include <gtest/gtest.h>

#include <algorithm>

#include "actors/system/runtime_requests.hpp"
#include "cluster-tests/watching/shop.hpp"
#include "node/testing/cluster.hpp"
#include "protocol/watch_protocol.hpp"

namespace troupe::shop {
namespace {

using namespace std::chrono_literals;
namespace control = node::control;

class Watching : public ::testing::Test {
 protected:
  template <class M>
  auto ask(const std::string& name, const M& message, const std::string& node = "n1") {
    return cluster.ask(ActorRef<Protocol<M>>{cluster.node(node).find_any(name)}, message, 40s);
  }
  template <class M>
  typename M::Reply look(const M& message, const std::string& node = "n1") {
    return ask(control::actor_name, message, node).value();
  }
  void tell(const std::string& name, const Pass& message, const base::TraceContext& trace = {}) {
    actors::Envelope envelope = actors::request_of(message);
    actors::add_trace(envelope, trace, cluster.node("n1").system().clock());
    EXPECT_EQ(cluster.node("n1").find_any(name).post(std::move(envelope)), Outcome::accepted);
  }
  std::string node_of(const std::string& name) { return look(control::Describe{name}).where.node; }
  /// A new one with each call.
  std::string hop_on(const std::string& node) {
    for (;;) {
      std::string name = "hop/" + std::to_string(++hops);
      if (ask(name, Pass{}).ok() && node_of(name) == node) {
        return name;
      }
    }
  }
  control::EventRow event(const std::string& what, const std::string& actor) {
    const auto events = look(control::Events{.actor = actor}).events;
    const auto found = std::ranges::find(events, what, &control::EventRow::what);
    return found != events.end() ? *found : control::EventRow{};
  }
  bool has_metric(const std::string& node, const std::string& line) {
    return cluster.node(node).metrics().find("\n" + line + "\n") != std::string::npos;
  }

  testing::Cluster cluster{1, host};
  int hops = 0;
};

TEST_F(Watching, ACrashLoopLeadsTheEventsAndTheFailures) {
  cluster.allow_exception("bad coupon");
  ASSERT_TRUE(ask("load", Cause{"crash", 777}).ok());
  cluster.run_for(6s);
  const control::EventRow first = look(control::Events{}).events.at(0);
  EXPECT_EQ(std::tie(first.what, first.actor, first.kind, first.message, first.text),
            std::tuple("failure", "cart/777", "cart/*", "Touch", "bad coupon"));
  const control::TopReply top = look(control::Top{"failures", "cart/*"});
  ASSERT_EQ(top.actors.size(), 1U);
  EXPECT_EQ(top.actors[0].name, "cart/777");
  EXPECT_GT(top.kinds.at(0).failures_per_second, 0.5);
  EXPECT_EQ(ask(control::actor_name, control::Top{"size"}).error().code, Errc::invalid_argument);
}

TEST_F(Watching, DeadLettersKeepBothNamesAndAddNoSeries) {
  ASSERT_TRUE(ask("load", Fill{1, true}).ok());
  const control::EventRow lost = event("dead_letter", "mailer/0");
  EXPECT_EQ(std::tie(lost.sender, lost.message, lost.kind), std::tuple("load", "Touch", "other"));
  const auto series = [&] { return std::ranges::count(cluster.node(lost.node).metrics(), '\n'); };
  const auto before = series();
  ASSERT_TRUE(ask("load", Fill{2'000, true}).ok());
  EXPECT_EQ(series(), before);
  EXPECT_TRUE(has_metric(lost.node,
                         R"(troupe_asks_failed_total{kind="load",reason="no_such_actor"} 2001)"));
}

TEST_F(Watching, EventsWaitForNewsAndNameSilentNodes) {
  cluster.allow_exception("dead end");
  const std::string hop = hop_on("n2");
  std::string after = look(control::Events{}).next;
  EXPECT_TRUE(look(control::Events{after, "", 2'000}).events.empty());
  tell(hop, {{hop}, "remind", "crash"});
  const control::EventsReply news = look(control::Events{after, "", 20'000}, "n3");
  EXPECT_EQ(news.events.at(0).actor, hop);
  EXPECT_EQ(event("reminder", hop).message, "Pass");
  cluster.freeze("n3");
  EXPECT_EQ(look(control::Events{news.next}).unanswered, std::vector<std::string>{"n3"});
  cluster.kill("n3");
  cluster.run_for(20s);
  EXPECT_TRUE(event("node", "").text.starts_with("n3 is down"));
}

TEST_F(Watching, StoredWorkThatFailsOrWaitsIsAnEvent) {
  cluster.allow_exception("dead end");
  cluster.allow_exception("no paper");
  const std::string sender = hop_on("n1");
  const std::string receiver = hop_on("n2");
  tell(sender, {{receiver}, "deliver", "crash"});
  tell(sender, {{"mailer/1"}, "deliver"});
  tell(sender, {{receiver}, "job"});
  cluster.run_for(3s);
  EXPECT_EQ(event("delivery", receiver).sender, sender);
  EXPECT_EQ(event("failure", receiver).message, "Pass");
  EXPECT_EQ(event("dead_letter", "mailer/1").message, "Pass");
  EXPECT_TRUE(event("delivery", "printer").text.ends_with("no paper"));
  EXPECT_TRUE(has_metric("n1", "troupe_deliveries_waiting 2"));
  tell(sender, {{receiver}, "job", "wait"});
  cluster.run_for(125s);
  EXPECT_TRUE(event("delivery", "printer").text.starts_with("no worker has begun"));
}

TEST_F(Watching, FollowsWaitsOverThreeNodes) {
  const std::vector<std::string> names{hop_on("n1"), hop_on("n2"), hop_on("n3")};
  for (int i = 0; i < 5; ++i) {
    tell(names[0], {{names[1], names[2]}, "ask", "wait"});
  }
  cluster.run_for(3s);
  const control::WhyReply why = look(control::Why{names[0]}, "n2");
  ASSERT_EQ(why.chain.size(), 2U);
  EXPECT_EQ(std::tie(why.state, why.chain[0].state), std::tuple("waiting", "waiting"));
  EXPECT_EQ(std::tie(why.chain[1].name, why.chain[1].node), std::tuple(names[2], "n3"));
  const control::ActorLoad waiter = look(control::Top{"waiting"}).actors.at(0);
  EXPECT_EQ(std::tie(waiter.name, waiter.waits_for), std::tie(names[0], names[1]));
  EXPECT_GE(waiter.waiting_ms, 2'900);
  EXPECT_EQ(look(control::Top{"mailbox"}).actors.at(0).mailbox, 4U);
  cluster.run_for(18s);
  EXPECT_GE(look(control::Top{.kind = "hop/*"}).kinds.at(0).p99_ms, 10'000) << "until its end";
}

TEST_F(Watching, HistorySumsTheNodes) {
  ASSERT_TRUE(ask("load", Cause{"lost"}).ok());
  cluster.run_for(13s);
  const control::HistoryPoint last = look(control::History{}).points.back();
  EXPECT_NEAR(last.lost_per_second, 50, 2);
  EXPECT_NEAR(last.messages_per_second, 4 * 50, 10);
}

TEST_F(Watching, AListenerGetsAllTypesByNameAndLearnsOfGaps) {
  const auto publish = [&](const std::string& node, std::int64_t count) {
    look(control::Publish{"sales", "Strange", base::to_wire_by_name(Sold{count})}, node);
  };
  publish("n1", 0);
  const std::string holder = node_of("system/topic/sales");
  const std::string node = holder == "n1" ? "n2" : "n1";
  control::ListenReply heard = look(control::Listen{"sales"}, node);
  const auto listen = [&] { heard = look(control::Listen{"sales", heard.next, 30'000}, node); };
  publish(holder, 1);
  listen();
  EXPECT_EQ(heard.messages.at(0).message, "Strange");
  EXPECT_EQ(cluster.node(node).publish("sales", Sold{2}), Outcome::accepted);
  listen();
  EXPECT_EQ(heard.messages.at(0).message, "Sold");
  EXPECT_EQ(heard.messages.at(0).body, base::to_wire_by_name(Sold{2}));
  EXPECT_EQ(heard.missed, 0);
  cluster.kill(holder);
  listen();
  EXPECT_EQ(heard.missed, -1);
  publish(node, 3);
  listen();
  EXPECT_EQ(heard.messages.size(), 1U);
  cluster.run_for(65s);
  EXPECT_TRUE(has_metric(node, R"(troupe_kind_actors{kind="TopicListener"} 0)"));
  listen();
  EXPECT_EQ(heard.missed, -1);
}

TEST_F(Watching, RefusesWhatCannotBePublished) {
  for (const control::Publish& wrong : {control::Publish{"", "A"},
                                        {"system/nodes", "NodeUp"},
                                        {"a", "TopicBefore"},
                                        {"a", "A\nB"},
                                        {"a", "A", base::to_wire(Sold{})}}) {
    EXPECT_EQ(ask(control::actor_name, wrong).error().code, Errc::invalid_argument);
  }
}

TEST_F(Watching, ATraceFollowsEachWayToSend) {
  const std::vector<std::string> names{hop_on("n1"), hop_on("n2"), hop_on("n3"), hop_on("n3")};
  base::TraceContext trace{0, 0, 0xAB};
  for (const char* by : {"ask", "tell", "send", "pipe", "deliver"}) {
    ++trace.trace_low;
    const Pass pass{{names.begin() + 1, names.end()}, by};
    tell(names[0], pass, trace);
    tell(names[0], pass);
    cluster.run_for(2s);
    auto spans = look(control::Spans{trace.trace_id()}).spans;
    std::erase_if(spans, [](const control::SpanRow& span) { return span.actor == "stock/0"; });
    ASSERT_EQ(spans.size(), names.size()) << by;
    for (std::size_t i = 0; i < spans.size(); ++i) {
      EXPECT_EQ(std::tie(spans[i].actor, spans[i].message), std::tuple(names[i], "Pass")) << by;
      EXPECT_EQ(spans[i].parent, i == 0 ? "00000000000000ab" : spans[i - 1].id) << by;
    }
    EXPECT_GT(spans.back().store_ms, 0) << by;
  }
}

TEST_F(Watching, ATraceShowsFailuresAndEndsInALoop) {
  cluster.allow_exception("dead end");
  tell("hop/a", {.end = "crash"}, {0, 1, 1});
  tell("hop/b", {std::vector<std::string>(100, "hop/b"), "tell"}, {0, 2, 1});
  cluster.run_for(10s);
  const auto spans = [&](std::uint64_t id) {
    return look(control::Spans{base::TraceContext{0, id}.trace_id()}).spans;
  };
  EXPECT_EQ(spans(1).at(0).failure, "dead end");
  EXPECT_EQ(spans(2).size(), 64U);
}

}  // namespace
}  // namespace troupe::shop
