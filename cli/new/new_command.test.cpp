#include <gtest/gtest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "cli/run.hpp"
#include "cli/testing/session.hpp"

namespace troupe::cli {
namespace {

class New : public ::testing::Test {
 protected:
  New() { std::filesystem::create_directories(folder_); }
  ~New() override { std::filesystem::remove_all(folder_); }

  ExitCode make(const std::string& name) { return session_.run({"new", folder_ / name}); }
  [[nodiscard]] std::string text_of(const std::filesystem::path& file) const {
    std::ostringstream text;
    text << std::ifstream{folder_ / file}.rdbuf();
    return text.str();
  }

  const std::filesystem::path folder_ =
      std::filesystem::temp_directory_path() / ("troupe new " + std::to_string(getpid()));
  testing::Session session_;
};

TEST_F(New, NamesTheProjectAfterItsFolder) {
  ASSERT_EQ(make("my-shop_2/"), ExitCode::done) << session_.err;
  EXPECT_NE(text_of("my-shop_2/CMakeLists.txt").find("add_executable(my-shop_2 "),
            std::string::npos);
  for (const auto& file : std::filesystem::directory_iterator{folder_ / "my-shop_2"}) {
    EXPECT_EQ(text_of(file).find("@NAME@"), std::string::npos) << file;
    EXPECT_EQ(text_of(file).find("@VERSION@"), std::string::npos) << file;
    EXPECT_EQ(access(file.path().c_str(), X_OK) == 0, file.path().filename() == "prepare") << file;
  }
  EXPECT_NE(text_of("my-shop_2/.gitignore").find("secrets"), std::string::npos);
  EXPECT_NE(text_of("my-shop_2/.dockerignore").find("secrets"), std::string::npos);
  for (const std::string file : {".gitignore", ".dockerignore", "Dockerfile"}) {
    EXPECT_NE(text_of("my-shop_2/" + file).find("troupe-data"), std::string::npos) << file;
  }
  EXPECT_NE(session_.out.find("cd '" + folder_.string() + "/my-shop_2'\n"), std::string::npos)
      << session_.out;
}

TEST_F(New, PrintsOnlyTheFormatThatIsAskedFor) {
  ASSERT_EQ(session_.run({"-o", "name", "new", folder_ / "shop"}), ExitCode::done);
  EXPECT_EQ(session_.out, "shop\n");
}

TEST_F(New, RefusesNamesThatWouldBreakTheBuild) {
  for (const std::string& name :
       std::vector<std::string>{"Shop", "my shop", "2shop", "-shop", "shop-", "a--b", "a_-b",
                                "shop.v2", "caf\xc3\xa9", "$(shop)", "a\nb", "@NAME@", "test",
                                "all", "troupe", "troupe_zmq", std::string(51, 'a')}) {
    EXPECT_EQ(make(name), ExitCode::usage) << name;
    EXPECT_NE(session_.err.find("a project cannot be called"), std::string::npos) << session_.err;
  }
  EXPECT_EQ(session_.run({"new", ""}), ExitCode::usage);
  EXPECT_TRUE(std::filesystem::is_empty(folder_));
}

TEST_F(New, OverwritesNothing) {
  std::filesystem::create_directory(folder_ / "shop");
  std::ofstream{folder_ / "shop/main.cpp"} << "mine";
  std::ofstream{folder_ / "file"} << "mine";
  std::filesystem::create_symlink("nowhere", folder_ / "link");
  for (const char* name : {"shop", "shop/", "shop/.", "shop/..", "file", "file/", "link"}) {
    EXPECT_EQ(make(name), ExitCode::negative) << name;
    EXPECT_NE(session_.err.find("exists already"), std::string::npos) << session_.err;
  }
  EXPECT_EQ(text_of("shop/main.cpp"), "mine");
  EXPECT_EQ(text_of("file"), "mine");
  EXPECT_FALSE(std::filesystem::exists(folder_ / "nowhere"));
}

TEST_F(New, NeedsTheFolderAbove) {
  EXPECT_EQ(make("missing/shop"), ExitCode::input_file);
  EXPECT_NE(session_.err.find("make the folder above it first"), std::string::npos);
}

TEST_F(New, LeavesNothingBehindIfAFileCannotBeWritten) {
  rlimit before{};
  ASSERT_EQ(getrlimit(RLIMIT_FSIZE, &before), 0);
  const rlimit small{.rlim_cur = 1000, .rlim_max = before.rlim_max};
  const auto handler = std::signal(SIGXFSZ, SIG_IGN);
  ASSERT_EQ(setrlimit(RLIMIT_FSIZE, &small), 0);
  const ExitCode code = make("shop");
  ASSERT_EQ(setrlimit(RLIMIT_FSIZE, &before), 0);
  std::signal(SIGXFSZ, handler);
  EXPECT_EQ(code, ExitCode::input_file);
  EXPECT_NE(session_.err.find("File too large"), std::string::npos) << session_.err;
  EXPECT_TRUE(std::filesystem::is_empty(folder_));
}

}  // namespace
}  // namespace troupe::cli
