#include "cli/payload/text_encoding.hpp"

#include <gtest/gtest.h>

namespace troupe::cli {
namespace {

TEST(TextEncoding, HoldsAnInputToItsFirstEncoding) {
  TextEncoding windows;
  EXPECT_EQ(windows.decode("\x80\xFC").value_or(""), "€ü");
  EXPECT_FALSE(windows.decode("ü").ok());
  EXPECT_FALSE(windows.decode("\x81").ok());
  TextEncoding utf8;
  EXPECT_EQ(utf8.decode("\xEF\xBB\xBF\t\xC2\x85\xE2\x80\xA8").value_or(""),
            "\t\xC2\x85\xE2\x80\xA8");
  EXPECT_FALSE(utf8.decode("\xFC").ok());
}

}  // namespace
}  // namespace troupe::cli
