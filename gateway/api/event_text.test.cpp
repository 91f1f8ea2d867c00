#include "gateway/api/event_text.hpp"

#include <gtest/gtest.h>

#include "gateway/api/testing/fake_exchange.hpp"

namespace troupe::node::gateway {
namespace {

int status_for(const char* method, const char* target, const char* accept, int status) {
  return response_for(FakeExchange{method, target, {{"Accept", accept}}}, {status}).status;
}

TEST(EventText, AnEventSourceGetsAPassingProblemAsAnEvent) {
  for (const char* target : {"/v1/topics/room", "/v1/events", "/v1/batches/a/events"}) {
    for (const int status : {429, 503, 504}) {
      EXPECT_EQ(status_for("GET", target, "text/event-stream", status), 200) << target;
    }
  }
  const FakeExchange request{"GET", "/v1/events", {{"Accept", "text/event-stream"}}};
  EXPECT_TRUE(
      response_for(request, {503}).body.starts_with("retry: 1000\n\nevent: error\ndata: {"));
}

TEST(EventText, OtherClientsAndLastingProblemsKeepTheirStatus) {
  EXPECT_EQ(status_for("GET", "/v1/topics/room", "*/*", 503), 503);
  EXPECT_EQ(status_for("GET", "/v1/topics/room", "text/event-stream", 401), 401);
  EXPECT_EQ(status_for("GET", "/v1/batches/a", "text/event-stream", 503), 503);
  EXPECT_EQ(status_for("POST", "/v1/ask/desk/Draw", "text/event-stream", 503), 503);
}

TEST(EventText, AStreamBeginsWithTheIdForComingBack) {
  EXPECT_EQ(stream_opening(FakeExchange{"GET", "/v1/topics/a", {}}), "retry: 1000\nid: 0\n\n");
  EXPECT_EQ(stream_opening(FakeExchange{"GET", "/v1/batches/a/events", {}}), "retry: 1000\n\n");
  EXPECT_EQ(stream_opening(FakeExchange{"GET", "/v1/batches/a/events", {{"Last-Event-ID", "7"}}}),
            "retry: 1000\nid: 7\n\n");
}

}  // namespace
}  // namespace troupe::node::gateway
