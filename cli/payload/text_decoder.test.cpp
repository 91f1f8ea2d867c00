#include "cli/payload/text_decoder.hpp"

#include <gtest/gtest.h>

#include <iterator>
#include <sstream>

namespace troupe::cli {
namespace {

/// With "!" at its end if the decoder has failed.
std::string decoded_text(const std::string& bytes, const char* encoding = "UTF-8") {
  std::istringstream source{bytes};
  TextDecoder decoder{source, encoding};
  const std::string text{std::istreambuf_iterator<char>{&decoder}, {}};
  return text + (decoder.has_failed() ? "!" : "");
}

TEST(TextDecoder, FollowsAByteOrderMarkAndElseItsEncoding) {
  using namespace std::string_literals;
  const std::string mark = "\xEF\xBB\xBF";
  for (const std::string& bytes :
       {mark + "é", "\xFF\xFE\xE9\0"s, "\xFE\xFF\0\xE9"s, "\xFF\xFE\0\0\xE9\0\0\0"s}) {
    EXPECT_EQ(decoded_text(bytes, "CP1251"), mark + "é");
  }
  EXPECT_EQ(decoded_text("\xFF", "CP1251"), "я");
  EXPECT_EQ(decoded_text("ba", "CP1258"), "ba");
  EXPECT_EQ(decoded_text(""), "");
}

TEST(TextDecoder, JoinsACharacterAcrossChunks) {
  std::string text;
  for (int i = 0; i < 20'000; ++i) {
    text += "€";
  }
  EXPECT_EQ(decoded_text(text), text);
}

TEST(TextDecoder, EndsBeforeBytesThatAreNoCharacter) {
  EXPECT_EQ(decoded_text("a\xE9 and more"), "a!");
  EXPECT_EQ(decoded_text("a\n\xE9\nb\n"), "a\n!");
  EXPECT_EQ(decoded_text("a\xC3"), "a!");
  EXPECT_EQ(decoded_text("a\xF4\x90\x80\x80\n"), "a!");
  EXPECT_EQ(decoded_text("a\x81", "CP1252"), "a!");
}

TEST(TextDecoder, KnowsNoEncodingThatDropsCharacters) {
  EXPECT_TRUE(TextDecoder::knows("windows-1250"));
  EXPECT_FALSE(TextDecoder::knows("UTF-8//IGNORE"));
  EXPECT_FALSE(TextDecoder::knows("polish"));
}

}  // namespace
}  // namespace troupe::cli
