#include "gateway/api/access.hpp"

#include <gtest/gtest.h>

#include "gateway/api/testing/fake_exchange.hpp"

namespace troupe::node::gateway {
namespace {

TEST(BrowserRules, AdmitOnlyAPageOfTheSameOrigin) {
  struct Row {
    const char* origin;
    const char* host;
    const char* proxy;
    const char* site;
    bool is_admitted;
  };
  for (const Row& row : {Row{"", "shop.test", "", "", true},
                         Row{"http://Shop.test:81", "shop.test:81", "", "", true},
                         Row{"https://shop.test:8443", "shop.test", "::1", "same-origin", true},
                         Row{"http://[::1]:81", "[::1]", "::1", "", true},
                         Row{"http://shop.test:81", "shop.test", "", "", false},
                         Row{"http://shop.test:81", "shop.test:82", "::1", "", false},
                         Row{"https://shop.test:9", "shop.test", "::1", "same-site", false},
                         Row{"https://other.test", "shop.test", "::1", "same-origin", false},
                         Row{"null", "shop.test", "::1", "", false}}) {
    const FakeExchange request{"GET",
                               "/v1/events",
                               {{"Origin", row.origin},
                                {"Host", row.host},
                                {"X-Forwarded-For", row.proxy},
                                {"Sec-Fetch-Site", row.site}}};
    EXPECT_EQ(check_browser_rules(request).ok(), row.is_admitted) << row.origin << " " << row.host;
  }
}

}  // namespace
}  // namespace troupe::node::gateway
