#include "transport/keys/key_folder.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <linux/capability.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <filesystem>
#include <fstream>
#include <thread>

namespace troupe::transport {
namespace {

using ::testing::HasSubstr;

class KeyFolderTest : public ::testing::Test {
 protected:
  KeyFolderTest() {
    std::string pattern = std::filesystem::temp_directory_path() / "troupe-keys-XXXXXX";
    EXPECT_NE(::mkdtemp(pattern.data()), nullptr);
    root_ = pattern;
    folder = KeyFolder{root_ + "/keys"};
    EXPECT_TRUE(folder.write_key("cluster", cluster).ok());
    EXPECT_TRUE(folder.write_allowed(allowed).ok());
  }
  ~KeyFolderTest() override { std::filesystem::remove_all(root_); }

  [[nodiscard]] mode_t mode_of(const std::string& name) const {
    struct stat status {};
    EXPECT_EQ(::stat((folder.path() + name).c_str(), &status), 0) << name;
    return status.st_mode & 0777U;
  }
  void set_mode(const std::string& name, mode_t mode) const {
    EXPECT_EQ(::chmod((folder.path() + name).c_str(), mode), 0);
  }

  const KeyPair cluster = make_key_pair();
  const AllowList allowed{{{cluster.public_key, Role::member, "*"}}};
  KeyFolder folder{""};

