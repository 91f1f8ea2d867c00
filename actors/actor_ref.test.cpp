#include "actors/actor_ref.hpp"

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "actors/coroutine/channel.hpp"
#include "actors/patterns/ask_future.hpp"
#include "actors/patterns/reply_stream.hpp"
#include "actors/testing/stepped_test.hpp"
#include "actors/testing/test_actors.hpp"

// References, asks and other handles whose actor or system is gone.

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;
using namespace testing;
using base::Outcome;

// Empty handles, and handles that were moved from.

struct Try {
  using Reply = std::string;
  std::string what;
  TROUPE_MESSAGE(Try, what)
};
using Anybody = Protocol<Get, Note>;

class EmptyHandles : public testing::SteppedTest {};

/// Uses empty handles in one of its handlers, and can stop itself in it.
class Clumsy : public Actor {
 public:
  using Protocol = actors::Protocol<Try, Note>;
  void on(const Note&) {
    watch(AnyRef{});
    stop();
  }
  Task<std::string> on(Try m) {
    if (m.what == "references") {
      const AnyRef nobody;
      watch(nobody);
      unwatch(nobody);
      stop(nobody);
      system().hand_over(nobody, nobody);
      co_return "nothing happens";
    }
    if (m.what == "send") {
      auto first = ActorRef<Anybody>{}.send(Note{});
      auto second = std::move(first);
      std::string seen{base::to_string(co_await second)};
      co_return seen + ", " + std::string{base::to_string(co_await first)};
    }
    if (m.what == "stream") {
      StreamReader<std::int64_t> reader{Stream<std::int64_t>{}};
      auto next = reader.next();
      const auto item = co_await next;
      StreamReader<std::int64_t> other{std::move(reader)};
      auto after_move = reader.next();
      const auto none = co_await after_move;
      co_return item.error().text() + "; " + none.error().text();
    }
    Task<std::int64_t> task;
    co_return std::to_string(co_await std::move(task));
  }
  void on(const Terminated&) {}
};

TEST_F(EmptyHandles, ActorMayWatchAnEmptyReferenceAndStopInOneHandler) {
  const auto clumsy = spawn<Clumsy>({});
  (void)clumsy.tell(Note{});
  run();
  EXPECT_EQ(clumsy.tell(Note{}), Outcome::stopped);
}

TEST_F(EmptyHandles, ActorMayUseEmptyHandles) {
  world.allow_exception("a task is awaited that is empty");
  const auto clumsy = spawn<Clumsy>({});
  EXPECT_EQ(ask(clumsy, Try{"references"}).value(), "nothing happens");
  EXPECT_EQ(ask(clumsy, Try{"send"}).value(), "no_such_actor, cancelled");
  EXPECT_EQ(ask(clumsy, Try{"stream"}).value(),
            "may_have_run (stopped): the stream's sender has ended: there is none; "
            "not_run (stopped): the stream has another reader now");
  EXPECT_EQ(ask(clumsy, Try{"task"}).error().text(),
            "may_have_run (stopped): the actor crashed: a task is awaited that is empty, or has "
            "been awaited before");
}

TEST_F(EmptyHandles, EmptyReferenceReachesNoActor) {
  const ActorRef<Anybody> nobody;
  EXPECT_EQ(nobody.tell(Note{}), Outcome::no_such_actor);
  EXPECT_EQ(nobody.tell_within(1s, Note{}), Outcome::no_such_actor);
  EXPECT_EQ(nobody.ask(Get{}).get().error().text(),
            "not_run (no_such_actor): the reference is empty");
}

TEST_F(EmptyHandles, MovedFromAskHasEnded) {
  Ask<std::int64_t> ask = ActorRef<Anybody>{}.ask(Get{});
  const Ask<std::int64_t> other = std::move(ask);
  EXPECT_TRUE(ask.is_ready());
  ask.cancel();
  EXPECT_FALSE(ask.get().ok());
  EXPECT_FALSE(ask.to_future().get().ok());
}

TEST_F(EmptyHandles, ChannelIsNeverEmpty) {
  Channel<int> channel{1};
  const Channel<int> other = std::move(channel);
  EXPECT_TRUE(channel.try_send(1));
  EXPECT_EQ(other.try_receive(), 1);
}

TEST_F(EmptyHandles, EmptyReplyToHasNoEffect) {
  ReplyTo<std::int64_t> reply;
  reply.send(1);
  reply.refuse("no");
  EXPECT_EQ(reply.forward(ActorRef<Anybody>{}, Get{}), Outcome::no_such_actor);
}

// After the end of the actor system.

struct Count {
  using Reply = Stream<std::int64_t>;
  TROUPE_MESSAGE(Count)
};
struct Look {
  using Reply = std::vector<std::string>;
  TROUPE_MESSAGE(Look)
};

/// Handles that an actor has given to the test.
struct Given {
  std::vector<ReplyTo<std::int64_t>> replies;
  std::optional<StreamWriter<std::int64_t>> writer;
  Channel<std::int64_t> values{1};
};

class Giver : public Actor {
 public:
  using Protocol = actors::Protocol<Get, Note, Count>;
  explicit Giver(std::shared_ptr<Given> given) : given_(std::move(given)) {}
  void on(const Get&, ReplyTo<std::int64_t> reply) { given_->replies.push_back(std::move(reply)); }
  void on(const Count&, StreamWriter<std::int64_t> writer) {
    given_->writer.emplace(std::move(writer));
  }
  Task<> on(Note) {
    auto value = given_->values.receive();
    (void)co_await value;
  }

