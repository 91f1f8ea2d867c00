#include "actors/patterns/reply_stream.hpp"

#include <gtest/gtest.h>

#include "actors/pool/pool.hpp"
#include "actors/testing/stepped_test.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

class ReplyStreamTest : public testing::SteppedTest {};

struct CountTo {
  using Reply = Stream<std::int64_t>;
  std::int64_t end = 0;
  TROUPE_MESSAGE(CountTo, end)
};
struct Drip {
  using Reply = Stream<std::int64_t>;
  TROUPE_MESSAGE(Drip)
};
struct Next {
  std::int64_t value = 0;
  TROUPE_MESSAGE(Next, value)
};
struct Written {
  using Reply = std::int64_t;
  TROUPE_MESSAGE(Written)
};

class Feed : public Actor {
 public:
  using Protocol = actors::Protocol<CountTo, Drip, Next, Written>;
  static constexpr bool reentrant = true;
  Task<void> on(CountTo m, StreamWriter<std::int64_t> writer) {
    if (m.end < 0) {
      throw Refusal{"backwards"};
    }
    for (std::int64_t i = 0; i < m.end; ++i) {
      auto write = writer.write(i);
      const base::Outcome outcome = co_await write;
      if (outcome != base::Outcome::accepted) {
        last_ = outcome;
        co_return;
      }
      ++written_;
    }
    writer.finish();
  }
  void on(const Drip&, StreamWriter<std::int64_t> writer) { kept_.emplace(std::move(writer)); }
  void on(const Next& m) {
    if (m.value < 0) {
      throw std::runtime_error{"dry"};
    }
    last_ = kept_->try_write(m.value);
    written_ += last_ == base::Outcome::accepted ? 1 : 0;
    if (m.value == 99) {
      kept_->finish();
    }
  }
  std::int64_t on(const Written&) {
    return written_ + (last_ == base::Outcome::stopped ? 1'000'000 : 0);
  }

 private:
  std::int64_t written_ = 0;
  base::Outcome last_ = base::Outcome::accepted;
  std::optional<StreamWriter<std::int64_t>> kept_;
};

struct Read {
  using Reply = std::string;
  std::int64_t end = 0;
  std::int64_t take = 1'000'000;
  std::uint32_t window = 4;
  TROUPE_MESSAGE(Read, end, take, window)
};
struct ReadDrip {
  using Reply = std::string;
  TROUPE_MESSAGE(ReadDrip)
};

class Reader : public Actor {
 public:
  using Protocol = actors::Protocol<Read, ReadDrip>;
  explicit Reader(ActorRef<Feed> feed) : feed_(feed) {}
  Task<std::string> on(Read m) {
    const CountTo question{m.end};
    auto opened = co_await feed_.ask(question, 1s);
    if (!opened.ok()) {
      co_return opened.error().text();
    }
    StreamReader<std::int64_t> reader{opened.value(), {.window = m.window, .item_max = 1s}};
    Task<std::string> all = read(reader, m.take);
    co_return co_await std::move(all);
  }
  Task<std::string> on(ReadDrip) {
    const Drip question;
    auto opened = co_await feed_.ask(question, 1s);
    StreamReader<std::int64_t> reader{opened.value(), {.window = 2, .item_max = 1s}};
    Task<std::string> all = read(reader, 1000);
    co_return co_await std::move(all);
  }

 private:
  static Task<std::string> read(StreamReader<std::int64_t>& reader, std::int64_t take) {
    std::int64_t sum = 0;
    for (std::int64_t i = 0; i < take; ++i) {
      auto next = reader.next();
      const auto item = co_await next;
      if (!item.ok()) {
        co_return std::to_string(sum) + " then " + item.error().text();
      }
      if (!item.value()) {
        co_return std::to_string(sum);
      }
      sum += **item;
    }
    co_return std::to_string(sum) + " so far";
  }
  ActorRef<Feed> feed_;
};

TEST_F(ReplyStreamTest, RepliesArriveInOrderForAnyWindow) {
  auto feed = spawn<Feed>({});
  auto reader = spawn<Reader>({}, feed);
  for (const std::uint32_t window : {1U, 2U, 3U, 64U}) {
    EXPECT_EQ(ask(reader, Read{.end = 100, .window = window}, 10s).value(), "4950") << window;
  }
  EXPECT_EQ(ask(reader, Read{.end = 0}).value(), "0");
  EXPECT_EQ(system.actor_count(), 2U);
}

