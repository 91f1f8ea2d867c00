#include "transport/lane/chunks.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace troupe::transport {
namespace {

/// A message for a receiver, which is split into `parts` frames.
base::Bytes large_records(std::size_t parts) {
  base::Bytes records;
  base::append_record(records, base::RecordKind::to, {}, base::To{.target = 7});
  std::string body(parts * chunk_bytes_max - base::record_head_bytes, 'x');
  for (std::size_t i = 0; i < body.size(); i += 100) {
    body[i] = static_cast<char>(i / 100);
  }
  base::append_record(records, base::RecordKind::message, base::as_bytes(body));
  return records;
}

std::vector<base::Bytes> split(const base::Bytes& records) {
  std::vector<base::Bytes> frames;
  split_records(records, [&](base::Bytes frame) {
    frame.erase(frame.begin(), frame.begin() + batch_header_bytes);
    frames.push_back(std::move(frame));
  });
  return frames;
}

TEST(Chunks, PutTheRecordsTogether) {
  const base::Bytes records = large_records(3);
  const std::vector<base::Bytes> frames = split(records);
  ASSERT_EQ(frames.size(), 3U);
  Chunks chunks;
  EXPECT_TRUE(chunks.take(frames[0]).value().empty());
  EXPECT_TRUE(chunks.take(frames[1]).value().empty());
  const base::ByteView whole = chunks.take(frames[2]).value();
  EXPECT_EQ((base::Bytes{whole.begin(), whole.end()}), records);
  const base::Bytes small = large_records(1);
  EXPECT_EQ(chunks.take(small).value().data(), small.data());
}

TEST(Chunks, KeepNoMemoryForRecordsThatAreComplete) {
  const std::vector<base::Bytes> frames = split(large_records(2));
  Chunks chunks;
  EXPECT_TRUE(chunks.take(frames[0]).ok());
  EXPECT_EQ(chunks.release().capacity(), 0U);
  const base::ByteView whole = chunks.take(frames[1]).value();
  const base::Bytes released = chunks.release();
  EXPECT_EQ(released.data(), whole.data());
  EXPECT_EQ(released, large_records(2));
  EXPECT_EQ(chunks.release().capacity(), 0U);
}

TEST(Chunks, RefuseWhatDoesNotFitTogether) {
  const std::vector<base::Bytes> frames = split(large_records(4));
  const base::Bytes other = large_records(1);
  for (const base::Bytes* second : {&frames[2], &frames[0], &other}) {
    Chunks chunks;
    EXPECT_TRUE(chunks.take(frames[0]).ok());
    EXPECT_FALSE(chunks.take(*second).ok());
  }
  base::Bytes endless;
  base::append_record(endless, base::RecordKind::chunk, base::as_bytes("x"), ~std::uint32_t{0});
  EXPECT_FALSE(Chunks{}.take(endless).ok());
}

}  // namespace
}  // namespace troupe::transport
