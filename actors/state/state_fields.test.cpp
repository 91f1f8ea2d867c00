#include "actors/state/state_fields.hpp"

#include <gtest/gtest.h>

#include <memory>

#include "actors/testing/memory_store.hpp"
#include "actors/testing/test_system.hpp"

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

struct Undecided : Device, Audited {};
struct Handle : Actor {
  using Protocol = actors::Protocol<>;
  std::unique_ptr<int> pointer;
  TROUPE_STATE(pointer)
};
struct Slip : Device {
  using Protocol = actors::Protocol<>;
  int first = 0;
  int second = 0;
  TROUPE_STATE(first, first)
};

template <class A>
void expect_warning(const char* text) {
  ::testing::internal::CaptureStderr();
  (void)detail::StateOf::fields<A>();
  const std::string log = ::testing::internal::GetCapturedStderr();
  EXPECT_NE(log.find(text), std::string::npos) << log;
}

TEST(StateFields, WarnOfWhatIsNotStored) {
  expect_warning<Undecided>("Undecided stores nothing");
  expect_warning<Metered<Handle>>("its type cannot travel");
  expect_warning<Slip>("Slip lists one name twice");
}

}  // namespace
}  // namespace troupe::actors