TEST_F(ReplyStreamTest, WriterWaitsForTheReadersDemand) {
  auto feed = spawn<Feed>({});
  auto reader = spawn<Reader>({}, feed);
  EXPECT_EQ(ask(reader, Read{.end = 1000, .take = 10, .window = 4}).value(), "45 so far");
  run();
  // The writer adds a million when it learns that nobody reads any more.
  const std::int64_t written = ask(feed, Written{}).value();
  EXPECT_GE(written, 1'000'010);
  EXPECT_LE(written, 1'000'014);
  EXPECT_EQ(system.actor_count(), 2U);
}

TEST_F(ReplyStreamTest, RefusalFailsTheStream) {
  auto reader = spawn<Reader>({}, spawn<Feed>({}));
  EXPECT_EQ(ask(reader, Read{.end = -1}).value(), "0 then backwards");
}

/// Refuses in a handler that is not a coroutine.
class Closed : public Actor {
 public:
  using Protocol = actors::Protocol<CountTo>;
  void on(const CountTo& m, StreamWriter<std::int64_t> writer) {
    if (m.end == 0) {
      throw Refusal{"closed"};
    }
    const StreamWriter<std::int64_t> taken{std::move(writer)};
    throw Refusal{"closed again"};
  }
};

TEST_F(ReplyStreamTest, RefusalOfAPlainHandlerFailsTheStream) {
  auto reader = spawn<Reader>({}, ActorRef<Feed>{spawn<Closed>({})});
  EXPECT_EQ(ask(reader, Read{.end = 0}).value(), "0 then closed");
  EXPECT_EQ(ask(reader, Read{.end = 1}).value(), "0 then closed again");
}

TEST_F(ReplyStreamTest, StreamThatEndsLeavesNoDeadLetters) {
  auto reader = spawn<Reader>({}, spawn<Feed>({}));
  for (const std::uint32_t window : {1U, 7U, 64U}) {
    EXPECT_EQ(ask(reader, Read{.end = 100, .window = window}, 10s).value(), "4950");
    run();
    EXPECT_EQ(dead(base::Outcome::stopped), 0U) << window;
  }
}

class Desk : public Actor {
 public:
  using Protocol = actors::Protocol<CountTo>;
  explicit Desk(ActorRef<Feed> feed) : feed_(feed) {}
  void on(const CountTo& m, ReplyTo<Stream<std::int64_t>> reply) {
    EXPECT_EQ(reply.forward(feed_, m), base::Outcome::accepted);
  }

 private:
  ActorRef<Feed> feed_;
};

TEST_F(ReplyStreamTest, AnotherActorMayAnswer) {
  auto desk = spawn<Desk>({}, spawn<Feed>({}));
  EXPECT_EQ(ask(spawn<Reader>({}, ActorRef<Feed>{desk}), Read{.end = 100}).value(), "4950");
}

struct Page {
  std::string text;
  Page() = default;
  explicit Page(std::string content) : text(std::move(content)) {}
  Page(const Page& other) : text(other.text) { ++copies; }
  Page(Page&&) noexcept = default;
  Page& operator=(const Page&) = delete;
  Page& operator=(Page&&) noexcept = default;
  static inline int copies = 0;
  TROUPE_MESSAGE(Page, text)
};
struct GetPages {
  using Reply = Stream<Page>;
  TROUPE_MESSAGE(GetPages)
};

class Book : public Actor {
 public:
  using Protocol = actors::Protocol<GetPages>;
  Task<> on(GetPages, StreamWriter<Page> writer) {
    for (int i = 0; i < 10; ++i) {
      auto write = writer.write(Page{"page"});
      (void)co_await write;
    }
    writer.finish();
  }
};

TEST_F(ReplyStreamTest, ItemsAreNotCopied) {
  auto book = spawn<Book>({});
  testing::Probe reader = world.probe();
  auto opened = book.ask(GetPages{}, 1s);
  run();
  EXPECT_EQ(opened.get().value().source.tell(StreamDemand{10, reader.ref()}),
            base::Outcome::accepted);
  run();
  EXPECT_EQ(reader.queued(), 11U);
  EXPECT_EQ(Page::copies, 0);
}

