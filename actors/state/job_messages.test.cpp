#include "actors/state/job_messages.hpp"

#include <gtest/gtest.h>

#include "actors/durable/testing/fake_owner.hpp"

// The release 0.2.0 writes and reads these bytes. It skips the fields that were added since.

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

template <class M>
std::string released_hex(const M& message, std::size_t fields) {
  return testing::hex_of(first_fields_to_wire(message, fields));
}

TEST(JobMessages, KeepTheBytesOfTheLastRelease) {
  const JobOffer offer{
      {.key = {"a", 1, 2}, .type_id = 3, .attempts = 4}, {}, {5s, -6, "k", 7}, 2, "pool", true};
  EXPECT_EQ(released_hex(offer, 6),
            "969b93a16101020300c400920000920000c204c2c2c2c094cf000000012a05f200faa16b0702a4706f6f6c"
            "c3");
  const RunStep step{
      RunStep::Verb::adopt, 5, {1, 2}, {}, {RunReport::State::too_large, "why"}, true, true};
  EXPECT_EQ(released_hex(step, 7), "970305920102c09408a3776879c40007c3c3");
  const RunReport report{RunReport::State::refused, "why", base::Bytes(1), base::Errc::not_found};
  EXPECT_EQ(released_hex(report, 4), "9402a3776879c4010003");
  EXPECT_EQ(released_hex(JobBody{base::Bytes(2)}, 1), "91c4020000");
}

TEST(JobMessages, AStepOfTheLastReleaseAsksForNothingNew) {
  const RunStep sent{.run = 5, .attempt = 2, .shows_attempt = true, .keeps_place = true};
  const RunStep read = base::from_wire<RunStep>(first_fields_to_wire(sent, 7)).value();
  EXPECT_EQ(std::tuple(read.run, read.attempt, read.shows_attempt, read.keeps_place),
            std::tuple(5U, 0U, false, false));
}

}  // namespace
}  // namespace troupe::actors
