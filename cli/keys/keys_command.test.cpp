#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <thread>

#include "cli/run.hpp"
#include "cli/testing/session.hpp"
#include "transport/keys/key_folder.hpp"

namespace troupe::cli {
namespace {

using ::testing::HasSubstr;
using transport::KeyFolder;
using transport::Role;

class KeysCommandTest : public ::testing::Test {
 protected:
  KeysCommandTest() {
    std::string pattern = std::filesystem::temp_directory_path() / "troupe-keys-XXXXXX";
    EXPECT_NE(::mkdtemp(pattern.data()), nullptr);
    root_ = pattern;
    folder = KeyFolder{root_ + "/keys"};
  }
  ~KeysCommandTest() override { std::filesystem::remove_all(root_); }

  ExitCode run(std::vector<std::string> words) {
    words.insert(words.begin(), "keys");
    words.insert(words.end(), {"--keys", folder.path()});
    return session.run(words);
  }
  /// What the list says about a key, as "ROLE NAME"; empty if it is not allowed.
  std::string allowed(const std::string& name) {
    const auto key = folder.read_key(name);
    const auto list = folder.read_allowed();
    const auto* found = key.ok() && list.ok() ? list->find(key->public_key) : nullptr;
    return found == nullptr ? "" : std::string{to_string(found->role)} + " " + found->name;
  }

  testing::Session session;
  KeyFolder folder{""};

