#include "actors/durable/open_requests.hpp"

#include <gtest/gtest.h>

#include "actors/durable/testing/fake_owner.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

TEST(OpenRequests, AreFoundByNumberAndKeyUntilTheyAreClosed) {
  OpenRequests requests{{0x7'0000'0003}};
  const base::ActorId once = requests.open({.key = {"a"}}).number;
  const base::ActorId reminder =
      requests.open({.kind = OpenRequest::Kind::reminder, .key = {"a"}, .is_stored_work = true})
          .number;
  EXPECT_EQ(once.value >> 32U, 7U);
  EXPECT_TRUE(requests.is_stored_work(reminder) && !requests.is_stored_work(once));
  EXPECT_TRUE(requests.close(reminder).has_value());
  EXPECT_EQ(requests.end_step(), nullptr) << "it has answered";
  EXPECT_EQ(requests.find(RequestKey{"a"}), requests.find(once));
  EXPECT_TRUE(requests.close(once).has_value());
  EXPECT_TRUE(requests.is_empty() && requests.find(RequestKey{"a"}) == nullptr);
}

}  // namespace
}  // namespace troupe::actors
