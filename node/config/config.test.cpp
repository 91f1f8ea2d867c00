#include "node/config/config.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "node/config/config_sources.hpp"

namespace troupe::node {
namespace {

using namespace std::chrono_literals;
using Arguments = std::vector<std::string>;
using Variables = std::map<std::string, std::string>;

Config::Parsed parse(const Arguments& arguments, const Variables& variables = {},
                     Config::Program program = Config::Program::trouped) {
  const auto environment = [&](const std::string& name) {
    const auto found = variables.find(name);
    return found == variables.end() ? nullptr : found->second.c_str();
  };
  return Config::parse(arguments, environment, program);
}

Config good(const Arguments& arguments, const Variables& variables = {}) {
  auto parsed = parse(arguments, variables);
  EXPECT_TRUE(parsed.config.has_value()) << parsed.text;
  return parsed.config.value_or(Config{});
}

/// A temporary file.
class File {
 public:
  explicit File(const std::string& text)
      : path_(::testing::TempDir() + "troupe-config-" + std::to_string(::getpid()) + ".toml") {
    std::ofstream{path_} << text;
  }
  ~File() { std::filesystem::remove(path_); }
  File(const File&) = delete;
  File& operator=(const File&) = delete;
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  std::string path_;
};

TEST(Config, RunsOneNodeOnLoopbackByDefault) {
  const Config config = good({});
  EXPECT_EQ(config.cluster, "troupe");
  EXPECT_EQ(config.listen, "tcp://127.0.0.1:7400");
  EXPECT_FALSE(config.name.empty());
  EXPECT_TRUE(config.seeds.empty());
  EXPECT_TRUE(config.demo);
  EXPECT_FALSE(config.insecure);
  EXPECT_EQ(config.drain_timeout, 20s);
  EXPECT_FALSE(config.log_format.has_value());
}

TEST(Config, LeavesAProgramItsOwnArguments) {
  const auto parsed = parse({"--rate", "5", "--name", "n1", "-v", "--size=3", "orders.csv"}, {},
                            Config::with_arguments);
  ASSERT_TRUE(parsed.config.has_value()) << parsed.text;
  EXPECT_EQ(parsed.config->name, "n1");
  EXPECT_EQ(parsed.config->arguments, (Arguments{"--rate", "5", "-v", "--size=3", "orders.csv"}));
  EXPECT_FALSE(parsed.config->demo);
  EXPECT_EQ(parse({"--workers", "many"}, {}, Config::with_arguments).exit_code, 64);
}

void expect_all_set(const Config& config) {
  EXPECT_EQ(config.name, "n1");
  EXPECT_EQ(config.listen, "tcp://0.0.0.0:7401");
  EXPECT_EQ(config.advertise, "tcp://10.0.0.7:7401");
  EXPECT_EQ(config.seeds, (Arguments{"tcp://a:1", "dns://b:2", "file:///c"}));
  EXPECT_EQ(config.data, "/d");
  EXPECT_EQ(config.store, "/s");
  EXPECT_EQ(config.cluster, "shop");
  EXPECT_EQ(config.keys, "/k");
  EXPECT_TRUE(config.insecure);
  EXPECT_EQ(config.workers, 3U);
  EXPECT_EQ(config.http, "127.0.0.1:9100");
  EXPECT_EQ(config.log_level, base::LogLevel::warn);
  EXPECT_EQ(config.log_format, base::LogFormat::json);
  EXPECT_EQ(config.plugins, (Arguments{"a.so", "b.so"}));
  EXPECT_EQ(config.labels, (Variables{{"zone", "a"}, {"disk", "ssd"}}));
  EXPECT_FALSE(config.demo);
  EXPECT_EQ(config.drain_timeout, 1500ms);
  EXPECT_EQ(config.seed, 42U);
}

TEST(Config, TakesEverythingFromFlags) {
  const Config config = good({"--name",
                              "n1",
                              "--listen=tcp://0.0.0.0:7401",
                              "--advertise",
                              "tcp://10.0.0.7:7401",
                              "--seeds",
                              "tcp://a:1,dns://b:2",
                              "--seeds",
                              "file:///c",
                              "--data",
                              "/d",
                              "--store",
                              "/s",
                              "--cluster",
                              "shop",
                              "--keys",
                              "/k",
                              "--insecure",
                              "--workers",
                              "3",
                              "--http",
                              "127.0.0.1:9100",
                              "--log-level",
                              "warn",
                              "--log-format",
                              "json",
                              "--load",
                              "a.so",
                              "--load",
                              "b.so",
                              "--label",
                              "zone=a",
                              "--label",
                              "disk=ssd",
                              "--no-demo",
                              "--drain-timeout",
                              "1500ms",
                              "--seed",
                              "42"});
  expect_all_set(config);
}

TEST(Config, ChecksTheLeaseOfAProgramToo) {
  EXPECT_EQ(good({"--lease", "1.5s"}).lease, std::chrono::milliseconds{1500});
  Config config = good({}, {{"TROUPE_LEASE", "1m"}});
  EXPECT_EQ(config.lease, std::chrono::minutes{1});
  config.lease = {};
  EXPECT_EQ(config.complete().error().code, base::Errc::invalid_argument);
}

TEST(Config, TakesMemoryAsPeopleWriteIt) {
  for (const char* size : {"1536M", "1.5G", "1.5 GiB", "1536mb", "1536Mi", "1610612736"}) {
    EXPECT_EQ(good({"--memory", size}).memory, std::uint64_t{1536} << 20U) << size;
  }
  EXPECT_EQ(good({"--memory", "auto"}).memory, 0U);
  EXPECT_EQ(good({"--config", File{"memory = 1_073_741_824"}.path()}).memory, 1U << 30U);
  EXPECT_EQ(good({}, {{"TROUPE_MEMORY", "off"}}).memory, ~std::uint64_t{0});
  EXPECT_EQ(good({"--weight", "3"}).weight, 3U);
  EXPECT_FALSE(good({"--rebalance", "slots"}).rebalance_by_load);
  EXPECT_TRUE(good({"--spin", "auto"}).spin);
  EXPECT_FALSE(good({"--spin", "off"}).spin);
}

TEST(Config, TakesEverythingFromTheEnvironment) {
  const Config config = good({}, {{"TROUPE_NAME", "n1"},
                                  {"TROUPE_LISTEN", "tcp://0.0.0.0:7401"},
                                  {"TROUPE_ADVERTISE", "tcp://10.0.0.7:7401"},
                                  {"TROUPE_SEEDS", "tcp://a:1, dns://b:2,file:///c,"},
                                  {"TROUPE_DATA", "/d"},
                                  {"TROUPE_STORE", "/s"},
                                  {"TROUPE_CLUSTER", "shop"},
                                  {"TROUPE_KEYS", "/k"},
                                  {"TROUPE_INSECURE", "true"},
                                  {"TROUPE_WORKERS", "3"},
                                  {"TROUPE_HTTP", "127.0.0.1:9100"},
                                  {"TROUPE_LOG_LEVEL", "warn"},
                                  {"TROUPE_LOG_FORMAT", "json"},
                                  {"TROUPE_LOAD", "a.so,b.so"},
                                  {"TROUPE_LABEL", "zone=a,disk=ssd"},
                                  {"TROUPE_DEMO", "false"},
                                  {"TROUPE_DRAIN_TIMEOUT", "1500ms"},
                                  {"TROUPE_SEED", "42"}});
  expect_all_set(config);
}

constexpr const char* whole_file = R"(
name = "n1"
listen = "tcp://0.0.0.0:7401"
advertise = "tcp://10.0.0.7:7401"
seeds = ["tcp://a:1", "dns://b:2", "file:///c"]
data = "/d"
store = "/s"
cluster = "shop"
keys = "/k"
insecure = true
workers = 3
http = "127.0.0.1:9100"
log-level = "warn"
log_format = "json"
load = ["a.so", "b.so"]
label = ["zone=a", "disk=ssd"]
demo = false
drain-timeout = "1500ms"
seed = 42
)";

constexpr const char* grouped_file = R"(
[node]
name = "n1"
listen = "tcp://0.0.0.0:7401"
advertise = "tcp://10.0.0.7:7401"
seeds = "tcp://a:1,dns://b:2,file:///c"
data = "/d"
store = "/s"
cluster = "shop"
keys = "/k"
insecure = true
workers = 3
load = ["a.so", "b.so"]
demo = false
seed = 42

[http]
listen = "127.0.0.1:9100"

[log]
level = "warn"
format = "json"

[drain]
timeout = "1500ms"

[labels]
zone = "a"
disk = "ssd"
)";