 private:
  std::string root_;
};

TEST_F(KeysCommandTest, InitMakesAClusterOnce) {
  ASSERT_EQ(run({"init"}), ExitCode::done) << session.err;
  EXPECT_THAT(session.out, HasSubstr("trouped --keys " + folder.path()));
  EXPECT_EQ(allowed("cluster"), "member *");
  EXPECT_EQ(allowed("admin"), "admin admin");
  const auto before = folder.read_key("cluster").value();
  ASSERT_EQ(run({"init"}), ExitCode::done);
  EXPECT_EQ(folder.read_key("cluster").value(), before);
}

TEST_F(KeysCommandTest, AddsReplacesAndRevokesKeys) {
  ASSERT_EQ(run({"init"}), ExitCode::done);
  ASSERT_EQ(run({"add", "n2", "member"}), ExitCode::done) << session.err;
  EXPECT_EQ(allowed("n2"), "member n2");
  EXPECT_EQ(run({"add", "n2", "observe"}), ExitCode::negative) << "it has one already";

  const auto old = folder.read_key("n2").value();
  ASSERT_EQ(run({"rotate", "n2"}), ExitCode::done) << session.err;
  EXPECT_EQ(allowed("n2"), "member n2");
  EXPECT_EQ(folder.read_allowed()->find(old.public_key), nullptr);

  ASSERT_EQ(run({"ls", "-o", "name"}), ExitCode::done);
  EXPECT_THAT(session.out, HasSubstr("n2\n"));
  ASSERT_EQ(run({"revoke", "n2"}), ExitCode::done) << session.err;
  EXPECT_FALSE(folder.has_key("n2"));
  ASSERT_EQ(run({"list", "-o", "name"}), ExitCode::done);
  EXPECT_THAT(session.out, Not(HasSubstr("n2")));
  EXPECT_EQ(run({"revoke", "n2"}), ExitCode::unknown);
}

TEST_F(KeysCommandTest, KeepsTheClustersKeyWhenNodesMayNoLongerShowIt) {
  ASSERT_EQ(run({"init"}), ExitCode::done);
  ASSERT_EQ(run({"add", "n1", "member"}), ExitCode::done);
  ASSERT_EQ(run({"revoke", "cluster"}), ExitCode::done) << session.err;
  EXPECT_TRUE(folder.has_key("cluster")) << "nodes listen with it";
  EXPECT_EQ(allowed("cluster"), "");
}

TEST_F(KeysCommandTest, RotatesTheClustersKeyInStepsThatMayBeRepeated) {
  const auto step = [&](const char* name) { return run({"rotate", "cluster", "--step", name}); };
  ASSERT_EQ(run({"init"}), ExitCode::done);
  const auto old = folder.read_key("cluster").value();
  EXPECT_EQ(step("switch"), ExitCode::negative) << "it is not prepared";
  EXPECT_EQ(step("next"), ExitCode::usage);
  EXPECT_EQ(run({"rotate", "admin", "--step", "prepare"}), ExitCode::usage);

  ASSERT_EQ(step("prepare"), ExitCode::done) << session.err;
  const std::string next = folder.read_other_cluster(old.public_key).value();
  ASSERT_EQ(step("prepare"), ExitCode::done) << session.err;
  EXPECT_EQ(folder.read_key("cluster").value(), old);
  EXPECT_EQ(folder.read_allowed()->keys().size(), 3U);
  EXPECT_EQ(step("finish"), ExitCode::negative) << "all nodes have the old key";
  EXPECT_EQ(run({"rotate", "cluster"}), ExitCode::negative) << "it would be a third key";

  for (const char* name : {"switch", "switch", "finish"}) {
    EXPECT_NE(folder.read_allowed()->find(old.public_key), nullptr);
    ASSERT_EQ(step(name), ExitCode::done) << session.err;
    EXPECT_EQ(folder.read_cluster_public().value(), next);
    EXPECT_EQ(allowed("cluster"), "member *");
  }
  EXPECT_EQ(folder.read_allowed()->find(old.public_key), nullptr);
  EXPECT_EQ(folder.read_other_cluster(next).value(), "");
}

TEST_F(KeysCommandTest, LetsNoRevokedKeyOfTheClusterInByARotation) {
  ASSERT_EQ(run({"init"}), ExitCode::done);
  ASSERT_EQ(run({"rotate", "cluster", "--step", "prepare"}), ExitCode::done);
  ASSERT_EQ(run({"add", "n1", "member"}), ExitCode::done);
  ASSERT_EQ(run({"revoke", "cluster"}), ExitCode::done);
  for (const char* name : {"switch", "finish", "prepare", "switch", "finish"}) {
    ASSERT_EQ(run({"rotate", "cluster", "--step", name}), ExitCode::done) << session.err;
    EXPECT_EQ(folder.read_allowed()->keys().size(), 2U) << "only admin and n1";
  }
}

TEST_F(KeysCommandTest, LosesNoChangeOfCommandsThatRunTogether) {
  constexpr int editors = 8;
  std::vector<std::jthread> threads;
  threads.reserve(editors);
  for (int editor = 0; editor < editors; ++editor) {
    threads.emplace_back([this, name = std::to_string(editor)] {
      testing::Session own;
      for (std::vector<std::string> words : {std::vector<std::string>{"init"},
                                             {"add", "gone" + name, "admin"},
                                             {"add", "kept" + name, "admin"},
                                             {"revoke", "gone" + name},
                                             {"rotate", "kept" + name}}) {
        words.insert(words.begin(), {"--keys", folder.path(), "keys"});
        EXPECT_EQ(own.run(words), ExitCode::done) << own.err;
      }
    });
  }
  threads.clear();
  EXPECT_EQ(folder.read_allowed()->keys().size(), editors + 2U);
  for (int editor = 0; editor < editors; ++editor) {
    EXPECT_EQ(allowed("kept" + std::to_string(editor)), "admin kept" + std::to_string(editor));
  }
}

TEST_F(KeysCommandTest, DoesNotWaitForAScriptThatLocksTheFolder) {
  ASSERT_EQ(run({"init"}), ExitCode::done);
  const auto files = [this] {
    return std::distance(std::filesystem::directory_iterator{folder.path()}, {});
  };
  const auto before = files();
  const int held = ::open(folder.path().c_str(), O_RDONLY | O_CLOEXEC);
  ASSERT_EQ(::flock(held, LOCK_EX), 0);
  EXPECT_EQ(run({"rotate", "admin"}), ExitCode::done) << session.err;
  ::close(held);
  EXPECT_EQ(files(), before) << "no lock remains";
}

TEST_F(KeysCommandTest, RefusesToChangeAListThatIsALink) {
  ASSERT_EQ(run({"init"}), ExitCode::done);
  std::filesystem::rename(folder.path() + "/allow", folder.path() + "/shared");
  std::filesystem::create_symlink("shared", folder.path() + "/allow");
  ASSERT_EQ(run({"ls"}), ExitCode::done);
  EXPECT_EQ(session.err, "");
  ASSERT_EQ(run({"revoke", "admin", "-q"}), ExitCode::configuration);
  EXPECT_THAT(session.err, HasSubstr("is a link to shared"));
  EXPECT_TRUE(folder.has_key("admin"));
}

TEST_F(KeysCommandTest, EndsAKeyInAllOfItsLines) {
  ASSERT_EQ(run({"init"}), ExitCode::done);
  for (const char* verb : {"revoke", "rotate"}) {
    ASSERT_EQ(run({"add", "ada", "observe"}), ExitCode::done) << session.err;
    const std::string old = folder.read_key("ada")->public_key;
    const std::string second(40, '0');
    std::ofstream{folder.path() + "/allow", std::ios::app}
        << old << " admin ada\n" + old + " admin alias\n" + second + " admin ada\n";
    ASSERT_EQ(run({verb, "ada", "-q"}), ExitCode::done) << session.err;
    EXPECT_THAT(session.err, HasSubstr("'alias' has the same key"));
    EXPECT_EQ(folder.read_allowed()->find(old), nullptr) << verb;
    EXPECT_EQ(folder.read_allowed()->find(second), nullptr) << verb;
  }
  EXPECT_EQ(allowed("ada"), "observe ada") << "the line that counted";
}

TEST_F(KeysCommandTest, WarnsOfEachCutAlsoIfQuiet) {
  const auto says = [&](std::vector<std::string> words) {
    words.emplace_back("-q");
    EXPECT_EQ(run(words), ExitCode::done) << session.err;
    return session.err;
  };
  EXPECT_EQ(says({"init"}), "");
  EXPECT_THAT(says({"rotate", "cluster"}), HasSubstr("cuts off all running nodes"));
  EXPECT_EQ(says({"rotate", "cluster", "--step", "prepare"}), "");
  EXPECT_EQ(says({"rotate", "cluster", "--step", "switch"}), "");
  EXPECT_THAT(says({"rotate", "cluster", "--step", "finish"}), HasSubstr("cuts off each node"));
  EXPECT_EQ(run({"revoke", "cluster"}), ExitCode::negative) << "no node has another key";
  EXPECT_EQ(says({"add", "n2", "member"}), "");
  EXPECT_EQ(says({"rotate", "n2"}), "");
  EXPECT_THAT(says({"revoke", "n2"}), HasSubstr("cuts off the node n2"));
  folder.remove_key("cluster");
  EXPECT_EQ(run({"init"}), ExitCode::negative) << "it would replace the list";
  std::filesystem::rename(folder.path() + "/allow", folder.path() + "/aside");
  EXPECT_EQ(run({"init"}), ExitCode::negative) << "it would replace admin.key";
  std::filesystem::rename(folder.path() + "/aside", folder.path() + "/allow");
  EXPECT_EQ(says({"revoke", "admin"}), "");
}

TEST_F(KeysCommandTest, KeepsANodesKeyListedIfItCannotWriteTheNewOne) {
  ASSERT_EQ(run({"init"}), ExitCode::done);
  ASSERT_EQ(run({"add", "n2", "member"}), ExitCode::done);
  std::filesystem::create_directory(folder.path() + "/n2.key.new");
  EXPECT_EQ(run({"rotate", "n2"}), ExitCode::configuration);
  EXPECT_EQ(allowed("n2"), "member n2");
}

TEST_F(KeysCommandTest, ExplainsMistakes) {
  EXPECT_EQ(session.run({"keys", "ls"}), ExitCode::usage);
  EXPECT_THAT(session.err, HasSubstr("--keys DIR"));
  EXPECT_EQ(run({"ls"}), ExitCode::input_file);
  EXPECT_THAT(session.err, HasSubstr("troupe keys init"));
  ASSERT_EQ(run({"init"}), ExitCode::done);
  EXPECT_EQ(run({"add", "ada", "root"}), ExitCode::usage);
  EXPECT_THAT(session.err, HasSubstr("observe, operate, admin"));
  EXPECT_EQ(run({"add", "cluster", "admin"}), ExitCode::usage);
}

}  // namespace
}  // namespace troupe::cli
