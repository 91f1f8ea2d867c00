#include "actors/tagged_outbox.hpp"

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <stdexcept>
#include <string>
#include <utility>

#include "actors/durable/outbox.hpp"
#include "actors/testing/memory_store.hpp"
#include "actors/testing/test_system.hpp"

namespace troupe::actors::tagged {
namespace {

using namespace std::chrono_literals;

struct Halve {
  using Reply = int;
  static constexpr bool idempotent = true;
  int number = 0;
  TROUPE_MESSAGE(Halve, number)
};
struct UseOutbox {
  TROUPE_MESSAGE(UseOutbox)
};

struct Halver : Actor {
  using Protocol = actors::Protocol<Halve>;
  static int on(const Halve& m) {
    if (m.number % 2 != 0) {
      throw std::runtime_error{"it is odd"};
    }
    return m.number / 2;
  }
};

struct Desk {
  std::function<void(TaggedOutbox&, const AnyRef& pool)> use;
  std::map<std::uint64_t, std::string> ends;
};

class Tagger final : public Actor, public TaggingSender {
 public:
  using Protocol = actors::Protocol<UseOutbox>;
  explicit Tagger(Desk* desk) : desk_(*desk) {}
  void on(const UseOutbox& /*unused*/) {
    TaggedOutbox outbox{*this};
    desk_.use(outbox, system().core().names()->find_any("halvers"));
  }
  void on_ended(std::uint64_t tag, base::ByteView /*message*/, const DeliveryEnd& end) override {
    desk_.ends[tag] = end.is_reply ? std::to_string(base::from_wire<int>(end.reply).value())
                                   : std::string{to_string(end.reason)};
  }

 private:
  Desk& desk_;
  TROUPE_STATE()
};

class TaggedOutboxTest : public ::testing::Test {
 protected:
  using Ends = std::map<std::uint64_t, std::string>;

  TaggedOutboxTest() { system_.host<Tagger>("tagger/*", {.store = &store_}, &desk_); }
  void host_pool() { system_.host<Halver>("halvers", {.workers = 1}); }
  void use(std::function<void(TaggedOutbox&, const AnyRef&)> function) {
    desk_.use = std::move(function);
    EXPECT_TRUE(system_.ask(system_.find<Tagger>("tagger/1"), UseOutbox{}).ok());
  }
  /// Each number is also the tag of its job.
  void add(std::initializer_list<int> numbers) {
    use([&](TaggedOutbox& outbox, const AnyRef& pool) {
      for (const int number : numbers) {
        outbox.add(
            pool,
            {static_cast<std::uint64_t>(number), "Halve", base::to_wire_by_name(Halve{number})},
            {.key = "all"});
      }
    });
    system_.advance(100ms);
  }

  Desk desk_;
  troupe::testing::MemoryStore store_;
  troupe::testing::TestSystem system_;
};

TEST_F(TaggedOutboxTest, EndsJobsByTheirTagsAndNamesOneThatFails) {
  system_.allow_exception("it is odd");
  host_pool();
  add({3, 8});
  EXPECT_EQ(desk_.ends, (Ends{{8, "4"}}));
  use([](TaggedOutbox& outbox, const AnyRef&) {
    EXPECT_EQ(outbox.jobs().load().all, 1U);
    EXPECT_EQ(outbox.jobs().load().all_bytes, base::to_wire_by_name(Halve{3}).size());
    const auto obstacle = outbox.obstacle().value_or(TaggedOutbox::Obstacle{});
    EXPECT_EQ(obstacle.tag, 3U);
    EXPECT_EQ(obstacle.failures, 1U);
    EXPECT_TRUE(obstacle.reason.ends_with("it is odd")) << obstacle.reason;
    outbox.table().cancel(message_type<Halve>.id, "all");
  });
  system_.advance(100ms);
  EXPECT_EQ(desk_.ends, (Ends{{3, "cancelled"}, {8, "4"}}));
}

TEST_F(TaggedOutboxTest, SaysWhyNoOfferIsTaken) {
  add({2});
  use([](TaggedOutbox& outbox, const AnyRef&) {
    const auto obstacle = outbox.obstacle().value_or(TaggedOutbox::Obstacle{});
    EXPECT_EQ(obstacle.tag, 0U);
    EXPECT_TRUE(obstacle.reason.starts_with("no node hosts this name")) << obstacle.reason;
    EXPECT_EQ(outbox.jobs().running(), 0U);
  });
}

}  // namespace
}  // namespace troupe::actors::tagged
