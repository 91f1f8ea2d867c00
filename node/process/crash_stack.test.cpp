#include "node/process/crash_stack.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include <array>

#include "base/descriptor.hpp"
#include "node/process/symbol_table.hpp"

namespace troupe::node {
namespace {

[[gnu::noinline]] bool capture_in_named_function(CrashStack& stack) {
  stack.capture(nullptr);
  return !stack.is_empty();
}

TEST(CrashStack, NamesFunctionsThatTheProgramDoesNotExport) {
  CrashStack stack;
  ASSERT_TRUE(capture_in_named_function(stack));
  EXPECT_NE(stack.text().find("::capture_in_named_function("), std::string::npos) << stack.text();
}

TEST(CrashStack, WritesTheSameAddressesWithoutTheLog) {
  CrashStack stack;
  ASSERT_TRUE(capture_in_named_function(stack));
  std::array<int, 2> ends{};
  ASSERT_EQ(::pipe(ends.data()), 0);
  const base::Descriptor reader{ends[0]};
  const base::Descriptor writer{ends[1]};
  stack.write_plain(writer.number());
  std::array<char, 1024> read{};
  ASSERT_GT(::read(reader.number(), read.data(), read.size() - 1), 0);
  const std::string lines = read.data();
  const std::string first = lines.substr(2, lines.find('\n') - 2);
  EXPECT_NE(stack.text().find(" (" + first + ")\n#1 "), std::string::npos) << first;
}

TEST(SymbolTable, HasNoNamesForWhatIsNoProgram) {
  for (const char* path : {"/no/such/file", "/", "/dev/null", "/etc/passwd"}) {
    EXPECT_EQ(function_at(path, 0x1000), "") << path;
  }
}

}  // namespace
}  // namespace troupe::node
