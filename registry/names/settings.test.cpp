#include "registry/names/settings.hpp"

#include <gtest/gtest.h>

#include "registry/tree.hpp"

namespace troupe::registry {
namespace {

TEST(SettingChanges, ApplyAgainToARecordThatAnotherNodeHasChanged) {
  const base::Bytes one = base::to_wire(1);
  SettingChanges changes;
  changes.add(7, {{"a", one}, {"b", {}}}, 1);
  StoreRequest request{.number = 1, .puts = {{changes.write(nullptr).value_or(Record{})}}};
  Record other = request.puts[0].record;
  other.args = base::to_wire(Settings{{"b", one}, {"c", one}});
  const base::NodeId self;
  Effects effects;
  Outbox out{self, effects};
  changes.forget_written(request, {.written = {false}}, &other, out);
  ASSERT_FALSE(changes.is_empty());

  const Record merged = changes.write(&other).value_or(Record{});
  EXPECT_EQ(settings_in(&merged), (Settings{{"a", one}, {"c", one}}));
  changes.add(8, {{"d", one}}, 3);
  request.number = 2;
  changes.forget_written(request, {.written = {true}}, &merged, out);
  ASSERT_EQ(effects.events.size(), 1U);
  EXPECT_EQ(std::get<ClaimDone>(effects.events[0]).token, 7U);
  EXPECT_TRUE(changes.write(&merged).has_value());  // the later change is left
}

TEST(SettingChanges, WriteWhatAnEarlierReleaseTakesForAnEmptyTree) {
  SettingChanges changes;
  changes.add(1, {{"pause/a", base::to_wire(1)}}, 1);
  const Record record = changes.write(nullptr).value_or(Record{});
  EXPECT_TRUE(is_tree(record.name));
  EXPECT_TRUE(base::from_wire<Tree>(record.args).value_or(Tree{}).names.empty());
}

TEST(Settings, ChangeInTheirBytesAsAMapDoes) {
  Settings model;
  Record record{.args = base::to_wire(model)};
  for (unsigned step = 0; step < 500; ++step) {
    Settings change;
    for (unsigned i = step * 3; i < step * 3 + step % 4; ++i) {
      const std::string key = std::string(i % 3, "aä"[i % 2]) + std::to_string(i * 7 % 11);
      change[key] = i % 5 < 2 ? base::Bytes{} : base::to_wire(i % 4);
    }
    Settings effect;
    for (const auto& [key, value] : change) {
      if (std::exchange(model[key], value) != value) {
        effect[key] = value;
      }
    }
    std::erase_if(model, [](const auto& each) { return each.second.empty(); });
    const base::Bytes before = std::exchange(record.args, changed_settings(record.args, change));
    ASSERT_EQ(record.args, base::to_wire(model)) << step;
    ASSERT_EQ(settings_change(before, record.args), effect) << step;
    ASSERT_EQ(count_settings(&record), model.size());
    ASSERT_EQ(settings_in(&record, "aa"),
              Settings(model.lower_bound("aa"), model.lower_bound("ab")));
  }
}

}  // namespace
}  // namespace troupe::registry
