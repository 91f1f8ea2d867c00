#include <fmt/format.h>
#include <gtest/gtest.h>

#include <iterator>
#include <limits>
#include <map>
#include <sstream>

#include "node/config/config.hpp"
#include "node/config/config_sources.hpp"

namespace troupe::node {
namespace {

using Words = std::vector<std::string>;

constexpr Config::Program all_programs[] = {Config::without_arguments, Config::with_arguments,
                                            Config::trouped};

Words words_of(const std::string& line) {
  std::istringstream in{line};
  return {std::istream_iterator<std::string>{in}, {}};
}

Config::Parsed parse_words(const Words& words, Config::Program program,
                           const std::map<std::string, std::string>& variables = {}) {
  const auto environment = [&](const std::string& name) {
    const auto found = variables.find(name);
    return found == variables.end() ? nullptr : found->second.c_str();
  };
  return Config::parse(words, environment, program);
}

Config config_of(const Config::Parsed& parsed) {
  EXPECT_TRUE(parsed.config.has_value()) << parsed.text;
  return parsed.config.value_or(Config{});
}

void expect_refused(const Config::Parsed& parsed, int exit_code, const std::string& says) {
  EXPECT_FALSE(parsed.config.has_value()) << says;
  EXPECT_EQ(parsed.exit_code, exit_code) << parsed.text;
  EXPECT_NE(parsed.text.find(says), std::string::npos) << says << "\ngot: " << parsed.text;
}

TEST(Flags, ReachEachSettingInEachSpellingAndProgram) {
  for (const detail::Setting& setting : detail::settings()) {
    const std::string key{setting.key};
    const std::string value{setting.example};
    for (const std::string prefix : {"--", "--troupe-"}) {
      const Words apart = setting.needs_value() ? Words{prefix + key, value} : Words{prefix + key};
      for (const Words& words : {apart, Words{fmt::format("{}{}={}", prefix, key, value)}}) {
        for (const Config::Program program : all_programs) {
          auto line = detail::read_flags("shop", words, program);
          ASSERT_TRUE(line.ok()) << line.error().text();
          EXPECT_EQ(line->given[key].values, Words{value}) << words.front();
          EXPECT_EQ(line->rest, Words{}) << words.front();
        }
      }
    }
  }
}

TEST(Flags, ThatAreNoSettingsHaveBothSpellingsToo) {
  for (const Config::Program program : all_programs) {
    for (const std::string prefix : {"--", "--troupe-"}) {
      const auto parse = [&](const std::string& flag) {
        return parse_words({"--demo", prefix + flag}, program);
      };
      EXPECT_EQ(config_of(parse("check-states")).check_states,
                std::numeric_limits<std::uint64_t>::max());
      EXPECT_EQ(config_of(parse("check-states=7")).check_states, 7U);
      EXPECT_FALSE(config_of(parse("no-demo")).demo);
      EXPECT_TRUE(parse("version").text.starts_with("trouped "));
      expect_refused(parse("help"), 0, "--check-states");
      expect_refused(parse("config=/no/such/file"), 78, "cannot be read");
    }
    expect_refused(parse_words({"--rate", "5", "-h"}, program), 0, "Usage: ");
  }
}

TEST(Flags, AreRefusedInEachProgramIfTheyCanOnlyBeMistakes) {
  const std::pair<const char*, const char*> mistakes[] = {
      {"--troupe-memroy 1G", "unknown flag '--troupe-memroy'\n  why: did you mean '--memory'?"},
      {"--troupe-rate=5", "unknown flag '--troupe-rate'"},
      {"--troupe-troupe-store s", "unknown flag '--troupe-troupe-store'"},
      {"--troupe-", "unknown flag '--troupe-'"},
      {"--lease 12h", "--lease: '12h' is not allowed"},
      {"--troupe-lease 12h", "--troupe-lease: '12h' is not allowed"},
      {"--pool 5", "a pool is NAME=COMMAND"},
      {"--store", "--store has no value"},
      {"--store --insecure", "--store has no value"},
      {"--keys --own-flag", "--keys has no value"},
      {"--store -- s", "--store has no value"},
      {"--store a --store b", "--store is given twice"},
      {"--troupe-memory 2G --memory 1G", "--troupe-memory means the same"},
      {"--config a --config b", "--config is given twice"},
      {"--insecure=", "--insecure: '' is not allowed"},
      {"--insecure=maybe", "true or false"},
      {"--no-demo=false", "takes no value"},
      {"--check-states=0", "a number of states above 0"},
      {"--check-states=", "a number of states above 0"}};
  for (const Config::Program program : all_programs) {
    for (const auto& [line, says] : mistakes) {
      expect_refused(parse_words(words_of(line), program), 64, says);
    }
  }
}

TEST(Flags, OfAProgramWithoutArgumentsAreAllTheNodes) {
  const std::pair<const char*, const char*> mistakes[] = {
      {"--stor state", "did you mean '--store'?"}, {"-store state", "did you mean '--store'?"},
      {"--rate=5", "unknown flag '--rate'"},       {"orders.csv", "unexpected argument 'orders"},
      {"--insecure false", "argument 'false'"},    {"-- --store s", "argument '--store'"}};
  for (const auto& [line, says] : mistakes) {
    const auto parsed = parse_words(words_of(line), Config::without_arguments);
    expect_refused(parsed, 64, says);
    expect_refused(parsed, 64, "from_command_line(argc, argv, troupe::Config::with_arguments)");
    const auto of_trouped = parse_words(words_of(line), Config::trouped);
    expect_refused(of_trouped, 64, says);
    EXPECT_EQ(of_trouped.text.find("with_arguments"), std::string::npos);
  }
}

TEST(Flags, LeaveAProgramWithArgumentsTheRestAsItIs) {
  const std::pair<const char*, const char*> lines[] = {
      {"--store s", ""},
      {"--store s --", ""},
      {"--rate 5 --store s -vx --size=3 name a=b", "--rate 5 -vx --size=3 name a=b"},
      {"[a,b] ++ - --troupe --store=s", "[a,b] ++ - --troupe"},
      {"--insecure in.csv --store s", "in.csv"},
      {"a --store s -- --store t --help --troupe-x -- b", "a --store t --help --troupe-x -- b"}};
  for (const auto& [line, rest] : lines) {
    const auto parsed = parse_words(words_of(line), Config::with_arguments);
    EXPECT_EQ(config_of(parsed).store, "s") << line;
    EXPECT_EQ(config_of(parsed).arguments, words_of(rest)) << line;
  }
  EXPECT_EQ(config_of(parse_words({""}, Config::with_arguments)).arguments, Words{""});
  expect_refused(parse_words({"--store=", "in.csv"}, Config::with_arguments), 64, "is empty");
  expect_refused(parse_words({"--memory", "small"}, Config::with_arguments), 64, "behind --");
}

TEST(Flags, TakeOddValuesAndRepeats) {
  const Config config =
      config_of(parse_words(words_of("--store=--a=b --data -d --keys [k] --load a --troupe-load b "
                                     "--insecure --insecure=false"),
                            Config::without_arguments));
  EXPECT_EQ(config.store, "--a=b");
  EXPECT_EQ(config.data, "-d");
  EXPECT_EQ(config.keys, "[k]");
  EXPECT_EQ(config.plugins, (Words{"a", "b"}));
  EXPECT_FALSE(config.insecure);
}

TEST(Flags, AndVariablesThatNameAPlaceMustNotBeEmpty) {
  for (const Config::Program program : all_programs) {
    for (const std::string key : {"store", "data", "keys", "config"}) {
      for (const std::string& flag : {"--" + key, "--troupe-" + key}) {
        expect_refused(parse_words({flag, ""}, program), 64, flag + " is empty");
        expect_refused(parse_words({flag + "=", "--demo"}, program), 64, flag + " is empty");
      }
      const std::string variable = detail::variable_of(key);
      expect_refused(parse_words({}, program, {{variable, ""}}), 78, variable + " is empty");
    }
    EXPECT_EQ(config_of(parse_words({"--store", "s"}, program, {{"TROUPE_STORE", ""}})).store, "s");
  }
}

}  // namespace
}  // namespace troupe::node
