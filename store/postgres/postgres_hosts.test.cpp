#include "store/postgres/postgres_hosts.hpp"

#include <gtest/gtest.h>

#include <string>

namespace troupe::store {
namespace {

std::string listed(const std::string& url) {
  std::string text;
  for (const PostgresHost& host : PostgresHosts{url}.list()) {
    text += (text.empty() ? "" : ", ") + host.text();
  }
  return text;
}

TEST(PostgresHosts, ListsEachAddressWithItsPort) {
  EXPECT_EQ(listed("postgresql://u@%2Fa:7/d"), "the server");
  EXPECT_EQ(listed("postgresql://u@%2Fa,%2Fb:7/d"), "/a:5432, /b:7");
  EXPECT_EQ(listed("host=/a,/b port=7"), "/a:7, /b:7");
  EXPECT_EQ(listed("host=a,/b hostaddr=127.0.0.1, port=7,8"), "a (127.0.0.1):7, /b:8");
  EXPECT_EQ(listed("host=/a,/b port=7,8,9"), "the server");
}

TEST(PostgresHosts, DialsOnlyTheGivenOnesAndTellsEachError) {
  const std::atomic<bool> is_abandoned{false};
  const PostgresHosts hosts{"host=/none/a,/none/b port=7,8 password=s3cret"};
  const auto dialled = hosts.dial(hosts.list(), is_abandoned);
  ASSERT_EQ(dialled.size(), 2U);
  EXPECT_NE(dialled[1].error.find("/none/b/.s.PGSQL.8"), std::string::npos) << dialled[1].error;
  EXPECT_EQ(dialled[1].error.find("/none/a"), std::string::npos) << dialled[1].error;
  const PostgresHosts wrong{"host=/none/a,/none/b port=7,8,9"};
  EXPECT_NE(wrong.dial(wrong.list(), is_abandoned).at(0).error, "");
}

}  // namespace
}  // namespace troupe::store
