#include "gateway/api/route.hpp"

#include <gtest/gtest.h>

#include <string>

namespace troupe::node::gateway {
namespace {

TEST(Route, EachOneOfTheTableTakesATimeoutAndIgnoresNoParameter) {
  for (const RouteForm& form : route_forms()) {
    if (form.what == Route::What::file) {
      continue;
    }
    std::string path{form.path};
    for (std::size_t at = path.find('{'); at != std::string::npos; at = path.find('{')) {
      path.replace(at, path.find('}') + 1 - at, "7");
    }
    const auto route = parse_route(form.method, path + "?timeout=1%2E5s");
    ASSERT_TRUE(route.ok()) << path << ": " << route.error().detail;
    EXPECT_EQ(route->what, form.what) << path;
    EXPECT_EQ(route->timeout, std::chrono::milliseconds{1500}) << path;
    for (const char* query :
         {"?dry_run=true", "?timeout=1s&timeout=2s", "?=1", "?limit+timeout=1"}) {
      EXPECT_FALSE(parse_route(form.method, path + query).ok()) << path << query;
    }
    EXPECT_EQ(parse_route(form.method, path + "?failure=a").ok(),
              form.what == Route::What::list_failed_jobs)
        << path;
  }
}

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

TEST(Route, ReadsTheIndexOfAJobAndTheNameOfAPool) {
  const auto job = parse_route("POST", "/v1/batches/a%2Fjobs%2F1/jobs/7/retry");
  ASSERT_TRUE(job.ok());
  EXPECT_EQ(job->what, Route::What::retry_job);
  EXPECT_EQ(job->name, "a/jobs/1");
  EXPECT_EQ(job->index, 7U);
  for (const std::string index : {"", "-1", "x", "INDEX", "18446744073709551616"}) {
    const auto route = parse_route("GET", "/v1/batches/a/jobs/" + index);
    EXPECT_EQ(route.ok() ? 200 : route.error().status, 400) << index;
  }
  EXPECT_EQ(parse_route("POST", "/v1/pools/gpu/pause/limit")->name, "gpu/pause");
  EXPECT_EQ(parse_route("POST", "/v1/pools/gpu%2F%2A/pause")->name, "gpu/*");
  EXPECT_EQ(parse_route("GET", "/v1/pools/gpu/pause").error().status, 405);
}

TEST(Route, TellsTheCancelOfAPrefixFromABatchWithThatId) {
  EXPECT_EQ(parse_route("POST", "/v1/batches/cancel")->what, Route::What::cancel_batches);
  EXPECT_EQ(parse_route("GET", "/v1/batches/cancel")->name, "cancel");
  EXPECT_EQ(parse_route("POST", "/v1/batches/cancel/cancel")->what, Route::What::cancel_batch);
  EXPECT_EQ(parse_route("POST", "/v1/batches/other").error().status, 405);
}

TEST(Route, ReadsTheNameOfAScheduleAndTheJobOfAReader) {
  const auto route =
      parse_route("POST", location_of(Route::What::show_schedule, "a/run") + "/remove");
  ASSERT_TRUE(route.ok());
  EXPECT_EQ(route->what, Route::What::remove_schedule);
  EXPECT_EQ(route->name, "a/run");
  EXPECT_FALSE(route->is_for_pools() || route->is_for_batches());
  EXPECT_EQ(parse_route("GET", location_of(Route::What::show_schedule, std::string(201, 'x')))
                .error()
                .status,
            400);
  EXPECT_EQ(parse_route("GET", "/v1/batches/a/replies?job=join%2F0")->job, "join/0");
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
