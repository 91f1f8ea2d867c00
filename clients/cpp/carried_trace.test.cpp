#include "clients/cpp/carried_trace.hpp"

#include <gtest/gtest.h>

#include "protocol/batch_protocol.hpp"

namespace troupe::clients {
namespace {

template <class M>
std::uint64_t span_carried_by(const std::string& target, base::TraceContext own = {}) {
  Request request = request_of(target, M{}, {}, Repeat::always);
  request.trace = own;
  carry_trace({1, 2, 3, 4}, request);
  return request.trace.span;
}

TEST(CarriedTrace, GoesWithWorkAndNotWithReads) {
  EXPECT_EQ(span_carried_by<node::control::SubmitBatch>("system/batch/a"), 3U);
  EXPECT_EQ(span_carried_by<node::control::ReadBatch>("system/batch/a"), 0U);
  EXPECT_EQ(span_carried_by<node::control::ReadBatch>("account/7"), 3U);
  EXPECT_EQ(span_carried_by<node::control::ReadBatch>("account/7", {5, 6, 7}), 7U);
}

TEST(CarriedTrace, IsReadFromTheVariablesOnlyInAJob) {
  constexpr const char* header = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
  EXPECT_EQ(trace_of_command("night/0", header).trace_id(), "4bf92f3577b34da6a3ce929d0e0e4736");
  EXPECT_FALSE(trace_of_command("", header));
  EXPECT_FALSE(trace_of_command("night/0", "00-broken"));
}

}  // namespace
}  // namespace troupe::clients
