#include "actors/state/state_fields.hpp"

#include <gtest/gtest.h>

#include "actors/codec/codec.hpp"
#include "actors/testing/memory_store.hpp"
#include "actors/testing/test_system.hpp"

namespace library {
struct Cached {
  mutable int hits = 0;
};
struct Fixed {
  int size = 0;
};
struct Handle {
  std::shared_ptr<int> count = std::make_shared<int>(0);
};
}  // namespace library
TROUPE_FIELDS(library::Cached, hits)
TROUPE_FIELDS(library::Fixed, size)
template <>
struct troupe::base::WireCodec<library::Handle> : troupe::EncodedAs<int> {
  static int to(const library::Handle& handle) { return *handle.count; }
  static library::Handle from(int count) { return {std::make_shared<int>(count)}; }
};

namespace troupe::actors {
namespace {

using Counts = std::vector<int>;
struct Count {
  using Reply = Counts;
  TROUPE_MESSAGE(Count)
};

class Device : public Actor {
 protected:
  int seen_ = 0;
  TROUPE_STATE(seen_)
};
class Audited {
 protected:
  int audit() { return ++entries_[1]; }

 private:
  StoredMap<int, int> entries_;
  TROUPE_STATE(entries_)
};
template <class Base>
class Metered : public Base {
 protected:
  int measure() { return ++readings_; }

 private:
  int readings_ = 0;
  TROUPE_STATE(readings_)
};
class Meter final : public Metered<Device>, private virtual Audited {
 public:
  using Protocol = actors::Protocol<Count>;
  Counts on(const Count&) { return {++cents_, ++seen_, measure(), audit()}; }

 private:
  int cents_ = 0;
  TROUPE_STATE(cents_, seen_)
};
/// Stores what earlier releases stored of a Meter.
struct FlatMeter : Actor {
  using Protocol = actors::Protocol<Count>;
  Counts on(const Count&) { return {++cents, ++seen}; }
  int cents = 0;
  int seen = 0;
  TROUPE_STATE(cents, seen)
};

template <class A>
Counts count_in_new_life(troupe::testing::MemoryStore& store) {
  troupe::testing::TestSystem system;
  system.host<A>("a", {.store = &store});
  return system.ask(system.find<A>("a"), Count{}).value();
}

TEST(StateFields, IncludeThoseOfBaseClassesThroughAnUpgradeAndBack) {
  troupe::testing::MemoryStore store;
  EXPECT_EQ(count_in_new_life<FlatMeter>(store), (Counts{1, 1}));
  EXPECT_EQ(count_in_new_life<Meter>(store), (Counts{2, 2, 1, 1}));
  EXPECT_EQ(count_in_new_life<FlatMeter>(store), (Counts{3, 3}));
  EXPECT_EQ(count_in_new_life<Meter>(store), (Counts{4, 4, 2, 2}));
}

struct Visits {
  mutable int count = 0;
  std::vector<Visits> parts;
  TROUPE_MESSAGE(Visits, count, parts)
};
struct MutableField : Actor {
  using Protocol = actors::Protocol<Count>;
  Counts on(const Count&) const { return {++seen}; }
  mutable int seen = 0;
  TROUPE_STATE(seen)
};
struct MutableInside : Actor {
  using Protocol = actors::Protocol<Count>;
  Counts on(const Count&) const { return {++pages.at(0).count}; }
  std::vector<Visits> pages{1};
  TROUPE_STATE(pages)
};
struct BehindACodec : Actor {
  using Protocol = actors::Protocol<Count>;
  Counts on(const Count&) const { return {++*handles.at(0).count}; }
  std::vector<library::Handle> handles{1};
  TROUPE_STATE(handles)
};
struct MutableOfBase : MutableField {
  int other = 0;
  TROUPE_STATE(other)
};
static_assert(detail::StateOf::has_mutable_field<MutableOfBase>());
static_assert(!detail::StateOf::has_mutable_field<Meter>());
using base::detail::TypeList;
static_assert(detail::holds_mutable<false>(TypeList<std::optional<library::Cached>>{}));
static_assert(!detail::holds_mutable<false>(TypeList<library::Handle>{}));
static_assert(!detail::holds_mutable<true>(
    TypeList<library::Fixed, Count, std::string, base::Duration, AnyRef>{}));

template <class A>
void expect_a_save_before_the_reply() {
  troupe::testing::MemoryStore store;
  troupe::testing::TestSystem system;
  system.host<A>("a", {.store = &store});
  for (int count = 1; count <= 3; ++count) {
    EXPECT_EQ(system.ask(system.find<A>("a"), Count{}).value(), Counts{count});
    troupe::testing::MemoryStore after_a_kill = store;
    EXPECT_EQ(count_in_new_life<A>(after_a_kill), Counts{count + 1});
  }
}

TEST(StateFields, AreStoredIfAConstantHandlerChangesAMutableOne) {
  expect_a_save_before_the_reply<MutableField>();
  expect_a_save_before_the_reply<MutableInside>();
  expect_a_save_before_the_reply<BehindACodec>();
}

struct Tally : Actor {
  using Protocol = actors::Protocol<>;
  static constexpr std::array former_fields{base::FormerField{.name = "n_", .now = "count"},
                                            base::FormerField{.name = "gone"}};
  int count = 0;
  TROUPE_STATE(count)
};

TEST(StateFields, GiveToolsTheNameUnderWhichAFieldIsStored) {
  const StateFields& fields = *detail::StateOf::fields<Tally>();
  EXPECT_TRUE(fields.reads("n") && fields.reads("count"));
  EXPECT_FALSE(fields.reads("gone"));
  EXPECT_EQ(detail::name_in_new_state("count", fields.list_former_fields_of_class), "n");
}

struct Shadow : Device {
  using Protocol = actors::Protocol<Count>;
  Counts on(const Count&) { return {++seen}; }
  int seen = 0;
  TROUPE_STATE(seen)
};

TEST(StateFields, DoNotStartIfOneHidesThatOfABase) {
  troupe::testing::MemoryStore store;
  troupe::testing::TestSystem system;
  system.allow_exception("has two fields with the name");
  system.host<Shadow>("a", {.store = &store});
  const std::string reason = system.ask(system.find<Shadow>("a"), Count{}).error().reason;
  EXPECT_NE(reason.find("Shadow has two fields with the name 'seen_'"), std::string::npos)
      << reason;
}

}  // namespace
}  // namespace troupe::actors
