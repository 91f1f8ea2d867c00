#include "store/format/format.hpp"

#include <gtest/gtest.h>

#include "base/name_hash.hpp"

namespace troupe::store {
namespace {

TEST(StoreFormat, ComputesWhatExistingStoresHold) {
  EXPECT_EQ(state_checksum("account/ada", {7, {std::byte{'6'}}}), 7669506298101220864U);
  EXPECT_EQ(entry_checksum("account/ada", "to/1", base::as_bytes("12345678")),
            4434667751753462125U);
  EXPECT_EQ(base::slot_of_name("account/ada"), 106U);
}

TEST(StoreFormat, NoticesEveryFlippedBit) {
  const base::Bytes value(21);
  for (std::size_t bit = 0; bit < 8 * value.size(); ++bit) {
    base::Bytes damaged = value;
    damaged[bit / 8] ^= std::byte{1} << (bit % 8);
    EXPECT_NE(entry_checksum("a", "b", damaged), entry_checksum("a", "b", value));
  }
}

}  // namespace
}  // namespace troupe::store
