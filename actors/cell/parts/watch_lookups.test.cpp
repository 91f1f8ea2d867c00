#include "actors/cell/parts/watch_lookups.hpp"

#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <vector>

#include "actors/system/name_watch.hpp"
#include "actors/testing/stepped_test.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;
using Reasons = std::vector<ExitReason>;

/// A name on another node, for which the test answers.
struct FarName final : MessageSink {
  using MessageSink::MessageSink;
  base::Outcome deliver(Envelope&& request) override {
    requests.push_back(std::move(request));
    return base::Outcome::accepted;
  }
  [[nodiscard]] ActorAddress address_of(base::ActorId /*actor*/) const override {
    return {{}, {}, "far"};
  }
  ReplyRight next() {
    const ReplyAddress asker = requests.at(0)->reply();
    requests.pop_front();
    return {asker, false, base::time_never};
  }

  std::deque<Envelope> requests;
};

struct Observe {
  AnyRef name;
  TROUPE_MESSAGE(Observe, name)
};
struct Onlooker : Actor {
  using Protocol = actors::Protocol<Observe>;
  explicit Onlooker(Reasons* all) : reasons(all) {}
  void on(const Observe& m) { watch(m.name); }
  void on(const Terminated& notice) const { reasons->push_back(notice.reason); }
  Reasons* reasons;
};

class WatchOfAName : public testing::SteppedTest {
 protected:
  void watch() { EXPECT_TRUE(ask(watcher, Observe{{*name, {}}}).ok()); }
  void fail(AskError::Kind kind, base::Outcome outcome) {
    name->next().fail({kind, outcome, ""});
    advance(1s);
  }
  void reply() {
    name->next().send(Envelope::of(BlockKind::reply, message_type<AnyRef>, holder));
    run();
  }

  Reasons reasons;
  const std::unique_ptr<FarName> name = std::make_unique<FarName>(system.core());
  const ActorRef<Onlooker> watcher = spawn<Onlooker>({}, &reasons);
  const AnyRef holder = spawn<Onlooker>({}, &reasons);
};

TEST_F(WatchOfAName, KeepsAnEndThatOvertakesItsReplies) {
  watch();
  watch();
  (void)holder.deliver(control_envelope(Control::watch, holder.id(), WatchOrder{watcher}));
  world.stop(holder);
  reply();
  reply();
  EXPECT_EQ(reasons, Reasons{ExitReason::stopped});
}

TEST_F(WatchOfAName, IsSentAgainAfterAPassingFailure) {
  watch();
  fail(AskError::Kind::not_run, base::Outcome::mailbox_full);
  fail(AskError::Kind::may_have_run, base::Outcome::expired);
  advance(1h);
  reply();
  EXPECT_EQ(reasons, Reasons{});
  world.stop(holder);
  EXPECT_EQ(reasons, Reasons{ExitReason::stopped});
}

TEST_F(WatchOfAName, ReportsANodeThatIsLostOnTheWay) {
  watch();
  fail(AskError::Kind::may_have_run, base::Outcome::node_lost);
  EXPECT_EQ(reasons, Reasons{ExitReason::node_lost});
}

}  // namespace
}  // namespace troupe::actors
