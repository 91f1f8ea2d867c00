#include "store/postgres/spare_connection.hpp"

#include <gtest/gtest.h>

#include <memory>

namespace troupe::store {
namespace {

std::shared_ptr<pg_conn> connection_that_sets(bool& is_closed) {
  return {nullptr, [&is_closed](pg_conn*) { is_closed = true; }};
}

TEST(SpareConnection, StaysOpenUntilItsHeirClosesIt) {
  bool is_closed = false;
  SpareConnection spare;
  spare.put(connection_that_sets(is_closed));
  auto taken = spare.take();
  EXPECT_FALSE(is_closed);
  taken.reset();
  EXPECT_TRUE(is_closed);
}

TEST(SpareConnection, IsClosedIfItComesTooLate) {
  bool is_closed = false;
  SpareConnection spare;
  (void)spare.take();
  spare.put(connection_that_sets(is_closed));
  EXPECT_TRUE(is_closed);
}

}  // namespace
}  // namespace troupe::store
