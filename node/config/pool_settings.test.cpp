#include "node/config/pool_settings.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

namespace troupe::node {
namespace {

using Words = std::vector<std::string>;

Config::Parsed parse_pools(Words flags, const std::string& file = "",
                           const char* variable = nullptr) {
  const std::string path = ::testing::TempDir() + "pools-" + std::to_string(::getpid()) + ".toml";
  std::ofstream{path} << file;
  flags.insert(flags.end(), {"--config", path});
  Config::Parsed parsed = Config::parse(
      flags, [&](const std::string& name) { return name == "TROUPE_POOL" ? variable : nullptr; },
      Config::trouped);
  std::filesystem::remove(path);
  return parsed;
}

TEST(PoolSettings, OfAllSourcesAddUp) {
  const auto parsed =
      parse_pools({"--pool", "a=cut -f1,2 {file}", "--pool-option", "b.v2.workers=3"},
                  R"([pools."b.v2"]
                                     command = ["it's", "|", 640]
                                     workers = 2
                                     blame = false
                                     memory = "64M"
                                     jobs_per_second = 0.5
                                     refusal-codes = [1, 2]
                                     env = ["A=1,2", "B"])",
                  "a=overridden\nc=true\n");
  auto pools = parsed.config.value_or(Config{}).pools;
  ASSERT_EQ(pools.size(), 3U) << parsed.text;
  EXPECT_EQ(pools["a"].command, (Words{"cut", "-f1,2", "{file}"}));
  const Config::CommandPool& pool = pools["b.v2"];
  EXPECT_EQ(pool.command, (Words{"it's", "|", "640"}));
  EXPECT_EQ(pool.options.workers, 3U);
  EXPECT_TRUE(pools["a"].options.blame && !pool.options.blame);
  EXPECT_EQ(pool.options.process_bytes_max, 64U << 20U);
  EXPECT_EQ(pool.options.jobs_per_second, 0.5);
  EXPECT_EQ(pool.refusal_codes, (std::vector{1, 2}));
  EXPECT_EQ(pool.environment, (Words{"A=1,2", "B"}));
}

TEST(PoolSettings, RefuseAVariableThatIsNoPool) {
  for (const char* value : {"renderers", "4", "postgres://db/x?size=4", "a=sort > b"}) {
    EXPECT_EQ(parse_pools({}, "", value).exit_code, 78) << value;
  }
  EXPECT_TRUE(parse_pools({}, "", "").config.has_value()) << "compose passes an empty one";
}

TEST(PoolSettings, NameEachMistake) {
  const std::pair<Config::Parsed, std::string> mistakes[] = {
      {parse_pools({"--pool", "convert {from}"}), "a pool is NAME=COMMAND"},
      {parse_pools({"--pool", "a=sort {from} > {to}"}), "there is no shell"},
      {parse_pools({"--pool", "a={program}"}), "cannot name the program"},
      {parse_pools({"--pool", "a=true", "--pool-option", "b.workers=1"}), "'b' has no command"},
      {parse_pools({"--pool", "a=true", "--pool-option", "a.later-codes=65"}), "65 means both"},
      {parse_pools({"--pool", "a=true", "--pool-option", "a.env=TROUPE_KEYS"}), "the option keys"},
      {parse_pools({"--pool", "a=true", "--pool-option", "a.keys=keys"}), "no file NAME.key"},
      {parse_pools({"--pool", "a=true", "--pool-option", "a.keys=k/cluster.key"}), "key of a node"},
      {parse_pools({"--name", "n1", "--pool", "a=true", "--pool-option", "a.keys=n1.key"}),
       "key of a node"},
      {parse_pools({"--pool-option", "a.workers=0"}), "from 1 to 1024"},
      {parse_pools({}, "[pools.a]\ncommand = 'true'\nwrokers = 2"), "toml:3: wrokers"},
      {parse_pools({}, "[pools.a]\ncomand = 'true'"), "did you mean 'command'"},
      {parse_pools({}, "[pools]\na = 'true'"), "each pool is a table"}};
  for (const auto& [parsed, part] : mistakes) {
    EXPECT_FALSE(parsed.config.has_value()) << part;
    EXPECT_NE(parsed.text.find(part), std::string::npos) << parsed.text;
  }
}

}  // namespace
}  // namespace troupe::node
