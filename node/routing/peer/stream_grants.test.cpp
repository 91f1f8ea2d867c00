#include "node/routing/peer/stream_grants.hpp"

#include <gtest/gtest.h>

#include <tuple>

#include "actors/patterns/reply_stream.hpp"

namespace troupe::node {
namespace {

struct SentStream {
  std::tuple<std::string, std::uint64_t, std::uint64_t, std::string> source;
  TROUPE_MESSAGE(SentStream, source)
};

class StreamGrantsTest : public ::testing::Test {
 protected:
  void reply(const base::Bytes& body, std::uint32_t shape = 0) {
    grants_.note_reply("shop",
                       *actors::Envelope::encoded(actors::BlockKind::reply, 0, shape, body));
  }

  base::ManualClock clock_;
  StreamGrants grants_{clock_};
  const SentStream stream_{{"n1", 5, 42, ""}};
};

TEST_F(StreamGrantsTest, AreForOneKeyAndOneStreamInAnyEncoding) {
  reply(base::to_wire_by_name(stream_));
  EXPECT_TRUE(grants_.allows("shop", {base::to_wire(stream_)}));
  EXPECT_FALSE(grants_.allows("twin", {base::to_wire(stream_)}));
  EXPECT_FALSE(grants_.allows("shop", {base::to_wire(SentStream{{"n1", 5, 43, ""}})}));
  EXPECT_FALSE(grants_.allows("shop", {base::to_wire(stream_), 42})) << "that is no reader";
  grants_.note_reader("shop", 42);
  EXPECT_TRUE(grants_.allows("shop", {.reader = 42}));
}

TEST_F(StreamGrantsTest, DoNotComeFromOtherReplies) {
  reply(base::to_wire(7));
  reply(base::to_wire(stream_), base::fingerprint_of<SentStream>());
  EXPECT_FALSE(grants_.allows("shop", {base::to_wire(7)}));
  EXPECT_FALSE(grants_.allows("shop", {base::to_wire(stream_)}));
}

TEST_F(StreamGrantsTest, OutlastTheWaitOfAStreamAndThenEnd) {
  for (std::uint64_t reader = 1; reader < 20; ++reader) {
    grants_.note_reader("shop", reader);
    clock_.advance(actors::stream_open_max + std::chrono::seconds{1});
    EXPECT_TRUE(grants_.allows("shop", {.reader = reader}));
  }
  clock_.advance(4 * actors::stream_open_max);
  EXPECT_FALSE(grants_.allows("shop", {.reader = 19}));
}

TEST_F(StreamGrantsTest, AreBounded) {
  for (std::uint64_t reader = 1; reader <= 2 * StreamGrants::grants_max + 1; ++reader) {
    grants_.note_reader("shop", reader);
  }
  EXPECT_FALSE(grants_.allows("shop", {.reader = 1}));
  EXPECT_TRUE(grants_.allows("shop", {.reader = StreamGrants::grants_max + 1}));
}

}  // namespace
}  // namespace troupe::node
