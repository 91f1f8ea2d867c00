#include "node/monitoring/otlp_settings.hpp"

#include <gtest/gtest.h>

namespace troupe::node {
namespace {

using Variables = std::map<std::string, std::string>;

OtlpSettings read(const Variables& variables, OtlpSettings own = {}) {
  return with_otel_variables(std::move(own), [&](const char* name) {
    const auto found = variables.find(name);
    return found == variables.end() ? nullptr : found->second.c_str();
  });
}

Variables with_endpoint(Variables variables) {
  variables.emplace("OTEL_EXPORTER_OTLP_ENDPOINT", "http://c:4318/otel");
  return variables;
}

TEST(OtlpSettings, FindTheCollector) {
  EXPECT_EQ(read({}).url, "");
  EXPECT_EQ(read(with_endpoint({})).url, "http://c:4318/otel/v1/traces");
  EXPECT_EQ(read(with_endpoint({{"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "http://t"}})).url,
            "http://t");
  EXPECT_EQ(read(with_endpoint({{"OTEL_SDK_DISABLED", "TRUE"}})).url, "");
  EXPECT_EQ(read(with_endpoint({{"OTEL_TRACES_EXPORTER", "none"}})).url, "");
  EXPECT_EQ(read(with_endpoint({}), {.url = "http://own"}).url, "http://own/v1/traces");
}

TEST(OtlpSettings, WarnOfWhatTheNodeCannotUseWithoutShowingIt) {
  for (const Variables& variables :
       {Variables{{"OTEL_EXPORTER_OTLP_ENDPOINT", "https://secret"}},
        with_endpoint({{"OTEL_EXPORTER_OTLP_PROTOCOL", "grpc"}}),
        with_endpoint({{"OTEL_EXPORTER_OTLP_HEADERS", "a=secret%0D%0Ab:c"}}),
        with_endpoint({{"OTEL_EXPORTER_OTLP_TIMEOUT", "secret"}})}) {
    const OtlpSettings settings = read(variables);
    ASSERT_EQ(settings.warnings.size(), 1U);
    EXPECT_EQ(settings.warnings[0].find("secret"), std::string::npos);
    EXPECT_TRUE(settings.headers.empty());
  }
}

TEST(OtlpSettings, SendHeadersOnlyToTheirOwnCollector) {
  const Variables variables = with_endpoint({{"OTEL_EXPORTER_OTLP_HEADERS", "a=b%20c=, d = e"}});
  EXPECT_EQ(read(variables).headers, (HttpHeaders{{"a", "b c="}, {"d", "e"}}));
  EXPECT_TRUE(read(variables, {.url = "http://own"}).headers.empty());
}

TEST(OtlpSettings, TakeTheResourceTheSamplerAndTheTimeout) {
  const Variables variables = with_endpoint({{"OTEL_RESOURCE_ATTRIBUTES", "service.name=a,zone=b"},
                                             {"OTEL_SERVICE_NAME", "shop"},
                                             {"OTEL_TRACES_SAMPLER", "parentbased_traceidratio"},
                                             {"OTEL_TRACES_SAMPLER_ARG", "0.25"},
                                             {"OTEL_EXPORTER_OTLP_TRACES_TIMEOUT", "3000"}});
  const OtlpSettings settings = read(variables);
  EXPECT_EQ(settings.resource, (Variables{{"service.name", "shop"}, {"zone", "b"}}));
  EXPECT_EQ(settings.trace_ratio, 0.25);
  EXPECT_EQ(settings.timeout, std::chrono::seconds{3});
  EXPECT_EQ(read(variables, {.trace_ratio = 0.5}).trace_ratio, 0.5);
}

}  // namespace
}  // namespace troupe::node
