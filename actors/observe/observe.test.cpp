#include <gtest/gtest.h>

#include "actors/message/ledger.hpp"
#include "actors/observe/event_ring.hpp"
#include "actors/observe/own_metrics.hpp"
#include "actors/observe/pool_names.hpp"
#include "actors/observe/span_buffer.hpp"
#include "actors/observe/work_counters.hpp"

namespace troupe::actors {
namespace {

TEST(WorkCounters, CountsAJobThatAwaitsAPoolOnlyWhileItsClientAsks) {
  constexpr base::TimePoint now{std::chrono::hours{1}};
  WorkCounters book;
  book.note_awaiting("a", "parent/0", now);
  book.note_awaiting("b", "parent/1", now);
  EXPECT_EQ(book.awaiting("a", now + std::chrono::seconds{2}),
            std::vector<std::string>{"parent/0"});
  EXPECT_TRUE(book.awaiting("a", now + std::chrono::seconds{3}).empty());
}

TEST(WorkCounters, CountsAnEntryWhileItsTicketLives) {
  WorkCounters book;
  WorkCounters::Ticket first = book.open("painters", true, 5'500);
  {
    WorkCounters::Ticket second = book.open("painters", true, 9'100);
    first.set(base::JobState::running);
    EXPECT_EQ(book.figures().at(0).by_state,
              (std::array<std::uint64_t, base::open_job_states>{1, 1}));
    EXPECT_EQ(book.figures().at(0).oldest_ms(10'000), 4'500);
    first.end(WorkOutcome::timed_out);
    EXPECT_EQ(book.figures().at(0).oldest_ms(10'000), 900);
  }
  const WorkFigures figures = book.figures().at(0);
  EXPECT_EQ(figures.by_state, (std::array<std::uint64_t, base::open_job_states>{}));
  EXPECT_EQ(figures.oldest_ms(10'000), 0);
  EXPECT_EQ(figures.by_outcome, (decltype(figures.by_outcome){0, 0, 0, 1}));
}

TEST(WorkCounters, HasNoReceiverForEachActor) {
  WorkCounters book;
  for (int i = 0; i < 500; ++i) {
    (void)book.open("nobody/" + std::to_string(i), i % 2 == 0, 1);
  }
  ASSERT_EQ(book.figures().size(), 1U);
  EXPECT_EQ(book.figures()[0].receiver, "nobody/*");
  for (int i = 0; i < 500; ++i) {
    (void)book.open("typo" + std::to_string(i), true, 1);
  }
  EXPECT_EQ(book.figures().size(), WorkCounters::strangers_max + 1);
}

TEST(WorkCounters, CountsEachPoolBeyondTheBoundOfLabels) {
  WorkCounters book;
  const auto waiting = [](const std::vector<WorkFigures>& all, const std::string& pool) {
    const auto at = std::ranges::find(all, pool, &WorkFigures::receiver);
    return at == all.end() ? 0 : at->count(base::JobState::waiting);
  };
  std::vector<WorkCounters::Ticket> early(WorkCounters::strangers_max);
  for (std::size_t i = 0; i < early.size(); ++i) {
    early[i] = book.open("run-" + std::to_string(i), true, 1);
  }
  (void)book.figures();
  const WorkCounters::Ticket late = book.open("latecomers", true, 1, 40);
  EXPECT_EQ(waiting(book.all_figures(), "latecomers"), 40U);
  EXPECT_EQ(waiting(book.figures(), "other"), 40U);
  early.pop_back();
  EXPECT_EQ(waiting(book.figures(), "latecomers"), 40U);
  for (int i = 0; i < 5'000; ++i) {
    book.open("gone-" + std::to_string(i), true, 1).end(WorkOutcome::replied);
  }
  EXPECT_LT(book.all_figures().size(), 1'000U);
  EXPECT_EQ(waiting(book.all_figures(), "latecomers"), 40U);
}

TEST(WorkCounters, ShowsANumberedNameByItselfOnceItIsKnownAsAPool) {
  WorkCounters book;
  const WorkCounters::Ticket job = book.open("card/0", true, 1);
  {
    const PoolNames names;
    names.set({"card/0"});
    EXPECT_EQ(book.figures().at(0).receiver, "card/0");
    EXPECT_EQ(WorkCounters::queue_of("card/0", true), "card/*");
  }
  EXPECT_EQ(book.figures().at(0).receiver, "card/*");
}

TEST(EventRing, KeepsAFailureThroughAFloodOfDeadLetters) {
  base::ManualClock clock;
  EventRing ring{clock};
  ring.add({.what = "failure", .actor = "a", .text = std::string(9'999, 'x')});
  for (int i = 0; i < 3'000; ++i) {
    ring.add({.what = "dead_letter", .actor = std::to_string(i)});
  }
  const auto groups = ring.since(0);
  EXPECT_EQ(groups.size(), EventRing::groups_max);
  const std::string end(252, 'x');
  EXPECT_EQ(groups.back().incident.text, end + "…x" + end) << "at most EventRing::text_bytes_max";
  EXPECT_EQ(ring.since(3'000).at(0).incident.actor, "2999");
}

TEST(EventRing, LogsAGroupOnceInTenSeconds) {
  base::ManualClock clock;
  EventRing ring{clock};
  std::vector<std::uint64_t> logged;
  for (int second = 0; second < 60; ++second, clock.advance(std::chrono::seconds{1})) {
    if (second < 15) {
      ring.add({.what = "failure", .text = std::to_string(second)});
    }
    for (const auto& group : ring.take_for_log(5)) {
      logged.push_back(group.count);
    }
  }
  EXPECT_EQ(logged, (std::vector<std::uint64_t>{1, 11, 15}));
}

TEST(OwnMetrics, BoundTheSeriesAndRefuseWhatWouldBreakAScrape) {
  OwnMetrics metrics;
  for (int i = 0; i < 300; ++i) {
    metrics.add("a_total", 1, {{"key", "\xFF" + std::to_string(i)}});
  }
  auto series = metrics.all()["a_total"];
  EXPECT_EQ((series[{{"overflow", "true"}}]), 44);
  EXPECT_EQ((series[{{"key", "\\xff7"}}]), 1);
  for (const char* name : {"", "a", "a b_total", "1_total", "troupe_starts_total"}) {
    EXPECT_THROW(metrics.add(name, 1, {}), std::invalid_argument) << name;
  }
  EXPECT_THROW(metrics.add("a_total", -1, {}), std::invalid_argument);
  for (const char* label : {"__name__", "le", "quantile"}) {
    EXPECT_THROW(metrics.add("a_total", 1, {{label, "b"}}), std::invalid_argument) << label;
  }
}

TEST(SpanBuffer, TellsASlowReaderWhatWasDropped) {
  SpanBuffer book{base::Random{1}};
  for (std::uint64_t i = 0; i < SpanBuffer::spans_max + 7; ++i) {
    book.add({.parent = i});
  }
  const SpanBuffer::Batch batch = book.read(2, 3);
  EXPECT_EQ(batch.dropped, 5U);
  EXPECT_EQ(batch.spans.at(0).parent, 7U);
  EXPECT_EQ(batch.next, 10U);
}

TEST(HandlerSample, HasWeightsThatAddUpToAllHandlers) {
  Ledger ledger;
  double weights = 0;
  int timed = 0;
  for (int i = 0; i < 500'000; ++i) {
    const std::uint32_t weight = ledger.draw_weight(other_kind);
    weights += weight;
    timed += weight > 0 ? 1 : 0;
    ledger.count_handled(other_kind);
  }
  EXPECT_NEAR(weights, 500'000, 5'000);
  EXPECT_LT(timed, 2'100);
  ledger.begin_second();
  EXPECT_EQ(ledger.draw_weight(other_kind), 1U);
}

TEST(Traceparent, IsReadOnlyIfValid) {
  const std::string trace = "4bf92f3577b34da6a3ce929d0e0e4736";
  const std::string ids = "-" + trace + "-00f067aa0ba902b7-";
  const auto read = base::trace_of_caller("00" + ids + "01").value_or(base::TraceContext{});
  EXPECT_EQ(read.trace_id(), trace);
  EXPECT_EQ(read.span, 0xf067aa0ba902b7U);
  EXPECT_TRUE(base::trace_of_caller("01" + ids + "03-more"));
  EXPECT_TRUE(base::is_sampled(read));
  EXPECT_FALSE(base::is_sampled(base::trace_of_caller("00" + ids + "00").value_or(read)));
  for (const std::string& wrong : {std::string{}, "ff" + ids + "01", "00" + ids + "01-more",
                                   "00" + ids + "0G", "00-" + trace + "-0000000000000000-01",
                                   "00-" + std::string(32, '0') + "-00f067aa0ba902b7-01"}) {
    EXPECT_FALSE(base::trace_of_caller(wrong)) << wrong;
  }
}

}  // namespace
}  // namespace troupe::actors
