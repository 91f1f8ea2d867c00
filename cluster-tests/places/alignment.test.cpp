// An over-aligned value lies at a fitting address, wherever Troupe puts a copy of it.

#include <gtest/gtest.h>

#include "actors/message/block_function.hpp"
#include "node/testing/cluster.hpp"

namespace troupe::places {
namespace {

template <std::size_t alignment>
struct alignas(alignment) Aligned {
  int number = 0;

  Aligned() { check(); }
  Aligned(const Aligned& other) : number(other.number) { check(); }
  Aligned& operator=(const Aligned&) = default;
  ~Aligned() { check(); }
  void check() const {
    // Volatile, because the compiler takes the alignment for granted.
    const volatile auto address = reinterpret_cast<std::uintptr_t>(this);
    EXPECT_EQ(address % alignment, 0U);
  }
  TROUPE_MESSAGE(Aligned, number)
};

struct AddAligned {
  using Reply = Aligned<256>;
  Aligned<256> by;
  TROUPE_MESSAGE(AddAligned, by)
};
/// Makes a coroutine's frame too large for the pool of blocks.
struct AwaitAligned {
  using Reply = Aligned<64>;
  std::array<Aligned<64>, 24> all;
  TROUPE_MESSAGE(AwaitAligned, all)
};

class AlignedSum : public actors::Actor {
 public:
  using Protocol = actors::Protocol<AddAligned, AwaitAligned>;
  AlignedSum() = default;
  explicit AlignedSum(const Aligned<256>& first) : sum_(first) {}

  Aligned<256> on(const AddAligned& m) {
    sum_.number += m.by.number;
    return sum_;
  }
  actors::Task<Aligned<64>> on(AwaitAligned m) { co_return co_await in_small_frame(m.all.back()); }

 private:
  actors::Task<Aligned<64>> in_small_frame(Aligned<64> value) {
    co_await delay(std::chrono::milliseconds{1});
    co_return value;
  }

  Aligned<256> sum_;
  TROUPE_STATE(sum_)
};

TEST(OverAligned, FitsInMessagesRepliesActorsAndFrames) {
  testing::Cluster cluster{
      1, [](node::Node& node) { node.host<AlignedSum>(node.id().name + "/*"); }, 2};
  node::Node& node = cluster.node("n1");
  AddAligned add;
  add.by.number = 1;
  AwaitAligned wait;
  wait.all.back().number = 7;
  for (const auto& sum : {node.find<AlignedSum>("n1/a"), node.find<AlignedSum>("n2/a"),
                          node.system().spawn<AlignedSum>({}, Aligned<256>{}).value()}) {
    for (int i = 1; i <= 8; ++i) {
      EXPECT_EQ(sum.tell(add), base::Outcome::accepted);
      EXPECT_EQ(cluster.ask(sum, add).value().number, 2 * i);
      EXPECT_EQ(cluster.ask(sum, wait).value().number, 7);
    }
  }
}

TEST(OverAligned, FitsInCopiedEnvelopesAndClosures) {
  AddAligned add;
  add.by.number = 7;
  const auto first =
      actors::Envelope::of(actors::BlockKind::message, actors::message_type<AddAligned>, add);
  const auto moved = make_answerable(copy_message(*first, actors::Answerable::no));
  EXPECT_EQ(moved->as<AddAligned>().by.number, 7);
  const actors::BlockFunction<void()> closure{[add] { EXPECT_EQ(add.by.number, 7); }};
  closure();
}

}  // namespace
}  // namespace troupe::places