 private:
  std::string root_;
};

TEST_F(KeyFolderTest, GivesANodeItsOwnKeyOrTheClusters) {
  EXPECT_EQ(folder.keys_of_node("n1").value(), (Keys{cluster, allowed}));
  const KeyPair own = make_key_pair();
  ASSERT_TRUE(folder.write_key("n1", own).ok());
  EXPECT_EQ(folder.keys_of_node("n1").value().own, own);
  EXPECT_EQ(folder.keys_of_node("n2").value().own, cluster);
}

TEST_F(KeyFolderTest, GivesClientsTheAdminsKeyOrANamedOne) {
  const auto missing = read_client_keys(folder.path());
  ASSERT_FALSE(missing.ok());
  EXPECT_EQ(missing.error().code, base::Errc::not_found);
  EXPECT_THAT(missing.error().context, HasSubstr("admin.key"));
  const KeyPair admin = make_key_pair();
  const KeyPair other = make_key_pair();
  ASSERT_TRUE(folder.write_key("admin", admin).ok());
  ASSERT_TRUE(folder.write_key("ada", other).ok());
  EXPECT_EQ(read_client_keys(folder.path()).value().own, admin);
  const ConnectionKeys named = read_client_keys(folder.path() + "/ada.key").value();
  EXPECT_EQ(named.own, other);
  EXPECT_EQ(named.cluster, cluster.public_key);
  EXPECT_FALSE(read_client_keys(folder.path() + "/allow").ok());
}

TEST_F(KeyFolderTest, KeepsSecretsFromOtherUsers) {
  EXPECT_EQ(mode_of(""), 0700U);
  EXPECT_EQ(mode_of("/cluster.key"), 0600U);
  EXPECT_EQ(mode_of("/cluster.pub"), 0644U);
  set_mode("/cluster.key", 0604);
  const auto readable = folder.keys_of_node("n1");
  ASSERT_FALSE(readable.ok());
  EXPECT_EQ(readable.error().code, base::Errc::refused);
  EXPECT_THAT(readable.error().context, HasSubstr("chmod 600 " + folder.path() + "/cluster.key"));
  set_mode("/cluster.key", 0600);
  set_mode("/allow", 0666);
  EXPECT_THAT(folder.keys_of_node("n1").error().context, HasSubstr("other users can change"));
}

TEST_F(KeyFolderTest, NamesTheFileThatIsWrong) {
  std::ofstream{folder.path() + "/cluster.key"} << "no key\n";
  EXPECT_THAT(folder.read_key("cluster").error().context, HasSubstr("/cluster.key: a secret key"));
  std::ofstream{folder.path() + "/allow"} << "no list\n";
  EXPECT_THAT(folder.read_allowed().error().context, HasSubstr("/allow: line 1: "));
}

TEST_F(KeyFolderTest, NamesAPublicKeyThatIsNone) {
  for (const std::string& text : {std::string{}, std::string{"short"}, std::string(40, '~')}) {
    std::ofstream{folder.path() + "/cluster.pub"} << text;
    const auto read = folder.read_cluster_public();
    ASSERT_FALSE(read.ok()) << text;
    EXPECT_THAT(read.error().context, HasSubstr("/cluster.pub: it must have one key"));
  }
}

TEST_F(KeyFolderTest, LetsAKeyOnlyObserveOnceItsLastPatternIsDeleted) {
  const std::string key = make_key_pair().public_key;
  const AllowList limited{{{key, Role::operate, "shop", {"cart/*:Get"}}}};
  ASSERT_TRUE(folder.write_allowed(limited).ok());
  EXPECT_EQ(folder.read_allowed().value(), limited);

  std::string text;
  std::getline(std::ifstream{folder.path() + "/allow"}, text, '\0');
  std::ofstream{folder.path() + "/allow"} << text.substr(0, text.rfind(" cart/*:Get"));
  EXPECT_EQ(folder.read_allowed().value(), (AllowList{{{key, Role::observe, "shop"}}}));
}

TEST_F(KeyFolderTest, GivesNoNodeTheKeyOfAClient) {
  const KeyPair client = make_key_pair();
  ASSERT_TRUE(folder.write_key("n2", client).ok());
  for (const char* listed_as : {"n2", "gpu"}) {
    const AllowList list{{allowed.keys().front(), {client.public_key, Role::admin, listed_as}}};
    ASSERT_TRUE(folder.write_allowed(list).ok());
    EXPECT_EQ(folder.keys_of_node("n2").value().own, cluster) << listed_as;
  }
}

// A process that is not root owns all that it writes, and passes without a change of the owner.
TEST_F(KeyFolderTest, KeepsTheOwnerOfTheKeys) {
  const auto status_of = [&](const std::string& name) {
    struct stat status {};
    EXPECT_EQ(::stat((folder.path() + name).c_str(), &status), 0) << name;
    return std::pair{status.st_uid, status.st_gid};
  };
  constexpr uid_t nodes = 65534;
  const bool is_root = ::chown(folder.path().c_str(), nodes, nodes) == 0 && ::geteuid() == 0;
  ASSERT_TRUE(folder.write_key("n2", make_key_pair()).ok());
  ASSERT_TRUE(folder.write_allowed(allowed).ok());
  ASSERT_TRUE(folder.begin_rotation(cluster.public_key, make_key_pair()).ok());
  for (const char* name : {"/n2.key", "/allow", "/rotation.secret"}) {
    EXPECT_EQ(status_of(name).first, status_of("").first) << name;
  }
  if (is_root) {  // and the nodes read through their group
    ASSERT_EQ(::chown((folder.path() + "/cluster.key").c_str(), 0, nodes), 0);
    set_mode("/cluster.key", 0640);
    ASSERT_TRUE(folder.write_key("n3", make_key_pair()).ok());
    EXPECT_EQ(status_of("/n3.key"), (std::pair<uid_t, gid_t>{0, nodes}));
    EXPECT_EQ(mode_of("/n3.key"), 0640U);
  }
}

// As in a container without capabilities, whose volume belongs to a user of the host.
TEST_F(KeyFolderTest, WritesIntoAnotherUsersFolderIfRootCannotGiveFilesAway) {
  (void)(::chown(folder.path().c_str(), 65534, 65534) == 0);
  std::jthread{[this] {  // each thread has capabilities of its own
    __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
    std::array<__user_cap_data_struct, 2> rights{};
    ASSERT_EQ(::syscall(SYS_capget, &header, rights.data()), 0);
    rights[0].effective &= ~(1U << CAP_CHOWN);
    ASSERT_EQ(::syscall(SYS_capset, &header, rights.data()), 0);
    EXPECT_TRUE(folder.write_key("admin", make_key_pair()).ok());
  }}.join();
}

}  // namespace
}  // namespace troupe::transport
