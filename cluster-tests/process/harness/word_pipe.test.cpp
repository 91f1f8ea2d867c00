#include "cluster-tests/process/harness/word_pipe.hpp"

#include <gtest/gtest.h>

#include <fstream>

#include "cluster-tests/process/harness/cluster.hpp"

namespace troupe::cluster_tests {
namespace {

TEST(WordPipe, HasLinesUntilItsEndAndKnowsThemAll) {
  const Cluster cluster;
  WordPipe words{cluster.folder() + "/words"};
  std::ifstream reader{words.path()};
  constexpr int more_than_a_pipe_holds = 10'000;
  std::string read;
  std::string written;
  int lines = 0;
  for (std::string line; std::getline(reader, line);) {
    const std::size_t begin = line.find("word");
    read += line.substr(begin, line.rfind('"') - begin) + "\n";
    if (++lines == more_than_a_pipe_holds) {
      written = words.end();
    }
  }
  EXPECT_GT(lines, more_than_a_pipe_holds);
  EXPECT_TRUE(read == written);
}

}  // namespace
}  // namespace troupe::cluster_tests
