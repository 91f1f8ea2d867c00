// Each item arrives once and in order, or the reader gets an error. The writer is at most a window
// ahead, and nothing of a stream is left after its end.
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "actors/patterns/pipeline.hpp"
#include "actors/patterns/reply_stream.hpp"
#include "cluster-tests/harness/seeds.hpp"
#include "node/testing/world.hpp"

namespace troupe::places::streams {
namespace {

using namespace std::chrono_literals;
using actors::Task;
using base::Outcome;

struct Item {
  int number = 0;
  std::string padding{};
  TROUPE_MESSAGE(Item, number, padding)
};
struct Open {
  using Reply = actors::Stream<Item>;
  TROUPE_MESSAGE(Open)
};
struct Read {
  TROUPE_MESSAGE(Read)
};
struct Ping {
  TROUPE_MESSAGE(Ping)
};
using Writer = actors::StreamWriter<Item>;
using EndProtocol = actors::Protocol<Open, Read, Ping>;
struct End;

enum class Kind : std::uint8_t { plain, stored, pool };

/// What the two ends of one run do and see.
struct Plot {
  int items = 40;
  std::size_t item_bytes = 0;
  base::Duration write_pause{};
  base::Duration read_pause{};
  actors::StreamOptions options{.window = 8};
  std::function<void(End&, Writer&)> after_items = [](End&, Writer& out) { out.finish(); };
  std::function<void(End&)> on_item = [](End&) {};
  /// Instead of reading the stream.
  std::function<Task<>(End&)> on_read{};
  std::string thrower{};  ///< the name of the end that throws at its next item

  int written = 0;
  int read = 0;
  int lead_max = 0;
  int open_handlers = 0;
  int sleeps = 0;
  bool is_in_item = false;
  std::string end{};  ///< "whole", or the error
};

struct End : actors::Actor {
  using Protocol = EndProtocol;
  using Actor::delay, Actor::deliver, Actor::erase_state, Actor::find, Actor::stop;
  explicit End(Plot* of) : plot(*of) {}

  void on_stop(actors::ExitReason /*reason*/) override { ++plot.sleeps; }
  void on(const Ping& /*unused*/) {}
  void on(const actors::Undelivered& /*unused*/) {}

  Task<> on(Open /*unused*/, Writer out) {
    const auto open = count_handler();
    for (int number = 0; number < plot.items; ++number) {
      co_await delay(plot.write_pause);
      step("writer");
      const Item item{number, std::string(plot.item_bytes, 'x')};
      const Outcome outcome = co_await out.write(item);
      if (outcome != Outcome::accepted) {
        co_return;
      }
      plot.lead_max = std::max(plot.lead_max, ++plot.written - plot.read);
    }
    plot.after_items(*this, out);
  }

  Task<> on(Read /*unused*/) {
    const auto open = count_handler();
    Task<> reading = plot.on_read ? plot.on_read(*this) : read();
    co_await reading;
  }
  Task<> read() {
    const auto opened = co_await ask_writer();
    if (!opened.ok()) {
      plot.end = opened.error().text();
      co_return;
    }
    actors::StreamReader<Item> in{opened.value(), plot.options};
    for (;;) {
      const auto next = co_await in.next();
      const std::optional<Item> item = next.value_or({});
      if (!item) {
        plot.end = next.ok() ? "whole" : next.error().text();
        co_return;
      }
      EXPECT_EQ(item->number, plot.read++);
      step("reader");
      plot.on_item(*this);
      plot.is_in_item = true;
      co_await delay(plot.read_pause);
      plot.is_in_item = false;
    }
  }
  actors::Ask<Open::Reply> ask_writer(base::Duration timeout = 20s) {
    return find<EndProtocol>("writer/1").ask(Open{}, timeout);
  }

