#include "node/control/overload.hpp"

#include <gtest/gtest.h>

namespace troupe::node {
namespace {

using namespace std::chrono_literals;

TEST(Overload, NamesEachCauseWhileItLasts) {
  Overload overload;
  const base::TimePoint start{1h};
  overload.note({}, start);
  EXPECT_EQ(overload.text(), "");
  EXPECT_EQ(overload.by_cause().size(), 4U);

  Overload::Signs signs{.shed = {5, 0, 0}, .shed_kind = "account/*"};
  overload.note(signs, start + 1s);
  EXPECT_NE(overload.text().find("by handlers: asks to account/*"), std::string::npos);
  overload.note(signs, start + 2s);
  EXPECT_TRUE(overload.by_cause().at("handlers")) << "it would flap";

  signs = {.shed = {5, 1, 0}, .load = 2, .overloaded_seconds = 3, .memory_refusal = "it is full"};
  overload.note(signs, start + 5s);
  const std::map<std::string, bool> causes{
      {"handlers", false}, {"memory", true}, {"store", true}, {"workers", true}};
  EXPECT_EQ(overload.by_cause(), causes);
  overload.note({.shed = signs.shed}, start + 9s);
  EXPECT_EQ(overload.text(), "");
}

}  // namespace
}  // namespace troupe::node
