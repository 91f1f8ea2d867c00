#include "jobs/batch/sparse_codec.hpp"

#include <gtest/gtest.h>

#include "jobs/batch/batch_fields.hpp"

namespace troupe::node {
namespace {

using namespace std::chrono_literals;

TEST(SparseCodec, LeavesOutZerosForAReaderWithoutIt) {
  const BatchFields::Status status{.id = "film", .size = 2, .is_closed = true};
  const base::Bytes bytes = base::to_wire_by_name(status);
  EXPECT_EQ(base::as_text(bytes).find("failed"), std::string_view::npos);
  const auto read = base::from_wire<control::BatchStatus>(bytes).value();
  EXPECT_EQ(std::tuple(read.id, read.size, read.failed, read.is_closed, read.is_cancelled),
            std::tuple("film", 2U, 0U, true, false));
}

TEST(SparseCodec, WritesAZeroThatDiffersFromTheInitialiser) {
  const BatchFields::Terms terms{{.is_last = false, .backoff = 0s}};
  const auto read = base::from_wire<control::SubmitBatch>(base::to_wire_by_name(terms)).value();
  EXPECT_FALSE(read.is_last);
  EXPECT_EQ(read.backoff, 0s);
}

TEST(SparseCodec, ResetsTheFieldsThatAreMissing) {
  const base::Bytes bytes = base::to_wire_by_name(PagedLog{"log", 512});
  PagedLog changed{.name = "other", .end = 3, .tail = base::Bytes(5)};
  base::WireReader in{bytes};
  ASSERT_TRUE(base::wire_decode(in, changed));
  EXPECT_EQ(base::to_wire_by_name(changed), bytes);
}

TEST(SparseCodec, KeepsAnInnerStructWithOneFilledField) {
  const BackoffJobs::Stored pauses{.tally = {.last_number = 4}};
  EXPECT_EQ(base::from_wire<BackoffJobs::Stored>(base::to_wire_by_name(pauses))->tally.last_number,
            4U);
}

}  // namespace
}  // namespace troupe::node