  void step(const std::string& role) {
    ++steps;
    if (plot.thrower == role) {
      throw std::runtime_error{"the disk is on fire"};
    }
  }
  std::shared_ptr<int> count_handler() {
    return {&++plot.open_handlers, [](int* open) { --*open; }};
  }

  Plot& plot;
  int steps = 0;
  std::optional<Writer> kept;
};

struct StoredEnd : End {
  using End::End;
  TROUPE_STATE(steps)
};

/// The test acts from n1. The reader is on n2, and the writer there or on n3. A later n4 hosts
/// both.
struct Trial : Plot {
  Trial(std::uint64_t seed, Kind writer_kind, bool is_remote, const actors::SpawnOptions& mailbox,
        base::Duration latency = 500us)
      : world(seed, {.network = {.delay_min = latency * 9 / 10, .delay_max = latency},
                     .demo = false,
                     .shares_store = true}),
        kind(writer_kind),
        writer_node(is_remote ? "n3" : "n2") {
    world.prepare = [this, mailbox](node::Node& node) { host(node, mailbox); };
    EXPECT_TRUE(world.start_all());
    EXPECT_TRUE(answers("writer/1", 5s) && answers("reader/1", 5s));
  }

  void host(node::Node& node, actors::SpawnOptions mailbox) {
    Plot* const plot = this;
    const std::string& name = node.id().name;
    mailbox.idle = 200ms;
    if (name == "n1") {
      node.host<StoredEnd>("counter", {}, plot);
    }
    if (name == "n2" || name == "n4") {
      node.host<StoredEnd>("reader/*", mailbox, plot);
    }
    if (name != writer_node && name != "n4") {
      return;
    }
    if (kind == Kind::stored) {
      node.host<StoredEnd>("writer/*", {.idle = 200ms}, plot);
    } else {
      node.host<End>("writer/*", {.workers = kind == Kind::pool ? 1U : 0U}, plot);
    }
  }

  actors::ActorRef<EndProtocol> find(const std::string& name) {
    return world.node("n1").find<EndProtocol>(name);
  }
  bool answers(const std::string& name, base::Duration within) {
    return world.finish(find(name).ask(Ping{}, within)).ok();
  }
  void await(const std::function<bool()>& condition, base::Duration limit = 15s) {
    EXPECT_TRUE(world.run_until(condition, limit)) << read << " of " << written << ", " << end;
  }
  void begin() { EXPECT_EQ(find("reader/1").tell(Read{}), Outcome::accepted); }
  void await_end() {
    await([this] { return !end.empty(); });
  }
  void expect_whole() {
    await_end();
    EXPECT_EQ(end, "whole");
    EXPECT_EQ(read, items);
  }
  void add_node() {
    world.start("n4");
    await([this] { return world.has_converged(); });
  }
  void drain(const std::string& node, base::Duration limit = 10s) {
    world.leave(node);
    await([&] { return !world.is_running(node); }, limit);
  }
  [[nodiscard]] bool has_stream_actors() {
    return std::ranges::any_of(world.running(), [this](const std::string& name) {
      actors::ActorSystem& system = world.node(name).system();
      system.core().root().family().collect();
      return std::ranges::any_of(system.core().root().children(), [&](base::ActorId id) {
        const actors::ActorCell* const cell = system.cell_of(id);
        return cell != nullptr && cell->type().name == "StreamSource";
      });
    });
  }

