#include "clients/cpp/node_link.hpp"

#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <deque>

#include "clients/cpp/exchange.hpp"
#include "protocol/repetition.hpp"
#include "transport/client.hpp"

namespace troupe::clients {
namespace {

/// The test plays this node. The body of each request is one letter.
struct PlayedNode {
  std::string letters;
  std::vector<std::uint64_t> numbers;
  std::vector<std::uint64_t> readable_types;
  base::ToName last_target{};
  std::deque<base::Result<base::Bytes>> answers;

  void fail(std::uint64_t number, const actors::AskError& error) {
    base::Bytes record;
    base::append_record(record, base::RecordKind::failure, base::to_wire(error), number);
    answers.emplace_back(std::move(record));
  }
  void turn_away(char letter) { fail(numbers.at(letters.find(letter)), node::turned_away("")); }
};

class PlayedTransport final : public transport::Client {
 public:
  PlayedTransport(PlayedNode& node, const base::TimePoint& now) : node_(node), now_(now) {
    info_.types = node.readable_types;
  }
  [[nodiscard]] const transport::PeerInfo& node() const override { return info_; }
  [[nodiscard]] const base::NodeId& id() const override { return info_.id; }
  [[nodiscard]] const std::string& cluster() const override { return info_.address; }
  base::Result<void> send(base::ByteView records, base::TimePoint /*unused*/) override {
    base::RecordReader reader{records};
    for (base::Record record; reader.next(record);) {
      if (record.kind == base::RecordKind::request && record.take(node_.numbers.emplace_back())) {
        node_.letters += static_cast<char>(record.content.back());
      } else if (record.kind == base::RecordKind::to_name) {
        EXPECT_TRUE(record.take(node_.last_target));
      }
    }
    return {};
  }
  base::Result<base::Bytes> receive(base::TimePoint /*unused*/) override {
    auto next = node_.answers.front();
    node_.answers.pop_front();
    return next;
  }
  [[nodiscard]] bool has_room() const override { return true; }
  [[nodiscard]] bool has_news() const override { return !node_.answers.empty(); }
  void wait(base::TimePoint /*unused*/, int /*unused*/) override {}
  void probe() override {}
  [[nodiscard]] base::TimePoint heard_at() const override { return now_; }

 private:
  PlayedNode& node_;
  const base::TimePoint& now_;
  transport::PeerInfo info_;
};

struct LinkedEndBidding {
  static constexpr std::array former_names{"Close"};
  TROUPE_MESSAGE(EndBidding)
};

TEST(LinkToAnOldNode, SendsARenamedMessageUnderTheNameThatTheNodeHas) {
  for (const std::string_view name : {"Close", "EndBidding"}) {
    PlayedNode node;
    node.readable_types = {std::uint64_t{base::fnv1a(name)} << 32U};
    const base::TimePoint now{};
    NodeLink link{std::make_unique<PlayedTransport>(node, now), 1};
    const auto call = std::make_shared<Call>();
    call->request = request_of("lot/1", LinkedEndBidding{}, {}, Repeat::never);
    call->request.renamed = &actors::message_type<LinkedEndBidding>;
    link.add_to_frame(call, 1, now);
    EXPECT_TRUE(link.write_frame(now).empty());
    EXPECT_EQ(node.last_target.type, base::fnv1a(name));
  }
}

class LinkToALeavingNode : public ::testing::Test {
 protected:
  void ask(const std::string& target, char letter) {
    auto call = std::make_shared<Call>();
    call->request = {
        .target = target, .body = {static_cast<std::byte>(letter)}, .repeat = Repeat::never};
    call->deadline = now + std::chrono::minutes{1};
    exchange.add(call);
    run();
  }
  void run() {
    for (int turn = 0; turn < 3; ++turn, now += std::chrono::milliseconds{100}) {
      if (exchange.dial_deadline(now)) {
        exchange.take_link(
            std::unique_ptr<transport::Client>{new PlayedTransport{nodes.at(dials++), now}}, now);
      }
      exchange.send(now);
      exchange.receive(now);
    }
  }
  std::vector<actors::AskError::Kind> ends() {
    run();
    std::vector<actors::AskError::Kind> kinds;
    for (const auto& [call, answer] : exchange.take_ended()) {
      kinds.push_back(answer.error.value_or(actors::AskError{}).kind);
    }
    return kinds;
  }

  base::TimePoint now{};
  std::array<PlayedNode, 2> nodes;
  std::size_t dials = 0;
  Exchange exchange{{.servers = 2}};
};

TEST_F(LinkToALeavingNode, StaysForItsAnswersAndKeepsTheOrderOfEachName) {
  ask("slow", 'a');
  ask("quick", 'b');
  nodes[0].turn_away('b');
  run();
  ask("slow", 'c');
  ask("quick", 'd');
  EXPECT_EQ(nodes[0].letters, "abc");
  EXPECT_EQ(nodes[1].letters, "bd");
  nodes[0].turn_away('c');
  nodes[0].fail(1, {actors::AskError::Kind::refusal, {}, "no"});
  EXPECT_EQ(ends(), std::vector{actors::AskError::Kind::refusal});
  ask("slow", 'e');
  EXPECT_EQ(nodes[1].letters, "bdce");
}

TEST_F(LinkToALeavingNode, GivesBackWhatHasCrossedTheGoodbye) {
  for (const char letter : {'a', 'b', 'c'}) {
    ask("till", letter);
  }
  nodes[0].fail(node::all_unanswered_requests, node::turned_away(""));
  nodes[0].answers.emplace_back(base::Error{base::Errc::unavailable, "goodbye"});
  EXPECT_TRUE(ends().empty());
  EXPECT_EQ(nodes[1].letters, "abc");
}

TEST_F(LinkToALeavingNode, RepeatsNothingUnsafeIfItBreaks) {
  ask("slow", 'a');
  ask("quick", 'b');
  nodes[0].turn_away('b');
  nodes[0].answers.emplace_back(base::Error{base::Errc::unavailable, "reset"});
  EXPECT_EQ(ends(), std::vector{actors::AskError::Kind::may_have_run});
  EXPECT_EQ(nodes[1].letters, "b");
}

}  // namespace
}  // namespace troupe::clients
