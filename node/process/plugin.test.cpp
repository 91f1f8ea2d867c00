#include "node/process/plugin.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <sstream>

#include "actors/scheduler/step_scheduler.hpp"

// The build sets TROUPE_TEST_PLUGINS to the folder of the test plugins.

namespace troupe::node {
namespace {

std::string module(const std::string& name) {
  return std::string{TROUPE_TEST_PLUGINS} + "/" + name + ".so";
}

struct Greet {
  using Reply = std::string;
  std::string name;
  TROUPE_MESSAGE(Greet, name)
};

TEST(Plugin, RegistersKindsWhoseActorsRun) {
  Kinds kinds;
  const auto loaded = load_plugin(module("greeter"), kinds);
  ASSERT_TRUE(loaded.ok()) << loaded.error().text();
  const auto greeter = kinds.find("greeter");
  ASSERT_NE(greeter, nullptr);
  EXPECT_EQ(greeter->description.args, "GreeterArgs");

  base::ManualClock clock;
  actors::StepScheduler scheduler{base::Random{1}};
  actors::ActorSystem system{{}, clock, scheduler};
  const auto run = [&] {
    while (scheduler.step()) {
    }
  };
  const actors::ActorRef<actors::Protocol<Greet>> polite{
      system.spawn_any(*greeter->type, greeter->prepare({}).value(), {}, nullptr).value()};
  auto reply = polite.ask(Greet{.name = "Ada"});
  run();
  EXPECT_EQ(reply.get().value(), "Hello, Ada!");
  EXPECT_TRUE(system.ledger().is_balanced());
  system.stop_all([] {});
  run();
}

TEST(Plugin, CanBeLoadedByAPathWithoutASlash) {
  const auto before = std::filesystem::current_path();
  std::filesystem::current_path(TROUPE_TEST_PLUGINS);
  Kinds kinds;
  const auto loaded = load_plugin("greeter.so", kinds);
  std::filesystem::current_path(before);
  ASSERT_TRUE(loaded.ok()) << loaded.error().text();
}

TEST(Plugin, IsRefusedIfItWasBuiltForAnotherLayout) {
  std::ostringstream read;
  read << std::ifstream{module("greeter"), std::ios::binary}.rdbuf();
  const auto refusal_of = [original = read.str()](const PluginStamp& stamp) {
    const auto bytes_of = [](const PluginStamp& some) {
      return std::string{reinterpret_cast<const char*>(&some), sizeof some};
    };
    std::string file = original;
    file.replace(file.find(bytes_of(plugin_stamp)), sizeof stamp, bytes_of(stamp));
    const std::string path = module("other_layout");
    std::ofstream{path, std::ios::binary} << file;
    Kinds kinds;
    const auto loaded = load_plugin(path, kinds);
    EXPECT_TRUE(kinds.all().empty());
    return loaded.ok() ? "loaded" : loaded.error().text();
  };
  PluginStamp other_headers = plugin_stamp;
  other_headers.headers = PluginStamp::text("0123");
  EXPECT_NE(refusal_of(other_headers).find("it has the headers 0123 of"), std::string::npos);
  EXPECT_NE(refusal_of(PluginStamp::of<char>()).find("other sizes"), std::string::npos);
}

TEST(Plugin, ReportsWhatIsWrongWithAFile) {
  const auto text_file = std::filesystem::path{::testing::TempDir()} / "troupe-not-a-plugin.so";
  std::ofstream{text_file} << "hello\n";
  struct Case {
    std::string path;
    base::Errc code;
    std::string says;
  };
  for (const Case& wrong : {
           Case{"/no/such/plugin.so", base::Errc::not_found, "there is no such file"},
           Case{"", base::Errc::not_found, "there is no such file"},
           Case{text_file.string(), base::Errc::malformed, "is not a plugin"},
           Case{module("empty_library"), base::Errc::malformed, "troupe_plugin_register"},
           Case{module("unlinked_plugin"), base::Errc::malformed, "link the plugin with"},
           Case{module("old_plugin"), base::Errc::version_mismatch, "build the plugin again"},
           Case{module("throwing_plugin"), base::Errc::refused, "no licence among 0 kinds"},
       }) {
    Kinds kinds;
    const auto loaded = load_plugin(wrong.path, kinds);
    ASSERT_FALSE(loaded.ok()) << wrong.path;
    EXPECT_EQ(loaded.error().code, wrong.code) << wrong.path;
    EXPECT_NE(loaded.error().context.find(wrong.says), std::string::npos) << loaded.error().context;
    EXPECT_TRUE(kinds.all().empty());
  }
  std::filesystem::remove(text_file);
}

}  // namespace
}  // namespace troupe::node
