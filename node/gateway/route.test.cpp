#include "node/gateway/route.hpp"

#include <gtest/gtest.h>

namespace troupe::node::gateway {
namespace {

TEST(Route, TakesHeadWhereItTakesGet) {
  for (const char* target : {"/", "/openapi.json", "/v1/events", "/v1/topics/a", "/v1/batches/a"}) {
    const auto head = parse_route("HEAD", target);
    ASSERT_TRUE(head.ok()) << target;
    EXPECT_EQ(head->what, parse_route("GET", target)->what);
  }
}

TEST(Route, NamesTheMethodsOfAPath) {
  EXPECT_EQ(parse_route("PUT", "/v1/topics/a").error().headers,
            (HttpHeaders{{"Allow", "POST, GET, HEAD"}}));
  EXPECT_EQ(parse_route("HEAD", "/v1/ask/a/Get").error().headers, (HttpHeaders{{"Allow", "POST"}}));
}

TEST(Route, RefusesDotsThatAClientWouldResolve) {
  for (const char* target : {"/v1/ask/a/./Get", "/v1/send/a/../Get", "/v1/ask/a/%2e%2E/Get",
                             "/v1/topics/./Line", "/v1/batches/../cancel"}) {
    const auto route = parse_route("POST", target);
    EXPECT_EQ(route.ok() ? 200 : route.error().status, 400) << target;
  }
  EXPECT_EQ(parse_route("POST", "/v1/ask/a%2F../Get")->name, "a/..");
  EXPECT_EQ(parse_route("POST", "/v1/ask/a/.b/.../Get")->name, "a/.b/...");
  EXPECT_FALSE(check_batch_id("..").ok());
}

}  // namespace
}  // namespace troupe::node::gateway
