// A worker with checkpoints, and its tests: alone, in a pool, and while nodes fail.
#include <gtest/gtest.h>

#include <functional>
#include <set>
#include <troupe/client.hpp>
#include <troupe/cluster_testing.hpp>
#include <troupe/testing.hpp>
#include <troupe/troupe.hpp>

namespace {

using namespace std::chrono_literals;

struct Encode {
  using Reply = std::string;
  static constexpr bool idempotent = true;
  std::string film;
  int frames = 0;
  TROUPE_MESSAGE(Encode, film, frames)
};

using WriteFrame = std::function<void(int)>;

class Encoder : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Encode>;
  explicit Encoder(WriteFrame write) : write_(std::move(write)) {}

  std::string on(const Encode& m, const troupe::JobContext& job) {
    if (m.frames == 0) {
      throw troupe::Refusal{"the film is empty"};
    }
    int frame = job.last_checkpoint<int>().value_or(0);
    while (frame < m.frames && !job.stop_requested()) {
      write_(frame++);
      job.checkpoint(frame);  // the next attempt begins here
      job.progress(frame, m.frames);
    }
    return m.film + ".mkv";
  }

 private:
  WriteFrame write_;
};

TEST(Encoder, EncodesAFilmAndRefusesAnEmptyOne) {
  std::vector<int> written;
  troupe::testing::TestSystem system;
  const auto encoder = system.spawn<Encoder>({}, [&](int frame) { written.push_back(frame); });

  EXPECT_EQ(system.ask(encoder, Encode{"cats", 3}).value(), "cats.mkv");
  EXPECT_EQ(written, (std::vector{0, 1, 2}));
  EXPECT_EQ(system.ask(encoder, Encode{"void", 0}).error().reason, "the film is empty");
}

TEST(Encoder, ResumesAtTheFrameThatFailed) {
  std::vector<int> written;
  const WriteFrame write = [&](int frame) {
    written.push_back(frame);
    if (written.size() == 2) {
      throw std::runtime_error{"the disk is full"};
    }
  };
  troupe::testing::Cluster cluster{
      1, [&](troupe::Node& node) { node.host<Encoder>("encoders", {.workers = 2}, write); }};
  cluster.allow_exception("the disk is full");
  const troupe::Client client = cluster.client();

  const std::vector<Encode> films{{"cats", 3}, {"void", 0}};
  auto batch = client.submit<Encoder>("encoders", films, {.attempts = 3, .backoff = 10s});
  EXPECT_EQ(batch.reply(0), "cats.mkv");
  EXPECT_THROW((void)batch.reply(1), troupe::ClientError);
  EXPECT_EQ(written, (std::vector{0, 1, 1, 2}));
}

TEST(Encoder, FinishesAFilmWhileNodesFail) {
  troupe::testing::for_each_seed(20, [](std::uint64_t seed) {
    std::set<int> written;
    const WriteFrame write = [&](int frame) { written.insert(frame); };
    troupe::testing::Cluster cluster{
        seed, [&](troupe::Node& node) { node.host<Encoder>("encoders", {.workers = 2}, write); }};
    const troupe::Client client = cluster.client();

    cluster.begin_faults();
    auto batch = client.submit<Encoder>("encoders", std::vector<Encode>{{"cats", 3}});
    EXPECT_EQ(batch.reply(0), "cats.mkv");
    EXPECT_EQ(written, (std::set{0, 1, 2}));
  });
}

}  // namespace
