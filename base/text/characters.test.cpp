#include "base/text/characters.hpp"

#include <gtest/gtest.h>

namespace troupe::base {
namespace {

TEST(Characters, ControlsAreValidUtf8) {
  for (const char* text : {"", "a\n\x7F", "\xC2\x80\xC2\x9F", "\xE2\x80\xA8", "\xF4\x8F\xBF\xBF"}) {
    EXPECT_TRUE(is_valid_utf8(text)) << escaped(text);
  }
}

TEST(Characters, ABadByteIsFoundAtEachPlaceOfALongText) {
  for (std::size_t at = 0; at <= 24; ++at) {
    EXPECT_TRUE(is_valid_utf8(std::string(24, 'a').insert(at, "é"))) << at;
    EXPECT_FALSE(is_valid_utf8(std::string(24, 'a').insert(at, "\xE9"))) << at;
  }
}

TEST(Characters, CutOverlongAndSurrogateSequencesAreNotUtf8) {
  for (const char* text : {"\x80", "a\xC2", "\xC0\x80", "\xED\xA0\x80", "\xF4\x90\x80\x80"}) {
    EXPECT_FALSE(is_valid_utf8(text)) << escaped(text);
  }
}

}  // namespace
}  // namespace troupe::base
