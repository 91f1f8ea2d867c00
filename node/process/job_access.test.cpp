#include "node/process/job_access.hpp"

#include <gtest/gtest.h>

#include <filesystem>

namespace troupe::node {
namespace {

TEST(JobAccess, LeadsToWhereTheNodeListens) {
  const auto server = [](const char* listen) {
    return server_for_jobs({.listen = listen}, "tcp://proxy:4321");
  };
  EXPECT_EQ(server("tcp://10.0.0.5:7400"), "10.0.0.5:7400");
  EXPECT_EQ(server("tcp://[::1]:7400"), "[::1]:7400");
  EXPECT_EQ(server("tcp://*:7400"), "127.0.0.1:7400");
  EXPECT_EQ(server("tcp://[::]:7400"), "127.0.0.1:7400");
  EXPECT_EQ(server("tcp://127.0.0.2:0"), "127.0.0.2:4321");
}

TEST(JobAccess, NamesTheNodesKeyByAnAbsolutePath) {
  EXPECT_EQ(keys_for_jobs({.name = "n1"}), "");
  EXPECT_EQ(keys_for_jobs({.name = "n1", .keys = "keys"}),
            (std::filesystem::current_path() / "keys/n1.key").string());
}

}  // namespace
}  // namespace troupe::node