TEST_F(ReplyStreamTest, WindowMayBeAsLargeAsItsType) {
  auto reader = spawn<Reader>({}, spawn<Feed>({}));
  EXPECT_EQ(ask(reader, Read{.end = 100, .window = 0xFFFF'FFFF}).value(), "4950");
}

TEST_F(ReplyStreamTest, WriterSurvivesInvalidDemand) {
  auto feed = spawn<Feed>({});
  testing::Probe reader = world.probe();
  auto opened = feed.ask(CountTo{3}, 1s);
  run();
  const auto source = opened.get().value().source;
  for (const std::uint64_t items : {std::uint64_t{0}, std::uint64_t{1}, ~std::uint64_t{0}}) {
    EXPECT_EQ(source.tell(StreamDemand{items, reader.ref()}), base::Outcome::accepted);
    run();
  }
  for (std::int64_t i = 0; i < 3; ++i) {
    EXPECT_EQ(reader.expect<StreamItem<std::int64_t>>().value, i);
  }
  EXPECT_TRUE(reader.expect<StreamEnd>().is_complete);
}

/// Lets several handlers write to one stream.
class Careless : public Actor {
 public:
  using Protocol = actors::Protocol<Drip, Next>;
  static constexpr bool reentrant = true;
  void on(const Drip&, StreamWriter<std::int64_t> writer) { kept_.emplace(std::move(writer)); }
  Task<> on(Next m) {
    auto write = kept_->write(m.value);
    (void)co_await write;
  }

 private:
  std::optional<StreamWriter<std::int64_t>> kept_;
};

TEST_F(ReplyStreamTest, SecondHandlerThatWritesFailsItsActor) {
  world.allow_exception("two handlers write to one stream");
  auto careless = spawn<Careless>({});
  testing::Probe reader = world.probe();
  auto opened = careless.ask(Drip{}, 1s);
  run();
  const auto source = opened.get().value().source;
  EXPECT_EQ(source.tell(StreamDemand{0, reader.ref()}), base::Outcome::accepted);
  run();
  EXPECT_EQ(careless.tell(Next{1}), base::Outcome::accepted);
  EXPECT_EQ(careless.tell(Next{2}), base::Outcome::accepted);
  EXPECT_FALSE(reader.expect<StreamEnd>().is_complete);
}

TEST_F(ReplyStreamTest, WriterMayBeKeptAndUsedLater) {
  auto feed = spawn<Feed>({});
  auto sum = spawn<Reader>({}, feed).ask(ReadDrip{}, 10s);
  run();
  for (const int value : {1, 2, 3, 99}) {
    EXPECT_EQ(feed.tell(Next{value}), base::Outcome::accepted);
    run();
  }
  EXPECT_EQ(sum.get().value(), "105");
}

TEST_F(ReplyStreamTest, StreamFailsWhenTheWriterIsSilentForTooLong) {
  auto feed = spawn<Feed>({});
  auto sum = spawn<Reader>({}, feed).ask(ReadDrip{}, 10s);
  run();
  (void)feed.tell(Next{7});
  run();
  advance(1s);
  EXPECT_EQ(sum.get().value(),
            "7 then may_have_run (expired): no item of the stream within its time");
}

TEST_F(ReplyStreamTest, StreamFailsWhenTheAnsweringActorCrashes) {
  world.allow_exception("dry");
  auto feed = spawn<Feed>({});
  auto sum = spawn<Reader>({}, feed).ask(ReadDrip{}, 10s);
  run();
  (void)feed.tell(Next{5});
  (void)feed.tell(Next{-1});
  run();
  EXPECT_EQ(sum.get().value(),
            "5 then may_have_run (stopped): the actor let go of the stream before its end: "
            "the actor crashed: dry");
}

TEST_F(ReplyStreamTest, StreamFailsWhenTheAnsweringActorIsStopped) {
  auto feed = spawn<Feed>({});
  auto sum =
      spawn<Reader>({}, feed).ask(Read{.end = 1'000'000, .take = 1'000'000, .window = 1}, 10s);
  for (int i = 0; i < 100; ++i) {
    (void)world.step();
  }
  system.stop(feed);
  run();
  EXPECT_NE(sum.get().value().find(" then may_have_run (stopped)"), std::string::npos);
}

TEST_F(ReplyStreamTest, StreamEndsWhenTheAskingActorIsStopped) {
  auto feed = spawn<Feed>({});
  auto reader = spawn<Reader>({}, feed);
  auto sum = reader.ask(Read{.end = 1'000'000, .window = 4}, 10s);
  for (int i = 0; i < 100; ++i) {
    (void)world.step();
  }
  system.stop(reader);
  run();
  EXPECT_EQ(sum.get().error().kind, AskError::Kind::may_have_run);
  EXPECT_GE(ask(feed, Written{}).value(), 1'000'000);
  EXPECT_EQ(system.actor_count(), 1U);
}

TEST_F(ReplyStreamTest, WaitForAnItemEndsWithItsActor) {
  auto feed = spawn<Feed>({});
  auto reader = spawn<Reader>({}, feed);
  auto sum = reader.ask(ReadDrip{}, 10s);
  const std::size_t before = system.timers().size();
  run();
  EXPECT_GT(system.timers().size(), before + 1);
  system.stop(reader);
  run();
  EXPECT_EQ(system.timers().size(), before + 1);  // the deadline of the reader's ask
  EXPECT_FALSE(sum.get().ok());
}

TEST_F(ReplyStreamTest, StreamWithoutAReaderEnds) {
  auto feed = spawn<Feed>({});
  auto stream = feed.ask(CountTo{10}, 1s);
  run();
  EXPECT_TRUE(stream.get().ok());
  EXPECT_EQ(system.actor_count(), 2U);
  advance(stream_open_max + 1s);
  EXPECT_EQ(ask(feed, Written{}).value(), 1'000'000);
  EXPECT_EQ(system.actor_count(), 1U);
}

TEST_F(ReplyStreamTest, StreamForATellHasNoReader) {
  auto feed = spawn<Feed>({});
  (void)feed.tell(CountTo{10});
  EXPECT_EQ(ask(feed, Written{}).value(), 1'000'000);
}

TEST_F(ReplyStreamTest, ReplyThatIsKeptButNeverReadEndsInTime) {
  auto feed = spawn<Feed>({});
  const auto stream = ask(feed, CountTo{10});
  advance(stream_open_max - 1s);
  EXPECT_EQ(ask(feed, Written{}).value(), 0);
  advance(2s);
  EXPECT_EQ(ask(feed, Written{}).value(), 1'000'000);
}

TEST_F(ReplyStreamTest, SecondReaderIsRefused) {
  const auto source = ask(spawn<Feed>({}), CountTo{10}).value().source;
  testing::Probe first = world.probe();
  testing::Probe second = world.probe();
  EXPECT_EQ(source.tell(StreamDemand{1, first.ref()}), base::Outcome::accepted);
  EXPECT_EQ(source.tell(StreamDemand{5, second.ref()}), base::Outcome::accepted);
  EXPECT_EQ(second.expect<StreamEnd>().error.outcome, base::Outcome::refused);
  run();
  EXPECT_EQ(first.queued(), 1U);
}

TEST_F(ReplyStreamTest, ReaderOutsideOfAnActorThrows) {
  EXPECT_THROW(StreamReader<std::int64_t>{Stream<std::int64_t>{}}, std::logic_error);
}

/// Each ReadDrip takes one item. Next destroys the reader.
class SharedReader : public Actor {
 public:
  using Protocol = actors::Protocol<ReadDrip, Next>;
  static constexpr bool reentrant = true;
  explicit SharedReader(const Stream<std::int64_t>& stream) : reader_(stream) {}
  Task<std::string> on(ReadDrip) {
    const auto item = co_await reader_->next();
    co_return item.ok() ? std::to_string(**item) : std::string{to_string(item.error().outcome)};
  }
  void on(const Next&) { reader_.reset(); }

 private:
  std::optional<StreamReader<std::int64_t>> reader_;
};

TEST_F(ReplyStreamTest, NoneOfSeveralHandlersThatReadHangs) {
  auto feed = spawn<Feed>({});
  auto reader = spawn<SharedReader>({}, ask(feed, Drip{}).value());
  auto first = reader.ask(ReadDrip{});
  EXPECT_EQ(ask(reader, ReadDrip{}).value(), "refused");
  (void)feed.tell(Next{7});
  run();
  EXPECT_EQ(first.get().value(), "7");

  auto orphan = reader.ask(ReadDrip{});
  (void)reader.tell(Next{});
  run();
  EXPECT_EQ(orphan.get().value(), "stopped");
}

/// Gives its writer to somebody who outlives it.
class Lender : public Actor {
 public:
  using Protocol = actors::Protocol<Drip>;
  explicit Lender(std::optional<StreamWriter<std::int64_t>>* to) : to_(to) {}
  void on(const Drip&, StreamWriter<std::int64_t> writer) {
    to_->emplace(std::move(writer));
    stop();
  }

 private:
  std::optional<StreamWriter<std::int64_t>>* to_;
};

TEST_F(ReplyStreamTest, StreamEndsWithItsActorWhereverItsWriterIs) {
  std::optional<StreamWriter<std::int64_t>> lent;
  auto reader = spawn<Reader>({}, ActorRef<Feed>{spawn<Lender>({}, &lent)});
  EXPECT_EQ(ask(reader, ReadDrip{}).value(),
            "0 then may_have_run (stopped): the actor let go of the stream before its end");
}

// Pools whose workers answer with streams.

/// One item every 10 ms.
struct CountSlowly {
  using Reply = Stream<std::int64_t>;
  std::int64_t end = 0;
  TROUPE_MESSAGE(CountSlowly, end)
};
struct CountOn {
  TROUPE_MESSAGE(CountOn)
};

class Counter : public Actor {
 public:
  using Protocol = actors::Protocol<CountTo, CountSlowly, CountOn>;
  Task<> on(CountTo m, StreamWriter<std::int64_t> to) {
    if (m.end < 0) {
      throw Refusal{"backwards"};
    }
    for (std::int64_t i = 0; i < m.end; ++i) {
      auto write = to.write(i);
      if (co_await write != base::Outcome::accepted) {
        co_return;
      }
    }
    to.finish();
  }
  void on(const CountSlowly& m, StreamWriter<std::int64_t> to) {
    to_.emplace(std::move(to));
    end_ = m.end;
    after(10ms, CountOn{});
  }
  void on(const CountOn&) {
    if (next_ == end_) {
      to_->finish();
    } else if (to_->try_write(next_) != base::Outcome::stopped) {
      ++next_;
      after(10ms, CountOn{});
    }
  }

 private:
  std::optional<StreamWriter<std::int64_t>> to_;
  std::int64_t next_ = 0;
  std::int64_t end_ = 0;
};

struct Sum {
  using Reply = std::string;
  std::int64_t end = 0;
  bool is_slow = false;
  TROUPE_MESSAGE(Sum, end, is_slow)
};
class PoolReader : public Actor {
 public:
  using Protocol = actors::Protocol<Sum>;
  explicit PoolReader(ActorRef<Counter> pool) : pool_(std::move(pool)) {}
  Task<std::string> on(Sum m) {
    auto asking = m.is_slow ? pool_.ask(CountSlowly{m.end}, 1s) : pool_.ask(CountTo{m.end}, 1s);
    auto opened = co_await asking;
    if (!opened.ok()) {
      co_return opened.error().text();
    }
    StreamReader<std::int64_t> reader{opened.value(), {.window = 4, .item_max = 1s}};
    std::int64_t sum = 0;
    for (;;) {
      auto next = reader.next();
      const auto item = co_await next;
      if (!item.ok()) {
        co_return item.error().text();
      }
      if (!item.value()) {
        co_return std::to_string(sum);
      }
      sum += **item;
    }
  }

 private:
  ActorRef<Counter> pool_;
};

class PoolStreams : public testing::SteppedTest {
 protected:
  const ActorRef<Counter> pool = spawn<Counter>({.workers = 2});
  const ActorRef<PoolReader> reader = spawn<PoolReader>({}, pool);
};

TEST_F(PoolStreams, AWorkerAnswersWithAStream) {
  EXPECT_EQ(ask(reader, Sum{100}).value(), "4950");
  EXPECT_EQ(ask(reader, Sum{-1}).value(), "backwards");
  EXPECT_EQ(ask(reader, Sum{10, true}).value(), "45");
}

TEST_F(PoolStreams, AWorkerTooManyFinishesItsStreams) {
  auto slow = reader.ask(Sum{10, true}, 60s);
  advance(20ms);
  (void)ActorRef<Pool>{pool}.tell(Resize{0});
  advance(1s);
  EXPECT_EQ(slow.get().value(), "45");
  EXPECT_EQ(system.actor_count(), 2U);
}

TEST_F(PoolStreams, AWorkerIsBusyUntilItsHandlerReturns) {
  const auto open = ask(pool, CountTo{10});
  for (int i = 0; i < 4; ++i) {
    EXPECT_EQ(ask(reader, Sum{100}).value(), "4950");
  }
}

}  // namespace
}  // namespace troupe::actors
