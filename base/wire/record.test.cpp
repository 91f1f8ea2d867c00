#include "base/wire/record.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace troupe::base {
namespace {

TEST(Record, TheFlowOfANameIsTheSameInAllReleases) {
  EXPECT_EQ(flow_of_name("café/7"), 0xE38ED7D1D4AC81DFU);
}

TEST(Record, SurvivesARoundTrip) {
  Bytes frame;
  const To to{.target = 1, .sender = 2, .type = 3, .shape = 4};
  append_record(frame, RecordKind::to, {}, to);
  append_record(frame, RecordKind::request, as_bytes("body"), Request{5, 6});
  append_record(frame, RecordKind::message, {});
  RecordReader reader{frame};
  Record record;
  ASSERT_TRUE(reader.next(record));
  To named;
  EXPECT_EQ(record.kind, RecordKind::to);
  EXPECT_TRUE(record.take(named));
  EXPECT_EQ(named, to);
  ASSERT_TRUE(reader.next(record));
  Request request;
  EXPECT_EQ(record.kind, RecordKind::request);
  EXPECT_TRUE(record.take(request));
  EXPECT_EQ(request.number, 5U);
  EXPECT_EQ(request.deadline_us, 6U);
  EXPECT_EQ(as_text(record.content), "body");
  ASSERT_TRUE(reader.next(record));
  EXPECT_EQ(record.kind, RecordKind::message);
  EXPECT_TRUE(record.content.empty());
  EXPECT_FALSE(reader.next(record));
  EXPECT_TRUE(reader.at_end());
}

TEST(Record, HasTheLayoutOfTheWireProtocol) {
  Bytes record;
  append_record(record, RecordKind::reply, as_bytes("!"), std::uint64_t{0x0102030405060708},
                std::uint32_t{0x090A0B0C});
  std::vector<int> bytes;
  for (const std::byte byte : record) {
    bytes.push_back(std::to_integer<int>(byte));
  }
  EXPECT_EQ(bytes, (std::vector<int>{4, 13, 0, 0, 8, 7, 6, 5, 4, 3, 2, 1, 12, 11, 10, 9, '!'}));
}

TEST(Record, BeyondTheEndIsNotRead) {
  Bytes frame;
  append_record(frame, RecordKind::message, as_bytes("body"));
  for (std::size_t size = 1; size < frame.size(); ++size) {
    RecordReader reader{ByteView{frame}.first(size)};
    Record record;
    EXPECT_FALSE(reader.next(record)) << size;
    EXPECT_FALSE(reader.at_end()) << size;
  }
}

TEST(Record, GivesNoFixedPartThatIsCutShort) {
  Bytes frame;
  append_record(frame, RecordKind::to, Bytes(sizeof(To) - 1));
  Record record;
  ASSERT_TRUE(RecordReader{frame}.next(record));
  To to;
  EXPECT_FALSE(record.take(to));
  EXPECT_EQ(record.content.size(), sizeof(To) - 1);
}

TEST(WireTime, SurvivesARoundTripAndRefusesWhatDoesNotFit) {
  const TimePoint time{std::chrono::hours{24 * 365}};
  EXPECT_EQ(from_wire_time(to_wire_time(time)), time);
  EXPECT_EQ(to_wire_time(TimePoint{Duration{-1}}), 0U);
  EXPECT_EQ(from_wire_time(~std::uint64_t{0}), std::nullopt);
}

}  // namespace
}  // namespace troupe::base