TEST(Config, TakesEverythingFromAFile) {
  for (const char* text : {whole_file, grouped_file}) {
    const File file{text};
    for (const Config& config :
         {good({"--config", file.path()}), good({}, {{"TROUPE_CONFIG", file.path()}})}) {
      expect_all_set(config);
    }
  }
}

TEST(Config, PrefersFlagsThenEnvironmentThenFile) {
  const File file{"name = 'from-file'\ncluster = 'from-file'\ndata = 'from-file'\n"};
  const Config config =
      good({"--config", file.path(), "--name", "from-flag"},
           {{"TROUPE_NAME", "from-environment"}, {"TROUPE_CLUSTER", "from-environment"}});
  EXPECT_EQ(config.name, "from-flag");
  EXPECT_EQ(config.cluster, "from-environment");
  EXPECT_EQ(config.data, "from-file");
}

TEST(Config, IgnoresEmptyVariables) {
  EXPECT_EQ(good({}, {{"TROUPE_LISTEN", ""}}).listen, "tcp://127.0.0.1:7400");
}

TEST(Config, RefusesBadFlagsAsUsage) {
  struct Case {
    Arguments arguments;
    std::string says;
  };
  for (const Case& wrong : {
           Case{{"--nmae", "n1"}, "did you mean '--name'?"},
           Case{{"--lisetn=tcp://127.0.0.1:1"}, "did you mean '--listen'?"},
           Case{{"--frobnicate"}, "there is no flag of this name"},
           Case{{"start"}, "unexpected argument 'start'"},
           Case{{"--name"}, "--name"},
           Case{{"--name", "a", "--name", "b"}, "--name"},
           Case{{"--name", "a b"},
                "--name: 'a b' is not allowed\n  why: a name is 1 to 64 letters"},
           Case{{"--name", ""}, "--name: '' is not allowed"},
           Case{{"--name", std::string(65, 'a')}, "1 to 64"},
           Case{{"--cluster", "ä"}, "--cluster"},
           Case{{"--listen", "127.0.0.1:7400"}, "does not begin with tcp://"},
           Case{{"--listen", "tcp://127.0.0.1"}, "has no port"},
           Case{{"--listen", "tcp://127.0.0.1:70000"}, "try: --listen tcp://127.0.0.1:7400"},
           Case{{"--advertise", "tcp://0.0.0.0:7400"}, "stands for all interfaces"},
           Case{{"--advertise", "tcp://10.0.0.1:0"}, "port 0"},
           Case{{"--seeds", "tcp://a:1,b:x"}, "--seeds: 'b:x' is not allowed"},
           Case{{"--seeds", "a:7401,7402"}, "a port needs its host"},
           Case{{"--seeds", "0.0.0.0"}, "of one machine"},
           Case{{"--seeds", "fd00::1"}, "[IPV6]:PORT"},
           Case{{"--discovery", "dns"}, "store or seeds"},
           Case{{"--seeds", "dns://b"}, "has no port"},
           Case{{"--seeds", "file://"}, "needs the path"},
           Case{{"--workers", "two"}, "workers must be a whole number from 0 to 1024"},
           Case{{"--workers", "1025"}, "try: --workers 4"},
           Case{{"--http", "example.org:80"}, "numeric address"},
           Case{{"--http", "127.0.0.1:x"}, "from 0 to 65535"},
           Case{{"--log-level", "loud"}, "debug, info, warn, error or off"},
           Case{{"--log-format", "xml"}, "text or json"},
           Case{{"--label", "zone"}, "a label is KEY=VALUE"},
           Case{{"--label", "a b=c"}, "a label's key"},
           Case{{"--label", "zone="}, "a label's value"},
           Case{{"--lease", "999ms"}, "from 1s to 1m"},
           Case{{"--lease", "61s"}, "from 1s to 1m"},
           Case{{"--lease", "long"}, "such as 1500ms"},
           Case{{"--memory", "512"}, "at least 32M"},
           Case{{"--memory", "80%"}, "such as 512M"},
           Case{{"--memory", "nan"}, "such as 512M"},
           Case{{"--http-threads", "65"}, "from 0 to 64"},
           Case{{"--weight", "0"}, "from 1 to 100"},
           Case{{"--spin", "on"}, "auto or off"},
           Case{{"--rebalance", "never"}, "load or slots"},
           Case{{"--drain-timeout", "soon"}, "such as 500ms"},
           Case{{"--drain-timeout", "61m"}, "up to an hour"},
           Case{{"--seed", "18446744073709551616"}, "64 bits"},
       }) {
    const auto parsed = parse(wrong.arguments);
    EXPECT_FALSE(parsed.config.has_value()) << wrong.says;
    EXPECT_EQ(parsed.exit_code, 64) << parsed.text;
    EXPECT_NE(parsed.text.find(wrong.says), std::string::npos)
        << "expected: " << wrong.says << "\ngot: " << parsed.text;
    EXPECT_EQ(std::count(parsed.text.begin(), parsed.text.end(), '\n'), 3) << parsed.text;
  }
}

