#include "gateway/api/converter.hpp"

#include <gtest/gtest.h>

#include <future>
#include <stdexcept>

#include "gateway/api/testing/fake_exchange.hpp"

namespace troupe::node::gateway {
namespace {

class ConverterTest : public ::testing::Test {
 protected:
  static constexpr std::size_t large = Converter::small_bytes_max + 1;

  ~ConverterTest() override { thread_.reset(); }

  void convert(std::size_t bytes, const char* text,
               const std::shared_ptr<HttpExchange>& client = {}) {
    converter_.run(
        bytes, client, [text] { return text; }, [this](const char* got) { done_ += got; });
  }
  /// Waits for one piece of work, and calls its `then`.
  void finish_one() {
    std::function<void()> work;
    {
      const base::MutexLock lock{mutex_};
      while (!posted_) {
        changed_.wait(mutex_);
      }
      work = std::exchange(posted_, nullptr);
    }
    work();
  }

  base::Mutex mutex_;
  std::condition_variable_any changed_;
  std::function<void()> posted_;
  std::string done_;
  RunAfter post_{[this](base::Duration, std::function<void()> work) {
    const base::MutexLock lock{mutex_};
    posted_ = std::move(work);
    changed_.notify_one();
  }};
  std::unique_ptr<JsonThread> thread_ = std::make_unique<JsonThread>();
  Converter converter_{*thread_, post_};
  Converter of_other_thread_{*thread_, post_};
};

TEST_F(ConverterTest, SmallWorkPassesLargeWorkWhoseNextStepPassesTheRest) {
  std::promise<void> may_end;
  converter_.run(
      large, nullptr,
      [ends = may_end.get_future().share()] {
        ends.wait();
        return 0;
      },
      [this](int) { convert(large, "next "); });
  convert(large, "later ");
  convert(1, "small ");
  may_end.set_value();
  for (int i = 0; i < 3; ++i) {
    finish_one();
  }
  EXPECT_EQ(done_, "small next later ");
}

TEST_F(ConverterTest, AnotherThreadsWorkBeginsOnlyWhenTheResultsBeforeAreUsed) {
  converter_.run(large, nullptr, [] { return 0; }, [this](int) { convert(large, "next "); });
  convert(large, "later ");
  of_other_thread_.run(
      large, nullptr, [this] { return done_; },
      [this](const std::string& seen) { done_ += "after " + seen; });
  for (int i = 0; i < 4; ++i) {
    finish_one();
  }
  EXPECT_EQ(done_, "next after next later ");
}

TEST_F(ConverterTest, GoesOnAfterAnExceptionAndSkipsClientsThatWereDropped) {
  const auto client = std::make_shared<FakeExchange>("POST", "/", HttpHeaders{});
  converter_.run(
      large, nullptr, []() -> int { throw std::length_error{"too long"}; },
      [this](int) { done_ += "failed "; });
  convert(large, "dropped ", client);
  client->hang_up();
  convert(large, "last ");
  EXPECT_THROW(finish_one(), std::length_error);
  finish_one();
  EXPECT_EQ(done_, "last ");
}

}  // namespace
}  // namespace troupe::node::gateway
