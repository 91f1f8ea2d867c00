#include "node/hosting/hosted_kinds.hpp"

#include <gtest/gtest.h>

#include <thread>

namespace troupe::node {
namespace {

TEST(HostedKinds, ShowsEachThreadItsNewKindsWhileOthersAddTheirs) {
  HostedKinds kinds;
  std::vector<std::jthread> threads;
  for (const std::string prefix : {"a", "b", "c"}) {
    threads.emplace_back([&kinds, prefix] {
      for (int number = 0; number < 20; ++number) {
        const std::string name = prefix + std::to_string(number);
        EXPECT_EQ(kinds.host_of(name + "/x/1"), "");
        kinds.add_stored(name + "/x/*");
        EXPECT_EQ(kinds.host_of(name + "/x/1"), name + "/x/*");
        registry::Member member;
        member.hosts = {name + "/*"};
        kinds.add({member});
        EXPECT_EQ(kinds.host_of(name + "/x/1"), name + "/*");
        EXPECT_FALSE(kinds.contains(name + "/x/*"));
      }
    });
  }
}

}  // namespace
}  // namespace troupe::node