TEST(Config, RefusesBadVariablesByTheirName) {
  const auto parsed = parse({}, {{"TROUPE_WORKERS", "two"}});
  EXPECT_EQ(parsed.exit_code, 78);
  EXPECT_EQ(parsed.text,
            "trouped: TROUPE_WORKERS: 'two' is not allowed\n"
            "  why: workers must be a whole number from 0 to 1024 (0: one a core)\n"
            "  try: TROUPE_WORKERS=4\n");
}

TEST(Config, RefusesBadFilesByTheirLine) {
  struct Case {
    std::string text;
    std::string says;
  };
  for (const Case& wrong : {
           Case{"name = 'n1'\nlisetn = 'x'\n", ":2: there is no setting 'lisetn'"},
           Case{"name = 'n1'\nlisetn = 'x'\n", "did you mean 'listen'?"},
           Case{"\n[nodes]\nname = 'n1'\n", ":2: there is no section 'nodes'"},
           Case{"\n[nodes]\nname = 'n1'\n", "did you mean 'node'?"},
           Case{"\n\nworkers = 'two'\n", ":3: workers: a string is not allowed here"},
           Case{"workers = 5000\n", "workers must be a whole number from 0 to 1024"},
           Case{"workers = -1\n", "try: workers = 4"},
           Case{"insecure = 'yes'\n", "try: insecure = true"},
           Case{"name = 5\n", ":1: name: an integer is not allowed here"},
           Case{"name = ['a', 'b']\n", "this array is not allowed here"},
           Case{"seeds = [['tcp://a:1']]\n", "this array is not allowed here"},
           Case{"data = 2020-01-01\n", "a date or time is not allowed here"},
           Case{"store = ''\n", ":1: store is empty"},
           Case{"data = ''\n", ":1: data is empty"},
           Case{"[node]\nkeys = ''\n", ":2: keys is empty"},
           Case{"log = 'info'\n", "there is no setting 'log'"},
           Case{"[log]\nlevle = 'info'\n", "did you mean 'log-level'?"},
           Case{"[log]\nlevel = 'loud'\n", ":2: log-level: 'loud' is not allowed"},
           Case{"name = 'a'\n[node]\nname = 'b'\n", "name: given twice"},
           Case{"[labels]\nzone = 1\n", ":2: zone: an integer is not allowed here"},
           Case{"[labels]\n'a b' = 'c'\n", "a label's key"},
           Case{"name = \n", ":1: this is not TOML"},
           Case{std::string("name = '\0'\n", 11), "this is not TOML"},
           Case{"# " + std::string(detail::file_bytes_max, 'x'), "is too large"},
       }) {
    const File file{wrong.text};
    const auto parsed = parse({"--config", file.path()});
    EXPECT_FALSE(parsed.config.has_value()) << wrong.says;
    EXPECT_EQ(parsed.exit_code, 78) << parsed.text;
    EXPECT_NE(parsed.text.find(wrong.says), std::string::npos)
        << "expected: " << wrong.says << "\ngot: " << parsed.text;
    EXPECT_NE(parsed.text.find(file.path()), std::string::npos) << parsed.text;
    EXPECT_EQ(std::count(parsed.text.begin(), parsed.text.end(), '\n'), 3) << parsed.text;
  }
}

