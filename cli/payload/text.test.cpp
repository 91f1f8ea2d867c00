#include <gtest/gtest.h>

#include <sstream>

#include "base/text/characters.hpp"
#include "cli/arguments.hpp"
#include "cli/payload/duration.hpp"
#include "cli/payload/json.hpp"
#include "cli/payload/line_reader.hpp"
#include "clients/cpp/dialer.hpp"

namespace troupe::cli {
namespace {

using clients::parse_servers;

using namespace std::chrono_literals;

TEST(LineReader, TakesEachEndOfALineAlsoBetweenTwoChunks) {
  std::istringstream input{std::string(16'383, 'a') + "\r\nb\rc\n\r\nd"};
  LineReader reader{input, 2};
  std::string lines;
  while (const auto line = reader.next(LineReader::Wait::yes)) {
    lines += line->text + "|";
  }
  EXPECT_EQ(lines, "aa|b|c||d|");
}

TEST(LayoutControls, AreEscapedInTextsAndInJson) {
  const std::string text{'a', '\xE2', '\x80', '\xAE', '\xE2', '\x81', '\xA6'};
  EXPECT_EQ(base::escaped(text + "…"), "a\\u202e\\u2066…");
  EXPECT_EQ(to_json(Value{text}), "\"a\\u202e\\u2066\"");
}

TEST(Timeout, HasBounds) {
  EXPECT_EQ(parse_timeout("1.5s"), base::Duration{1500ms});
  EXPECT_EQ(parse_timeout("3"), std::nullopt);
  for (const char* text : {"", "0", "-1s", "25h", "100us", "soon"}) {
    EXPECT_FALSE(parse_timeout(text)) << text;
  }
}

TEST(Duration, IsPrintedInAReadableForm) {
  EXPECT_EQ(duration_text(800ms), "800 ms");
  EXPECT_EQ(duration_text(12800ms), "12.8 s");
  EXPECT_EQ(duration_text(5s), "5 s");
  EXPECT_EQ(duration_text(3min), "3 min");
}

TEST(Figures, AreShort) {
  EXPECT_EQ(figure_text(-1), "-");
  EXPECT_EQ(figure_text(412), "412");
  EXPECT_EQ(figure_text(8100), "8.1k");
  EXPECT_EQ(figure_text(2000000), "2.0M");
  EXPECT_EQ(figure_text(3000000000), "3.0G");
  EXPECT_EQ(uptime_text(-1), "-");
  EXPECT_EQ(uptime_text(45000), "45s");
  EXPECT_EQ(uptime_text(125000), "2m05s");
  EXPECT_EQ(uptime_text(7980000), "2h13m");
  EXPECT_EQ(uptime_text(273600000), "3d4h");
}

TEST(Servers, AreReadWithAndWithoutSchemeAndPort) {
  const auto servers = parse_servers("127.0.0.1:7401,tcp://n2,n3.local:1,[::1]:7400,[::1]");
  ASSERT_TRUE(servers.ok()) << servers.error().text();
  EXPECT_EQ(*servers,
            (std::vector<std::string>{"tcp://127.0.0.1:7401", "tcp://n2:7400", "tcp://n3.local:1",
                                      "tcp://[::1]:7400", "tcp://[::1]:7400"}));
  EXPECT_EQ(servers_text({"tcp://a:1", "tcp://b:2"}), "a:1, b:2");
}

TEST(Servers, ReportTheWrongPart) {
  for (const char* text : {"", "a,,b", "a:", "a:0", "a:65536", "a:x", "http://a:1", "a b", ":7400",
                           "a:1,", "ipc:///tmp/x"}) {
    EXPECT_FALSE(parse_servers(text).ok()) << text;
  }
  EXPECT_EQ(parse_servers(" a:1 , b").value(), parse_servers("a:1,b").value());
  EXPECT_FALSE(parse_servers("a, ").ok());
  EXPECT_EQ(parse_servers("a,b:x").error().context, "'b:x' is not HOST or HOST:PORT");
}

}  // namespace
}  // namespace troupe::cli
