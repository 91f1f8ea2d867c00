#include <algorithm>
#include <string>
#include <vector>

#include "bench/figure.hpp"
#include "bench/nodes/later_work.hpp"
#include "bench/nodes/measuring.hpp"
#include "bench/nodes/works.hpp"
#include "store/postgres/postgres_table.hpp"

// What PostgreSQL takes for a save while a new table grows, and for a state with a million entries.

namespace troupe::bench {

namespace {
namespace saves {

using store::StateTable;

void require_stored(const base::Result<void>& done) {
  require(done.ok(), done ? "" : done.error().context.c_str());
}

double save_seconds(StateTable& table, int row, store::State state) {
  std::vector<StateTable::Save> batch{{std::to_string(row), 1, std::move(state)}};
  const Stopwatch watch;
  require_stored(table.save(batch));
  require(!batch[0].is_refused, "a save was refused");
  return watch.seconds();
}

void grow(StateTable& table, int rows) {
  std::vector<StateTable::Open> opens;
  std::vector<StateTable::Save> saves;
  for (int row = 0; row < rows; ++row) {
    opens.push_back({std::to_string(row), 1, {}});
    saves.push_back({std::to_string(row), 1, {1, base::Bytes(80), {{"key", base::Bytes(20)}}}});
  }
  require_stored(table.open(opens));
  require_stored(table.save(saves));
}

/// The two tables take turns, so that both meet the same load of the machine.
void compare_saves(StateTable& small, StateTable& large) {
  const store::State change{1, base::Bytes(80), {{"key", base::Bytes(20)}, {"deleted", {}}}};
  grow(small, 100);
  grow(large, 100);
  for (int row = 0; row < 100; ++row) {
    save_seconds(large, row, change);  // the server makes its plans now
  }
  grow(large, 30'000);
  std::vector<double> few;
  std::vector<double> many;
  for (int i = 0; i < 1'000; ++i) {
    few.push_back(save_seconds(small, i % 100, change));
    many.push_back(save_seconds(large, i * 30, change));
  }
  print_figure("save-at-100-rows", median(few) * 1e3, "ms");
  print_figure("save-at-30000-rows", median(many) * 1e3, "ms");
  print_figure("ratio", median(many) / median(few), "x");
  require(median(many) <= 1.5 * median(few), "a save costs more than 1.5 times as much");
}

void measure_large_state(StateTable& table) {
  const auto save_part = [&](int part, const base::Bytes& value) {
    store::State state{1, base::Bytes(80)};
    for (int key = part; key < 1'000'000; key += 10) {
      state.entries.emplace("map/" + std::to_string(key), value);
    }
    return save_seconds(table, 0, std::move(state));
  };
  double longest = 0;
  for (int part = 0; part < 10; ++part) {
    longest = std::max(longest, save_part(part, base::Bytes(20)));
  }
  print_figure("save-100000-entries", longest, "s");
  std::vector<StateTable::Open> batch{{"0", 1, {}}};
  const Stopwatch watch;
  require_stored(table.open(batch));
  require(batch[0].state.entries.size() == 1'000'001, "entries are missing");
  print_figure("open-1000000-entries", watch.seconds(), "s");
  print_figure("delete-100000-entries", save_part(0, {}), "s");
  print_figure("remove-state", save_seconds(table, 0, {.version = 2, .is_gone = true}), "s");
}

}  // namespace saves
}  // namespace

void measure_saves(const Arguments& arguments) {
  using namespace saves;
  const auto small = store::make_postgres_table({arguments.store, "bench_small"});
  const auto large = store::make_postgres_table({arguments.store, "bench_large"});
  const LaterWork later{arguments};
  compare_saves(*small, *large);
  measure_large_state(*large);
  later.count();
}

}  // namespace troupe::bench
