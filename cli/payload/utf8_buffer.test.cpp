#include "cli/payload/utf8_buffer.hpp"

#include <gtest/gtest.h>

#include <iterator>
#include <sstream>

namespace troupe::cli {
namespace {

std::string through_utf8_buffer(const std::string& bytes) {
  std::istringstream source{bytes};
  Utf8Buffer buffer{source};
  return {std::istreambuf_iterator<char>{&buffer}, {}};
}

TEST(Utf8Buffer, DecodesUtf16InBothOrdersAndAcrossChunks) {
  using namespace std::string_literals;
  EXPECT_EQ(through_utf8_buffer("\0a\0\xE9"s), "aé");
  EXPECT_EQ(through_utf8_buffer("a\0\x3D\xD8"s), "a\0"s);
  EXPECT_EQ(through_utf8_buffer("a"), "a");
  std::string bytes = "\xFF\xFE";
  std::string expected = "\xEF\xBB\xBF";
  for (int i = 0; i < 5000; ++i) {
    bytes += "\x3D\xD8\x00\xDE"s;
    expected += "\xF0\x9F\x98\x80";
  }
  EXPECT_EQ(through_utf8_buffer(bytes), expected);
}

}  // namespace
}  // namespace troupe::cli