TEST(Config, ReportsAMissingFile) {
  for (const char* path : {"/no/such/file.toml", "/tmp"}) {
    const auto parsed = parse({"--config", path});
    EXPECT_EQ(parsed.exit_code, 78) << parsed.text;
    EXPECT_NE(parsed.text.find("cannot be read"), std::string::npos) << parsed.text;
  }
}

TEST(Config, RefusesOtherMachinesByDefault) {
  for (const char* listen :
       {"tcp://0.0.0.0:7400", "tcp://*:7400", "tcp://10.0.0.7:7400", "tcp://node:7400"}) {
    const auto refused = parse({"--listen", listen});
    EXPECT_EQ(refused.exit_code, 78);
    EXPECT_NE(refused.text.find("--insecure"), std::string::npos) << refused.text;
    EXPECT_EQ(good({"--listen", listen, "--insecure"}).listen, listen);
    EXPECT_EQ(good({"--listen", listen, "--keys", "/k"}).listen, listen);
  }
  for (const char* listen : {"tcp://127.0.0.1:0", "tcp://localhost:7400", "tcp://127.1.2.3:7400"}) {
    EXPECT_EQ(good({"--listen", listen}).listen, listen);
  }
}

TEST(Config, ListensForOtherMachinesOnceTheyMayConnect) {
  EXPECT_EQ(good({"--insecure"}).listen, "tcp://0.0.0.0:7400");
  EXPECT_EQ(good({"--keys", "/k"}).listen, "tcp://0.0.0.0:7400");
}

