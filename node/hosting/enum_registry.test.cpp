#include "node/hosting/enum_registry.hpp"

#include <gtest/gtest.h>

#include "registry/names/settings.hpp"
#include "registry/names/store_state.hpp"

// Outside of the namespace troupe, whose enums are not recorded.
namespace booked {
enum class First { open, paid };
enum class Longer { open, paid, sent };
enum class Other { open, paid, lost };
enum class Swapped { paid, open };
}  // namespace booked

namespace troupe::node {
namespace {

struct BookedPoke {
  TROUPE_MESSAGE(BookedPoke)
};
template <class Step>
struct BookedOrder : actors::Actor {
  using Protocol = actors::Protocol<BookedPoke>;
  void on(const BookedPoke&) {}
  actors::StoredMap<Step, int> counts;
  TROUPE_STATE(counts)
};

/// A node's book, with the part of the registry that writes its settings.
struct BookedNode {
  template <class Step>
  BookedNode(registry::StoreState& of, std::string name, Step /*type*/, std::string forgotten = {},
             const std::string& pattern = "order/*")
      : store(of),
        life{std::move(name), 1},
        book(std::move(forgotten),
             [this](registry::Settings change) { changes.add(0, std::move(change), 0); }) {
    kinds.host<BookedOrder<Step>>(pattern, {}).value();
    book.begin(kinds);
  }

  /// One request, and its answer.
  base::Result<void> step() {
    registry::StoreRequest request;
    request.number = ++number;
    request.seen = seen;
    request.boot = store.boot();
    if (const auto record = changes.write(&row)) {
      request.puts.push_back({*record});
    }
    store.apply(life, request);
    const registry::StoreAnswer answer = store.answer(life, request);
    seen = answer.revision;
    row = answer.changed.empty() ? row : answer.changed.back();
    if (!answer.written.empty() && answer.written.front()) {
      changes = {};
    }
    return book.on_answer(answer);
  }
  base::Result<void> start() {
    base::Result<void> result;
    for (int i = 0; i < 5 && result.ok() && !book.is_recorded(); ++i) {
      result = step();
    }
    EXPECT_EQ(book.is_recorded(), result.ok());
    return result;
  }

  registry::StoreState& store;
  base::NodeId life;
  Kinds kinds;
  registry::SettingChanges changes;
  EnumRegistry book;
  registry::Record row;
  std::uint64_t number = 0;
  std::uint64_t seen = 0;
};

TEST(EnumRegistry, AdmitsOnlyTheFirstOfTwoProgramsThatStartAtOnce) {
  registry::StoreState store;
  BookedNode first{store, "n1", booked::First{}};
  BookedNode second{store, "n2", booked::Swapped{}};
  ASSERT_TRUE(first.step().ok());
  ASSERT_TRUE(second.step().ok());
  EXPECT_FALSE(second.book.is_recorded());
  EXPECT_TRUE(first.start().ok());
  EXPECT_FALSE(second.start().ok());
  EXPECT_TRUE(BookedNode(store, "n3", booked::First{}).start().ok());
}

TEST(EnumRegistry, KeepsTheNamesOfBothProgramsThatStartAtOnce) {
  registry::StoreState store;
  BookedNode longer{store, "n1", booked::Longer{}};
  BookedNode shorter{store, "n2", booked::First{}};
  ASSERT_TRUE(shorter.step().ok());
  ASSERT_TRUE(longer.start().ok());
  ASSERT_TRUE(shorter.step().ok());
  ASSERT_TRUE(shorter.step().ok());
  EXPECT_TRUE(shorter.book.is_recorded());
  EXPECT_FALSE(BookedNode(store, "n3", booked::Other{}).start().ok());
}

TEST(EnumRegistry, RefusesAtAPollAndInACheckWithTheSameWords) {
  registry::StoreState store;
  ASSERT_TRUE(BookedNode(store, "n1", booked::First{}).start().ok());
  BookedNode next{store, "n2", booked::Swapped{}};
  registry::StoreRequest look;
  look.only_reads = true;
  const auto looked = next.book.on_answer(store.answer(next.life, look));
  ASSERT_FALSE(looked.ok());
  EXPECT_NE(looked.error().context.find("write `paid = 1, open = 0`"), std::string::npos);
  EXPECT_EQ(EnumRegistry::check(next.kinds, "", &store.records().at(registry::settings_record))
                .error()
                .context,
            looked.error().context);
  EXPECT_TRUE(next.changes.is_empty());
}

TEST(EnumRegistry, ForgetsOnlyTheChangeThatTheRefusalHasNamed) {
  registry::StoreState store;
  ASSERT_TRUE(BookedNode(store, "n1", booked::First{}).start().ok());
  const std::string why = BookedNode(store, "n2", booked::Swapped{}).start().error().context;
  const std::string id = why.substr(why.rfind('=') + 1);
  EXPECT_TRUE(BookedNode(store, "n3", booked::Swapped{}, id).start().ok());
  EXPECT_TRUE(BookedNode(store, "n4", booked::Swapped{}).start().ok());
  EXPECT_FALSE(BookedNode(store, "n5", booked::First{}, id).start().ok());
}

TEST(EnumRegistry, RecordsSpawnedNamesOnceAndForTheClassThatHostsThemLater) {
  registry::StoreState store;
  BookedNode first{store, "n1", booked::First{}, "", "bill/*"};
  ASSERT_TRUE(first.start().ok());
  int recorded = 0;
  for (const char* name : {"order/ada", "order/bob", "order/1"}) {
    first.book.add_spawned(name, actors::actor_type<BookedOrder<booked::First>>(),
                           [&](const auto& done) { recorded += done.ok() ? 1 : 0; });
    ASSERT_TRUE(first.step().ok());
  }
  EXPECT_EQ(recorded, 3);
  EXPECT_EQ(first.book.record().size(), 2U);
  EXPECT_FALSE(BookedNode(store, "n2", booked::Swapped{}, "", "order/1").start().ok());
}

TEST(EnumRegistry, LetsAnotherPatternHaveOtherNumbers) {
  registry::StoreState store;
  ASSERT_TRUE(BookedNode(store, "n1", booked::First{}).start().ok());
  EXPECT_TRUE(BookedNode(store, "n2", booked::Swapped{}, "", "bill/*").start().ok());
}

}  // namespace
}  // namespace troupe::node
