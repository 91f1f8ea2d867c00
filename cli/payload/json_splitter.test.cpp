#include "cli/payload/json_splitter.hpp"

#include <gtest/gtest.h>

namespace troupe::cli {
namespace {

std::string split_json(const std::string& line) {
  JsonSplitter values;
  values.add(line, 1);
  std::string seen;
  while (const auto value = values.next()) {
    if (!value->ok()) {
      return seen + "!";
    }
    seen += **value + "|";
  }
  return seen + (values.problem_of_end() ? "?" : "");
}

TEST(JsonSplitter, CutsOnlyBetweenOuterValues) {
  EXPECT_EQ(split_json(R"([1, "]\\", {"a":["\"}"]},[2] ,null] {} [])"),
            R"(1|"]\\"|{"a":["\"}"]}|[2]|null|{}|)");
  EXPECT_EQ(split_json("[1 2]"), "1|!");
  EXPECT_EQ(split_json("[1,]"), "1|!");
  EXPECT_EQ(split_json("[] x"), "!");
  EXPECT_EQ(split_json("[{"), "?");
}

}  // namespace
}  // namespace troupe::cli