TEST(Config, TakesShortSeedsFromEverySource) {
  const std::string list = "m1,m2:1,tcp://m3,[fd00::1],[::1]:2";
  const Arguments full{"tcp://m1:7400", "tcp://m2:1", "tcp://m3:7400", "tcp://[fd00::1]:7400",
                       "tcp://[::1]:2"};
  const File file{"seeds = '" + list + "'"};
  EXPECT_EQ(good({"--insecure", "--seeds", list}).seeds, full);
  EXPECT_EQ(good({"--insecure"}, {{"TROUPE_SEEDS", list}}).seeds, full);
  EXPECT_EQ(good({"--insecure", "--config", file.path()}).seeds, full);
  Config config;
  config.seeds = {list};
  EXPECT_FALSE(config.complete().ok()) << "other machines need keys";
  config.insecure = true;
  EXPECT_TRUE(config.complete().ok());
  EXPECT_EQ(config.seeds, full);
  config.seeds = {"file:///a,b "};
  EXPECT_TRUE(config.complete().ok());
  EXPECT_EQ(config.seeds, Arguments{"file:///a,b "});
}

TEST(Config, TakesDiscovery) {
  EXPECT_TRUE(good({}).discovers_by_store);
  EXPECT_FALSE(good({"--discovery", "seeds"}).discovers_by_store);
  const File file{"discovery = 'seeds'"};
  EXPECT_TRUE(good({"--config", file.path()}, {{"TROUPE_DISCOVERY", "store"}}).discovers_by_store);
  EXPECT_EQ(parse({}, {{"TROUPE_DISCOVERY", "etcd"}}).exit_code, 78);
}

TEST(Config, RefusesSeedsThatCouldNotConnectBack) {
  const auto refused = parse({"--seeds", "tcp://127.0.0.1:7401,tcp://node:7400"});
  EXPECT_EQ(refused.exit_code, 78);
  EXPECT_NE(refused.text.find("tcp://node:7400 is on another machine"), std::string::npos)
      << refused.text;
  EXPECT_NE(refused.text.find("--insecure"), std::string::npos) << refused.text;
  EXPECT_EQ(good({"--seeds", "tcp://localhost:7401"}).seeds.size(), 1U);
  EXPECT_EQ(good({"--seeds", "tcp://node:7400", "--insecure"}).seeds.size(), 1U);
}

TEST(Config, IsCheckedIfAProgramFillsItIn) {
  Config config;
  EXPECT_TRUE(config.complete().ok());
  EXPECT_FALSE(config.name.empty());
  EXPECT_TRUE(config.complete().ok());
  config.seeds = {"no where"};
  const auto refused = config.complete();
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error().code, base::Errc::invalid_argument);
  EXPECT_NE(refused.error().context.find("begins with tcp://"), std::string::npos);
}

TEST(Config, HasAHelpText) {
  const auto help = parse({"--help"});
  EXPECT_EQ(help.exit_code, 0);
  for (const auto& key : detail::setting_keys()) {
    EXPECT_NE(help.text.find("--" + key), std::string::npos) << key;
  }
  EXPECT_TRUE(parse({"--version"}).text.starts_with("trouped "));
  EXPECT_EQ(parse({"--version"}).exit_code, 0);
}

TEST(Config, HasValidExamples) {
  for (const auto& setting : detail::settings()) {
    Config config;
    const auto applied = detail::apply(
        setting, {{std::string{setting.example}}, detail::Source::environment, "here"}, config);
    EXPECT_TRUE(applied.ok()) << setting.key;
  }
}

}  // namespace
}  // namespace troupe::node
