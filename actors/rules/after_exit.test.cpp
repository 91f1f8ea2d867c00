#include "actors/rules/after_exit.hpp"

#include <gtest/gtest.h>

#include <utility>
#include <vector>

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

TEST(AfterExit, FollowsTheTable) {
  using Cause = ActivationEnd::Cause;
  using Origin = ActivationEnd::Origin;
  using Next = AfterExit::Next;
  const std::vector<std::pair<ActivationEnd, AfterExit>> table{
      {{Cause::stopped, Origin::message}, {Next::on_message}},
      {{Cause::failed, Origin::message}, {Next::on_message}},
      {{Cause::stopped_by_name, Origin::message}, {Next::on_message}},
      {{Cause::stopped, Origin::start}, {Next::after_pause, 300ms}},
      {{Cause::failed, Origin::start}, {Next::after_pause, 10s}},
      {{Cause::failed, Origin::tree, 3, 0s}, {Next::tree_decides}},
      {{Cause::failed, Origin::spawn, 3, 0s}, {Next::name_is_free}},
      // With a state that is due.
      {{Cause::stopped, Origin::message, 0, 0s}, {Next::after_pause, 300ms}},
      {{Cause::stopped, Origin::message, 0, 40s}, {Next::after_pause, 40s}},
      {{Cause::stopped_by_name, Origin::message, 0, 0s}, {Next::after_pause, 10s}},
      {{Cause::failed, Origin::message, 0, 0s}, {Next::after_pause, 10s}},
      // After failed starts.
      {{Cause::failed, Origin::message, 1}, {Next::on_message, 0s, 300ms}},
      {{Cause::stopped, Origin::start, 3}, {Next::after_pause, 1200ms, 1200ms}},
      {{Cause::failed, Origin::message, 6}, {Next::on_message, 0s, 9600ms}},
      {{Cause::failed, Origin::message, 7}, {Next::on_message, 0s, 10s, true}},
      {{Cause::failed, Origin::message, ~0U}, {Next::on_message, 0s, 10s, true}}};
  for (std::size_t row = 0; row < table.size(); ++row) {
    EXPECT_EQ(after_exit(table[row].first), table[row].second) << "row " << row;
  }
}

}  // namespace
}  // namespace troupe::actors