  harness::World world;
  const Kind kind;
  const std::string writer_node;
};

using Scenario = std::function<void(Trial&)>;

/// Runs the scenario with each kind of writer, on the reader's node and on another.
void check_writers(const Scenario& scenario,
                   const std::vector<Kind>& kinds = {Kind::plain, Kind::stored, Kind::pool},
                   const actors::SpawnOptions& mailbox = {}) {
  for (const std::uint64_t seed : harness::seeds(1)) {
    for (const Kind kind : kinds) {
      for (const bool is_remote : {false, true}) {
        SCOPED_TRACE(::testing::Message{} << "kind " << static_cast<int>(kind)
                                          << (is_remote ? " there" : " here")
                                          << "; TROUPE_SEED=" << seed);
        Trial run{seed, kind, is_remote, mailbox};
        scenario(run);
        run.await([&] { return run.open_handlers == 0 && !run.has_stream_actors(); });
        EXPECT_LE(run.lead_max, run.options.window);
        run.world.check_ledgers();
        EXPECT_EQ(run.world.problems(), std::vector<std::string>{});
      }
    }
  }
}

/// The event comes in the middle of the stream, for each kind of reader.
void check_readers(const Scenario& event) {
  const auto with = [&event](base::Duration read_pause, int pings) {
    return [=](Trial& r) {
      r.write_pause = 5ms;
      r.read_pause = read_pause;
      r.begin();
      r.await([&] { return r.read >= 5; });
      for (int i = 0; i < pings; ++i) {
        (void)r.world.node("n2").find<EndProtocol>("reader/1").tell(Ping{});
      }
      event(r);
    };
  };
  check_writers(with(0ms, 0));
  check_writers(with(20ms, 0));
  using enum actors::Overflow;
  for (const actors::Overflow policy : {wait, drop_newest, drop_oldest}) {
    SCOPED_TRACE(::testing::Message{} << "a full mailbox of policy " << static_cast<int>(policy));
    check_writers(with(20ms, 10), {Kind::stored}, {.mailbox_messages_max = 4, .overflow = policy});
  }
}

TEST(StreamsAnywhere, BothEndsSleepOnlyAfterTheStream) {
  check_readers([](Trial& r) {
    r.sleeps = 0;
    r.write_pause = 600ms;
    r.world.run_for(500ms);
    EXPECT_EQ(r.sleeps, 0);
    r.write_pause = 0ms;
    r.expect_whole();
    r.await([&] { return r.sleeps == (r.kind == Kind::stored ? 2 : 1); });
  });
}

TEST(StreamsAnywhere, TheWriterMoves) {
  check_readers([](Trial& r) {
    r.add_node();
    r.drain(r.writer_node);
    r.expect_whole();
  });
}

TEST(StreamsAnywhere, TheReaderMoves) {
  check_readers([](Trial& r) {
    r.add_node();
    r.drain("n2");
    r.expect_whole();
  });
}

TEST(StreamsAnywhere, TheWriterRestarts) {
  check_readers([](Trial& r) {
    r.thrower = "writer";
    r.await_end();
    EXPECT_EQ(r.end, "may_have_run (stopped): the actor crashed: the disk is on fire");
    EXPECT_EQ(r.read, r.written);
  });
}

TEST(StreamsAnywhere, TheReaderRestarts) {
  check_readers([](Trial& r) {
    r.thrower = "reader";
    EXPECT_TRUE(r.answers("writer/1", 200ms));
  });
}

TEST(StreamsAnywhere, TheWriterIsKilled) {
  check_readers([](Trial& r) {
    r.world.crash(r.writer_node);
    if (r.writer_node != "n2") {
      r.await_end();
      EXPECT_TRUE(r.end.starts_with("may_have_run")) << r.end;
    }
  });
}

TEST(StreamsAnywhere, TheReaderIsKilled) {
  check_readers([](Trial& r) { r.world.crash("n2"); });
}

/// The request, its reply, the first and a later demand, an item and the end each take 10 ms.
TEST(StreamsAnywhere, EachMessageMeetsAHandover) {
  for (base::Duration at = 5ms; at < 70ms; at += 10ms) {
    for (const char* node : {"n2", "n3"}) {
      SCOPED_TRACE(::testing::Message{} << node << " leaves after " << at / 1ms << " ms");
      Trial r{harness::seeds(1).front(), Kind::stored, true, {}, 10ms};
      r.items = 12;
      r.add_node();
      r.begin();
      r.await([&] { return r.open_handlers > 0; });
      r.world.run_for(at);
      r.drain(node);
      r.expect_whole();
    }
  }
}

/// The tail waits for the store, and lies on a slow link.
void finish_and(Trial& r, const std::function<void(End&)>& then) {
  r.items = 6;
  r.item_bytes = 100'000;
  r.world.set_bandwidth("n2", "n3", 500'000);
  r.world.states().time_a_save = 20ms;
  r.after_items = [then](End& writer, Writer& out) {
    out.finish();
    then(writer);
  };
  r.begin();
}

TEST(StreamsAnywhere, AFinishedStreamOutlivesItsWriter) {
  check_writers([](Trial& r) {
    finish_and(r, [](End& writer) { writer.stop(); });
    r.expect_whole();
  });
}

TEST(StreamsAnywhere, AFinishedStreamOutlivesItsWritersState) {
  const auto scenario = [](Trial& r) {
    finish_and(r, [](End& writer) { writer.erase_state(); });
    r.expect_whole();
  };
  check_writers(scenario, {Kind::stored});
}

TEST(StreamsAnywhere, ADrainWaitsForTheTailOfAFinishedStream) {
  check_writers([](Trial& r) {
    finish_and(r, [](End& /*writer*/) {});
    r.await([&] { return r.written == r.items; });
    r.drain(r.writer_node);
    r.expect_whole();
  });
}

TEST(StreamsAnywhere, AFinishCountsUnlessItIsRolledBack) {
  check_writers([](Trial& r) {
    finish_and(r, [](End& /*writer*/) { throw std::runtime_error{"too late"}; });
    r.await_end();
    EXPECT_TRUE(r.end.ends_with(r.kind == Kind::stored ? "crashed: too late" : "whole")) << r.end;
  });
}

TEST(StreamsAnywhere, AHandlerMayWriteAndEndBeforeTheReaderComes) {
  check_writers([](Trial& r) {
    r.items = 0;
    r.after_items = [&r](End& writer, Writer& out) {
      while (out.try_write({r.items}) == Outcome::accepted) {
        ++r.items;
      }
      out.finish();
      writer.stop();
    };
    r.begin();
    r.expect_whole();
    EXPECT_EQ(r.read, 64);
  });
}

TEST(StreamsAnywhere, AFailureIsNeverNotRun) {
  check_writers([](Trial& r) {
    r.after_items = [](End& /*writer*/, Writer& out) {
      out.fail({actors::AskError::Kind::not_run, Outcome::expired, "of another ask"});
    };
    r.begin();
    r.await_end();
    EXPECT_EQ(r.end, "may_have_run (expired): of another ask");
    EXPECT_EQ(r.read, r.items);
  });
}

void check_unread(const std::function<Task<>(End&)>& asker) {
  check_writers([&](Trial& r) {
    r.on_read = asker;
    r.begin();
    r.world.run_for(200ms);
    EXPECT_TRUE(r.answers("writer/1", 100ms));
  });
}

TEST(StreamsAnywhere, ACancelledAskFreesTheWriter) {
  check_unread([](End& reader) -> Task<> {
    reader.ask_writer().cancel();
    co_return;
  });
}

TEST(StreamsAnywhere, AReplyThatIsNeverTakenFreesTheWriter) {
  check_unread([](End& reader) -> Task<> {
    const auto asked = reader.ask_writer();
    co_await End::delay(100ms);
  });
}

TEST(StreamsAnywhere, AReplyWithoutAReaderFreesTheWriter) {
  check_unread([](End& reader) -> Task<> {
    const auto opened = co_await reader.ask_writer();
    EXPECT_TRUE(opened.ok());
  });
}

TEST(StreamsAnywhere, ATellFreesTheWriter) {
  check_unread([](End& reader) -> Task<> {
    EXPECT_EQ(reader.find<EndProtocol>("writer/1").tell(Open{}), Outcome::accepted);
    co_return;
  });
}

TEST(StreamsAnywhere, TheDeathOfTheAskersNodeFreesTheWriter) {
  check_writers(
      [](Trial& r) {
        r.on_read = [](End& reader) -> Task<> {
          const auto opened = co_await reader.ask_writer();
          co_await End::delay(1h);
        };
        r.begin();
        r.world.run_for(100ms);
        r.world.crash("n2");
      },
      {Kind::plain, Kind::stored});
}

TEST(StreamsAnywhere, AReaderMayWaitAsLongAsItsWriterLives) {
  const auto scenario = [](Trial& r) {
    r.options.item_max = -1s;  // as std::chrono::seconds::max() arrives in a field
    r.after_items = [](End& writer, Writer& out) { writer.kept.emplace(std::move(out)); };
    r.begin();
    r.world.run_for(35s);
    EXPECT_EQ(r.end, "");
    r.world.node("n1").stop("writer/1");
    r.await_end();
    EXPECT_TRUE(r.end.starts_with("may_have_run (stopped)")) << r.end;
  };
  check_writers(scenario, {Kind::stored});
}

TEST(StreamsAnywhere, ADrainEndsAnEndlessReaderBetweenTwoItems) {
  for (const bool is_reader_slow : {false, true}) {
    const auto scenario = [is_reader_slow](Trial& r) {
      r.items = 1'000'000;
      r.read_pause = 50ms;
      r.write_pause = is_reader_slow ? 0ms : 300ms;
      r.options.holds_drain = false;
      r.begin();
      r.await([&] { return r.read == 2; });
      r.drain("n2", 2s);
      EXPECT_FALSE(r.is_in_item);
    };
    check_writers(scenario, {Kind::plain});
  }
}

TEST(StreamsAnywhere, ADrainLetsAPipelineRunDryAndThenEndsIt) {
  Trial r{harness::seeds(1).front(), Kind::plain, false, {}};
  r.on_read = [](End& owner) -> Task<> {
    const actors::Channel<int> values{20, {.holds_drain = false}};
    while (values.try_send(1)) {
    }
    const auto sink = [&plot = owner.plot](int value) -> Task<> {
      co_await End::delay(20ms);
      plot.read += value;
    };
    const auto run = actors::pipeline_from(owner, values)
                         .then([](int value) { return value; }, {.workers = 2})
                         .into(sink);
    (void)co_await run.value().end();
  };
  r.begin();
  r.await([&] { return r.read > 0; });
  r.drain("n2", 2s);
  EXPECT_EQ(r.read, 20);
}

TEST(StreamsAnywhere, AReaderMayWaitForItsDeliveries) {
  Trial r{harness::seeds(1).front(), Kind::plain, true, {}};
  r.items = 120;
  r.options.item_max = 500ms;
  r.options.waits_for_deliveries = true;
  r.on_item = [](End& reader) {
    for (int i = 0; i < 100; ++i) {
      reader.deliver(reader.find<StoredEnd>("counter"), Ping{});
    }
  };
  r.begin();
  r.await([&] { return r.open_handlers > 0; });
  r.world.freeze("n1");
  r.world.run_for(1s);
  EXPECT_LE(r.read, 100 + r.options.window);
  r.world.thaw("n1");
  r.expect_whole();
}

TEST(StreamsAnywhere, APoolGivesNothingToAWorkerThatStreams) {
  const auto scenario = [](Trial& r) {
    r.add_node();
    r.world.run_for(1s);  // the pool finds the second worker
    r.read_pause = 50ms;
    r.begin();
    r.await([&] { return r.read > 0; });
    for (int i = 0; i < 4; ++i) {
      EXPECT_TRUE(r.answers("writer/1", 100ms));
    }
    r.expect_whole();
  };
  check_writers(scenario, {Kind::pool});
}

}  // namespace
}  // namespace troupe::places::streams