 private:
  std::shared_ptr<Given> given_;
};

class Worker : public Actor {
 public:
  using Protocol = actors::Protocol<Get>;
  std::int64_t on(const Get&) { return 1; }
};

class AfterTheEnd : public testing::SteppedTest {
 protected:
  AfterTheEnd() {
    const base::ManualClock clock;
    StepScheduler scheduler{base::Random{1}};
    ActorSystem ended{{.own_threads = false}, clock, scheduler};
    giver = ended.spawn<Giver>({}, given).value();
    pool = ended.spawn<Worker>({.workers = 2}).value();
    open.push_back(giver.ask(Get{}));
    open.push_back(giver.ask(Get{}));
    stream.emplace(giver.ask(Count{}));
    (void)giver.tell(Note{});
    scheduler.run_until_idle(1000);
    open.push_back(pool.ask(Get{}));
    scheduler.run_until_idle(1000);
    EXPECT_TRUE(open.back().is_ready());
  }

  std::shared_ptr<Given> given = std::make_shared<Given>();
  ActorRef<Giver> giver;
  ActorRef<Worker> pool;
  std::vector<Ask<std::int64_t>> open;
  std::optional<Ask<Stream<std::int64_t>>> stream;
};

constexpr const char* not_sent = "not_run (stopped): its actor system has ended";
constexpr const char* was_open = "may_have_run (stopped): the actor system has ended";

TEST_F(AfterTheEnd, MessagesEndAsStopped) {
  EXPECT_FALSE(giver);
  EXPECT_EQ(giver.tell(Note{}), Outcome::stopped);
  EXPECT_EQ(giver.tell_within(1s, Note{}), Outcome::stopped);
  EXPECT_EQ(giver.ask(Get{}).get().error().text(), not_sent);
  EXPECT_EQ(giver.ask(Get{}).to_future().get().error().text(), not_sent);
  EXPECT_EQ(pool.ask(Get{}).get().error().text(), not_sent);
  EXPECT_EQ(giver.address().actor, base::ActorId{});
}

TEST_F(AfterTheEnd, OpenAsksHaveEnded) {
  EXPECT_TRUE(open[0].is_ready());
  EXPECT_EQ(open[0].get().error().text(), was_open);
  open[1].cancel();
  std::string heard;
  open[1].then([&](const auto& result) { heard = result.error().text(); });
  EXPECT_EQ(heard, was_open);
  EXPECT_EQ(open[2].to_future().get().error().text(), was_open);
  EXPECT_EQ(stream->get().error().text(), was_open);
}

TEST_F(AfterTheEnd, HandlesOfAnActorHaveNoEffect) {
  EXPECT_EQ(given->writer->try_write(1), Outcome::stopped);
  given->writer->finish();
  EXPECT_TRUE(given->values.try_send(1));  // an actor waited for the value
  ASSERT_EQ(given->replies.size(), 2U);
  given->replies[0].send(1);
  EXPECT_EQ(given->replies[1].forward(giver, Get{}), Outcome::stopped);
}

/// An actor of another system, which still runs.
class User : public Actor {
 public:
  using Protocol = actors::Protocol<Note, Look>;
  explicit User(ActorRef<Giver> to) : to_(to) {}
  Task<> on(Note note) {
    watch(to_);
    stop(to_);
    auto send = to_.send(note);
    seen_.emplace_back(base::to_string(co_await send));
    const Get question;
    auto asking = to_.ask(question);
    const auto answer = co_await asking;
    seen_.push_back(answer.error().text());
  }
  void on(const Terminated& end) { seen_.emplace_back(to_string(end.reason)); }
  std::vector<std::string> on(const Look&) { return seen_; }

 private:
  ActorRef<Giver> to_;
  std::vector<std::string> seen_;
};

TEST_F(AfterTheEnd, ActorsOfOtherSystemsGetTerminated) {
  const auto user = spawn<User>({}, giver);
  (void)user.tell(Note{});
  run();
  EXPECT_EQ(ask(user, Look{}).value(),
            (std::vector<std::string>{"stopped", not_sent, "no_such_actor"}));
}

/// An asker outside of the system, such as another node.
TEST_F(AfterTheEnd, QueuedRequestsEndAsNotRun) {
  PendingRequests& requests = system.requests();
  const base::ActorId asker = requests.open(base::time_never);
  {
    const base::ManualClock clock;
    StepScheduler scheduler{base::Random{1}};
    ActorSystem ending{{.own_threads = false}, clock, scheduler};
    const auto worker = ending.spawn<Worker>({}).value();
    scheduler.run_until_idle(100);
    Envelope message = Envelope::of(BlockKind::message, message_type<Get>, Get{}, Answerable::yes);
    message->set_reply({&requests, asker});
    EXPECT_EQ(worker.post(std::move(message)), Outcome::accepted);
  }
  ASSERT_TRUE(requests.is_ready(asker));
  EXPECT_EQ(detail::error_of(requests.take(asker)).text(),
            "not_run (stopped): the actor has ended");
}

}  // namespace
}  // namespace troupe::actors
