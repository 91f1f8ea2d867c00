#include "transport/lane/outbox.hpp"

#include <gtest/gtest.h>

#include <thread>

#include "transport/lane/chunks.hpp"
#include "transport/peer_link.hpp"
#include "transport/testing/recording_sink.hpp"

namespace troupe::transport {
namespace {

using testing::text_record;

std::vector<base::Record> parsed(Outbox::Gathered& gathered) {
  write_batch_header(gathered.frame, {.sequence = 1});
  const auto batch = parse_batch(gathered.frame);
  EXPECT_TRUE(batch.ok());
  std::vector<base::Record> records;
  base::RecordReader reader{batch->records};
  for (base::Record record; reader.next(record);) {
    records.push_back(record);
  }
  return records;
}

std::vector<std::string> records_of(Outbox::Gathered gathered) {
  std::vector<std::string> texts;
  for (const base::Record& record : parsed(gathered)) {
    texts.emplace_back(base::as_text(record.content));
  }
  return texts;
}

/// A message with this text as its body.
Outgoing outgoing(const base::To& to, const std::string& text) {
  return {.to = to, .body = base::as_bytes(text)};
}

TEST(Outbox, LeavesRoomForEncryptionInAFloodOfMiddlingRecords) {
  for (std::size_t size = 1'000; size < 3'000; size += 7) {
    Outbox outbox{{}};
    const base::Bytes record = text_record(std::string(size, 'x'));
    for (std::size_t bytes = 0; bytes < frame_bytes_max + size; bytes += size) {
      ASSERT_EQ(outbox.push(record).outcome, base::Outcome::accepted);
    }
    ASSERT_LE(outbox.take()->frame.size() + 33, frame_bytes_max) << size;
  }
}

TEST(Outbox, PutsRecordsThatArriveBetweenTwoTakesIntoOneBatch) {
  Outbox outbox{{}};
  EXPECT_FALSE(outbox.take());
  EXPECT_EQ(outbox.push(text_record("a")).outcome, base::Outcome::accepted);
  EXPECT_EQ(records_of(*outbox.take()), std::vector<std::string>{"a"});
  (void)outbox.push(text_record("b"));
  (void)outbox.push(text_record(""));
  (void)outbox.push(text_record("c"));
  EXPECT_EQ(records_of(*outbox.take()), (std::vector<std::string>{"b", "", "c"}));
  EXPECT_FALSE(outbox.take());
}

TEST(Outbox, NamesAReceiverOnceAFrame) {
  using enum base::RecordKind;
  Outbox outbox{{}};
  const std::string text = "x";
  const base::To one{.target = 1};
  const base::To two{.target = 2, .sender = 9, .type = 7, .shape = 5};
  (void)outbox.put(outgoing(one, text));
  (void)outbox.put(outgoing(one, text));
  (void)outbox.push(text_record("reply"), Room::of_notices);
  (void)outbox.put(outgoing(one, text));
  Outgoing asking = outgoing(two, text);
  asking.kind = request;
  asking.request = {.number = 3, .deadline_us = 4};
  (void)outbox.put(asking);
  (void)outbox.push(text_record("may name another receiver"));
  (void)outbox.put(outgoing(two, text));
  auto frame = outbox.take();
  std::vector<base::RecordKind> kinds;
  std::vector<base::Record> records = parsed(*frame);
  for (const base::Record& record : records) {
    kinds.push_back(record.kind);
  }
  EXPECT_EQ(kinds, (std::vector{to, message, message, cluster, message, to, request, cluster, to,
                                message}));
  base::To named;
  ASSERT_TRUE(records[5].take(named));
  EXPECT_EQ(named, two);
  base::Request asked;
  ASSERT_TRUE(records[6].take(asked));
  EXPECT_EQ(asked.number, 3U);
  EXPECT_EQ(asked.deadline_us, 4U);
  EXPECT_EQ(base::as_text(records[6].content), "x");
  (void)outbox.put(outgoing(two, text));
  frame = outbox.take();
  EXPECT_EQ(parsed(*frame)[0].kind, to);
}

TEST(Outbox, RingsOnceUntilItIsFoundEmpty) {
  Outbox outbox{{}};
  EXPECT_TRUE(outbox.push(text_record("a")).ring);
  EXPECT_FALSE(outbox.push(text_record("b")).ring);
  EXPECT_TRUE(outbox.take());
  EXPECT_FALSE(outbox.push(text_record("c")).ring);
  EXPECT_TRUE(outbox.take());
  EXPECT_FALSE(outbox.take());
  EXPECT_TRUE(outbox.push(text_record("d")).ring);
}

TEST(Outbox, GathersLargeRecordsUpToTheLargestFrame) {
  Outbox outbox{{}};
  for (int i = 0; i < 4; ++i) {
    (void)outbox.push(text_record(std::string(frame_bytes_max / 4, 'x')));
  }
  EXPECT_EQ(outbox.take()->record_count, 3U);
  EXPECT_EQ(outbox.take()->record_count, 1U);
}

TEST(Outbox, ClosesABatchAtItsSizeAndSendsALargeRecordAlone) {
  Outbox outbox{{.batch_bytes_max = 90}};
  const std::string thirty(30, 'x');
  (void)outbox.push(text_record(thirty));
  (void)outbox.push(text_record(thirty));
  (void)outbox.push(text_record(std::string(500, 'y')));
  (void)outbox.push(text_record("z"));
  EXPECT_EQ(outbox.take()->record_count, 1U);
  EXPECT_EQ(outbox.take()->record_count, 1U);
  EXPECT_EQ(records_of(*outbox.take())[0].size(), 500U);
  EXPECT_EQ(records_of(*outbox.take()), std::vector<std::string>{"z"});
}

TEST(Outbox, SplitsLargeMessagesAndRefusesThoseAbove16MiB) {
  Outbox outbox{{}};
  const base::To to{.target = 1, .type = 2};
  EXPECT_EQ(outbox.put(outgoing(to, std::string(records_bytes_max, 'x'))).outcome,
            base::Outcome::refused);
  const std::string large(body_bytes_max, 'x');
  EXPECT_EQ(outbox.put(outgoing(to, "before")).outcome, base::Outcome::accepted);
  EXPECT_EQ(outbox.put(outgoing(to, large)).outcome, base::Outcome::accepted);
  const base::To another{.target = 3, .type = 2};
  EXPECT_EQ(outbox.put(outgoing(another, "behind")).outcome, base::Outcome::accepted);
  Chunks chunks;
  std::vector<std::string> bodies;
  while (auto gathered = outbox.take()) {
    ASSERT_LE(gathered->frame.size(), written_bytes_max);
    write_batch_header(gathered->frame, {.sequence = 1});
    const auto records = chunks.take(parse_batch(gathered->frame)->records);
    ASSERT_TRUE(records.ok());
    base::RecordReader reader{*records};
    for (base::Record record; reader.next(record);) {
      if (record.kind == base::RecordKind::message) {
        bodies.emplace_back(base::as_text(record.content));
      }
    }
  }
  EXPECT_EQ(bodies, (std::vector<std::string>{"before", large, "behind"}));
}

TEST(Outbox, StaysFullUntilSentBytesAreAcknowledged) {
  Outbox outbox{{.bytes_max = 200}};
  const std::string hundred(100, 'x');
  EXPECT_EQ(outbox.push(text_record(hundred)).outcome, base::Outcome::accepted);
  EXPECT_EQ(outbox.push(text_record(hundred)).outcome, base::Outcome::mailbox_full);
  const auto taken = outbox.take();
  EXPECT_EQ(outbox.push(text_record(hundred)).outcome, base::Outcome::mailbox_full);
  EXPECT_FALSE(outbox.release(taken->frame.size()));
  EXPECT_EQ(outbox.bytes(), 0U);
  EXPECT_EQ(outbox.push(text_record(hundred)).outcome, base::Outcome::accepted);
}

TEST(Outbox, KeepsRoomForNotices) {
  Outbox outbox{{.bytes_max = 190, .notice_bytes_max = 90}};
  const std::string eighty(80, 'x');
  EXPECT_EQ(outbox.push(text_record(eighty)).outcome, base::Outcome::accepted);
  EXPECT_EQ(outbox.push(text_record(eighty)).outcome, base::Outcome::mailbox_full);
  EXPECT_EQ(outbox.push(text_record(eighty), Room::of_notices).outcome, base::Outcome::accepted);
  EXPECT_EQ(outbox.push(text_record(eighty), Room::of_notices).outcome,
            base::Outcome::mailbox_full);
}

TEST(Outbox, TellsOnceThatARefusedNoticeMayBeTriedAgain) {
  Outbox outbox{{.bytes_max = 50, .notice_bytes_max = 50}};
  (void)outbox.push(text_record(std::string(40, 'x')), Room::of_notices);
  const std::size_t taken = outbox.take()->frame.size();
  EXPECT_EQ(outbox.push(base::Bytes(40)).outcome, base::Outcome::mailbox_full);
  EXPECT_FALSE(outbox.release(0));
  EXPECT_EQ(outbox.push(base::Bytes(40), Room::of_notices).outcome, base::Outcome::mailbox_full);
  EXPECT_TRUE(outbox.release(taken));
  EXPECT_FALSE(outbox.release(0));
}

TEST(Outbox, ReturnsUnsentRecordsWhenItIsClosed) {
  Outbox outbox{{.batch_bytes_max = 60}};
  (void)outbox.push(text_record(std::string(30, 'a')));
  (void)outbox.push(text_record("b"));
  const auto left = outbox.close();
  ASSERT_EQ(left.size(), 2U);
  EXPECT_EQ(records_of(left[1]), std::vector<std::string>{"b"});
  EXPECT_EQ(outbox.push(text_record("c")).outcome, base::Outcome::node_lost);
  EXPECT_FALSE(outbox.take());
}

TEST(Outbox, LosesNoRecordUnderThreads) {
  Outbox outbox{{}};
  constexpr int threads = 4;
  constexpr std::uint64_t each = 5000;
  std::atomic<int> rings = 0;
  std::vector<std::thread> senders;
  for (int t = 0; t < threads; ++t) {
    senders.emplace_back([&outbox, &rings] {
      for (std::uint64_t i = 0; i < each; ++i) {
        rings += outbox.push(text_record("record")).ring ? 1 : 0;
      }
    });
  }
  std::uint64_t taken = 0;
  int emptied = 0;
  while (taken < threads * each) {
    const auto batch = outbox.take();
    taken += batch ? batch->record_count : 0;
    emptied += batch ? 0 : 1;
  }
  for (std::thread& sender : senders) {
    sender.join();
  }
  EXPECT_EQ(taken, threads * each);
  EXPECT_LE(rings, emptied + 1);
}

TEST(Doorbell, RingsUnlessAThreadCarriesOutTheCommands) {
  std::vector<bool> rings;
  Doorbell doorbell{[&rings](bool is_first) { rings.push_back(is_first); }};
  doorbell.post(ConnectCommand{"tcp://a:1"});
  doorbell.post(ConnectCommand{"tcp://b:1"});
  EXPECT_EQ(rings, (std::vector{true, false}));
  std::vector<Command> commands;
  doorbell.take(commands);
  EXPECT_EQ(commands.size(), 2U);
  doorbell.post(ConnectCommand{"tcp://a:1"});
  EXPECT_EQ(rings.size(), 2U);
  EXPECT_FALSE(doorbell.arm());
  EXPECT_TRUE(doorbell.has_commands());
  doorbell.take(commands);
  EXPECT_TRUE(doorbell.arm());
  doorbell.post(ConnectCommand{"tcp://a:1"});
  EXPECT_EQ(rings.size(), 3U);
  doorbell.close();
  doorbell.post(ConnectCommand{"tcp://a:1"});
  EXPECT_EQ(rings.size(), 3U);
}

TEST(Doorbell, RingsAgainForCommandsThatAWriteHasKeptWaiting) {
  int rings = 0;
  Doorbell doorbell{[&rings](bool /*is_first*/) { ++rings; }, [](const FlushCommand& /*full*/) {}};
  doorbell.write({});
  EXPECT_EQ(rings, 0);
  doorbell.post(ConnectCommand{"tcp://a:1"});
  doorbell.write({});
  EXPECT_EQ(rings, 2);
}

TEST(Outbox, ShareABoundWithOthers) {
  const auto total = std::make_shared<OutboxTotal>(1);
  Outbox full{{}, total};
  auto other = std::make_unique<Outbox>(OutboxOptions{}, total);
  EXPECT_EQ(full.push(text_record("a")).outcome, base::Outcome::accepted);
  const auto frame = full.take();
  EXPECT_EQ(total->bytes, frame->frame.size());
  EXPECT_EQ(other->push(text_record("b")).outcome, base::Outcome::mailbox_full);
  EXPECT_EQ(other->push(text_record("b"), Room::of_notices).outcome, base::Outcome::accepted);
  (void)full.release(frame->frame.size());
  EXPECT_EQ(other->push(text_record("b")).outcome, base::Outcome::accepted);
  EXPECT_TRUE(other->take());
  EXPECT_EQ(full.push(text_record("c")).outcome, base::Outcome::mailbox_full);
  other.reset();  // its peer is gone
  EXPECT_EQ(full.push(text_record("c")).outcome, base::Outcome::accepted);
}

TEST(Outbox, ObeysTheSharedBoundWhileItIsFlooded) {
  const auto total = std::make_shared<OutboxTotal>(1U << 20U);
  Outbox outbox{{}, total};
  for (const std::size_t size : {std::size_t{1000}, std::size_t{300'000}}) {
    const base::Bytes record = text_record(std::string(size, 'x'));
    while (outbox.push(record).outcome == base::Outcome::accepted) {
    }
    EXPECT_LE(outbox.bytes(), total->bytes_max + 400'000);
    (void)outbox.release(outbox.bytes());
  }
}

}  // namespace
}  // namespace troupe::transport
