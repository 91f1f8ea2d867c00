#include "base/text/classic_locale.hpp"

#include <gtest/gtest.h>

#include <clocale>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "base/json/json.hpp"

namespace troupe::base {
namespace {

class GroupsOfDigits : public std::numpunct<char> {
  [[nodiscard]] char do_thousands_sep() const override { return ' '; }
  [[nodiscard]] std::string do_grouping() const override { return "\3"; }
};

TEST(ClassicLocale, AStreamTakesABlankForTheEndOfANumber) {
  const std::locale before = std::locale::global({std::locale::classic(), new GroupsOfDigits});
  int local = 0;
  int classic = 0;
  std::istringstream{"12 345"} >> local;
  classic_stream<std::istringstream>("12 345") >> classic;
  std::locale::global(before);
  EXPECT_EQ(local, 12'345);
  EXPECT_EQ(classic, 12);
}

TEST(ClassicLocale, KnowsTheLettersOfAscii) {
  for (int code = 0; code < 256; ++code) {
    const auto c = static_cast<char>(code);
    EXPECT_EQ(ascii_lower(code), std::tolower(c, std::locale::classic())) << code;
    EXPECT_EQ(is_ascii_letter_or_digit(code), std::isalnum(c, std::locale::classic())) << code;
  }
}

// NOLINTBEGIN(concurrency-mt-unsafe,bugprone-command-processor): no other thread runs
TEST(ClassicLocale, JsonIgnoresTheDecimalPoint) {
  std::string folder = ::testing::TempDir() + "locale-XXXXXX";
  ASSERT_NE(::mkdtemp(folder.data()), nullptr);
  std::ofstream{folder + "/letters"} << "<code_set_name> UTF-8\n<mb_cur_min> 1\n<mb_cur_max> 2\n"
                                        "CHARMAP\n<U0000>..<U007F> \\x00\n<U066B> \\xd9\\xab\n"
                                        "END CHARMAP\n";
  ::setenv("LOCPATH", folder.c_str(), 1);
  for (const char* point : {"U002C", "U066B"}) {
    std::ofstream{folder + "/source"} << "LC_NUMERIC\ndecimal_point \"<" << point
                                      << ">\"\nthousands_sep \"\"\ngrouping -1\nEND LC_NUMERIC\n";
    const std::string command =
        "cd '" + folder + "' && localedef --quiet -c -f ./letters -i ./source ./" + point;
    EXPECT_NE(std::system(command.c_str()), -1);  // its exit code counts the missing categories
    EXPECT_NE(std::setlocale(LC_NUMERIC, point), nullptr);
    const auto value = json::parse_json("[1.5,-2.5e1,3]");
    EXPECT_EQ(value.ok() ? json::to_json(*value) : value.error().context, "[1.5,-25.0,3]");
    EXPECT_FALSE(json::parse_json("1.5e999").ok());
    EXPECT_NE(std::setlocale(LC_NUMERIC, "C"), nullptr);
  }
  ::unsetenv("LOCPATH");
  std::filesystem::remove_all(folder);
}
// NOLINTEND(concurrency-mt-unsafe,bugprone-command-processor)

}  // namespace
}  // namespace troupe::base
