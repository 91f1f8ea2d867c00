#include "cli/output.hpp"

#include <gtest/gtest.h>

#include <sstream>

namespace troupe::cli {
namespace {

TEST(Output, HasNoEmptyCellsInATable) {
  std::ostringstream data;
  std::ostringstream notes;
  Output output{data, notes, {}};
  output.report({.columns = {{"NAME"}, {"KIND"}, {"EPOCH", true}},
                 .rows = {{"hits", "", "7"}, {"", "users", ""}}});
  EXPECT_EQ(data.str(),
            "NAME  KIND   EPOCH\n"
            "hits  -          7\n"
            "-     users      -\n");
}

TEST(Output, EscapesControlCharactersOfNames) {
  for (const Format format : {Format::table, Format::name}) {
    std::ostringstream data;
    Output output{data, data, {.format = format}};
    output.report({.columns = {{"NAME"}}, .rows = {{"a/b\nc d"}}, .names = {"a/b\nc d"}});
    EXPECT_TRUE(data.str().ends_with("a/b\\x0ac d\n")) << data.str();
  }
}

TEST(Output, RemovesControlCharactersOfRepliesOnATerminal) {
  const std::string reply = "\033]0;title\007two\nlines";
  for (const bool is_terminal : {false, true}) {
    std::ostringstream data;
    std::ostringstream notes;
    Output output{data, notes, {.is_terminal = is_terminal}};
    output.reply(Value{reply});
    EXPECT_EQ(data.str(), is_terminal ? " ]0;title two\nlines\n" : reply + "\n");
  }
}

}  // namespace
}  // namespace troupe::cli
