#include "node/config/shared_flags.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <sstream>
#include <string>
#include <vector>

namespace troupe::node {
namespace {

using std::chrono::seconds;

std::vector<std::string> words_of(const std::string& line) {
  std::istringstream in{line};
  std::vector<std::string> words;
  for (std::string word; in >> word;) {
    words.push_back(word);
  }
  return words;
}

Config::Parsed parse_line(const std::string& line, const char* lease_variable = nullptr) {
  return Config::parse(
      words_of(line),
      [&](const std::string& name) { return name == "TROUPE_LEASE" ? lease_variable : nullptr; },
      Config::Program::users);
}

Config config_of(const std::string& line, const char* lease_variable = nullptr) {
  const auto parsed = parse_line(line, lease_variable);
  EXPECT_TRUE(parsed.config.has_value()) << line << ": " << parsed.text;
  return parsed.config.value_or(Config{});
}

TEST(SharedFlags, StayWithTheProgramIfTheNodeCannotUseThem) {
  for (const std::string own :
       {"--lease 12h", "--lease=12h", "--lease", "--lease --verbose", "--gateway 192.0.2.1",
        "--http-pages .", "--otlp collector:4317", "--trace-ratio 5%"}) {
    const Config config = config_of("first --store s " + own + " --name n1");
    EXPECT_EQ(config.arguments, words_of("first " + own));
    EXPECT_TRUE(config.lease == seconds{3} && !config.gateway && config.http_pages.empty() &&
                config.otlp.empty() && config.trace_ratio == 0)
        << own;
    const auto warnings = detail::unclaimed_shared_flags(config);
    ASSERT_EQ(warnings.size(), 1U) << own;
    EXPECT_NE(warnings[0].find("write --troupe-" + own.substr(2, 4)), std::string::npos);
  }
}

TEST(SharedFlags, AreTheNodesAloneWhereItsOtherSettingsNeedThem) {
  const Config config = config_of(
      "--lease 10s --gateway input --http-pages=. --trace-ratio 0.5 --otlp http://127.0.0.1:4318 "
      "--http 127.0.0.1:0 --store s",
      "20s");
  EXPECT_EQ(config.arguments, words_of("input"));
  EXPECT_EQ(config.lease, seconds{10});
  EXPECT_TRUE(config.gateway);
  EXPECT_EQ(config.http_pages, ".");
  EXPECT_EQ(config.otlp, "http://127.0.0.1:4318");
  EXPECT_EQ(config.trace_ratio, 0.5);
  EXPECT_FALSE(config_of("--http 127.0.0.1:0 --gateway=false").gateway);
  EXPECT_EQ(parse_line("--http 0.0.0.0:0 --gateway").exit_code, 78) << "it has no keys";
}

TEST(SharedFlags, ReachBothIfNothingTellsWhoseTheyAre) {
  const Config config = config_of("--lease 30s input --trace-ratio=0.5");
  EXPECT_EQ(config.arguments, words_of("input --trace-ratio=0.5 --lease 30s"));
  EXPECT_EQ(config.lease, seconds{30});
  EXPECT_EQ(config.trace_ratio, 0.5);
  EXPECT_TRUE(detail::unclaimed_shared_flags(config).empty());
}

TEST(SharedFlags, AreTheProgramsAloneBesideThePrefixedFlagOrBehindTwoDashes) {
  const Config beside = config_of("--lease 30s input --troupe-lease 5s --store s");
  EXPECT_EQ(beside.arguments, words_of("--lease 30s input"));
  EXPECT_EQ(beside.lease, seconds{5});
  const Config behind = config_of("--store s -- --lease 30s");
  EXPECT_EQ(behind.arguments, words_of("-- --lease 30s"));
  EXPECT_EQ(behind.lease, seconds{3});
}

TEST(SharedFlags, HaveAPrefixedFormThatIsChecked) {
  const auto parsed = parse_line("--troupe-lease 12h");
  EXPECT_EQ(parsed.exit_code, 64);
  EXPECT_NE(parsed.text.find("try: --troupe-lease 10s"), std::string::npos) << parsed.text;
}

TEST(SharedFlags, AreTheOnlyOnesThatWereTakenFromProgramsSinceTheFirstRelease) {
  std::string bare;
  for (const detail::Setting& setting : detail::settings()) {
    const std::string flag = detail::flag_of(setting, Config::Program::users);
    bare += flag.starts_with("--troupe-") ? "" : flag + " ";
  }
  EXPECT_EQ(bare,
            "--name --listen --advertise --seeds --data --store --cluster --keys --insecure "
            "--workers --http --log-level --log-format --load --label --demo --drain-timeout "
            "--seed ");
}

}  // namespace
}  // namespace troupe::node
