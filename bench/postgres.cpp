#include <algorithm>
#include <atomic>
#include <cstdio>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include "bench/figure.hpp"
#include "store/commit_thread.hpp"
#include "store/postgres/postgres_table.hpp"
#include "store/sqlite/sqlite_table.hpp"

// What PostgreSQL takes for a save while a new table grows, and for a state with a million entries.
// With `values`, what large values cost small saves, there or in a folder.

namespace troupe::bench {

namespace {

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
  std::ranges::sort(few);
  std::ranges::sort(many);
  print_figure("save-at-100-rows", few[500] * 1e3, "ms");
  print_figure("save-at-30000-rows", many[500] * 1e3, "ms");
  print_figure("ratio", many[500] / few[500], "x");
  require(many[500] <= 1.5 * few[500], "a save costs more than 1.5 times as much");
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

/// An actor that waits for each of its saves.
class Saver {
 public:
  Saver(base::StateStore& store, std::string name) : store_(store), name_(std::move(name)) {
    std::promise<void> done;
    store_.open(name_, 1, [&](const auto& state) {
      require(state.ok() && state->version == 0, "the store is not empty, or does not answer");
      done.set_value();
    });
    done.get_future().wait();
  }

  /// Returns the seconds.
  double save(base::StateStore::Entries entries) {
    std::promise<void> done;
    const Stopwatch watch;
    store_.save(name_, 1, {++version_, base::Bytes(80), std::move(entries)},
                [&](const auto& saved) {
                  require_stored(saved);
                  done.set_value();
                });
    done.get_future().wait();
    return watch.seconds();
  }

 private:
  base::StateStore& store_;
  const std::string name_;
  std::uint64_t version_ = 0;
};

/// Saves values of 16 MiB. Each save deletes an older one, so that 128 MiB stay.
class ValueStream {
 public:
  explicit ValueStream(base::StateStore& store) : saver_(store, "large") {
    base::Random random{1};
    while (part_.size() < std::size_t{512} << 10U) {
      base::put_fixed(part_, random.next());
    }
  }

  /// Returns MiB a second.
  double run_until(const std::function<bool()>& is_enough) {
    const Stopwatch watch;
    double mebibytes = 0;
    for (; !is_enough(); ++number_, mebibytes += 16) {
      base::StateStore::Entries entries;
      for (int part = 0; part < 32; ++part) {
        entries[key_of(number_, part)] = part_;
        entries[key_of(number_ - 8, part)] = {};
      }
      saver_.save(std::move(entries));
    }
    return mebibytes / watch.seconds();
  }

 private:
  static std::string key_of(int number, int part) {
    return base::StateStore::value_prefix + std::to_string(number) + "/" + std::to_string(part);
  }

  Saver saver_;
  base::Bytes part_;
  int number_ = 100'000;
};

/// One save after the other for 3 s, each with an entry.
void measure_small_saves(Saver& saver, const std::string& work) {
  std::vector<double> seconds;
  for (const Stopwatch watch; watch.seconds() < 3;) {
    seconds.push_back(
        saver.save({{"map/" + std::to_string(seconds.size() % 100), base::Bytes(20)}}));
  }
  std::ranges::sort(seconds);
  print_figure((work + "-p50").c_str(), seconds[seconds.size() / 2] * 1e3, "ms");
  print_figure((work + "-p99").c_str(), seconds[seconds.size() * 99 / 100] * 1e3, "ms");
  print_figure((work + "-max").c_str(), seconds.back() * 1e3, "ms");
}

/// `place` is a folder if it begins with a slash or a dot.
void measure_values(const std::string& place) {
  const base::SteadyClock clock;
  auto table = place.starts_with('/') || place.starts_with('.')
                   ? store::open_sqlite_table(place)
                   : base::Result<std::unique_ptr<StateTable>>{
                         store::make_postgres_table({place, "bench_values"})};
  require(table.ok(), "the folder is no place for a store");
  store::CommitThread commits{std::move(table).value(), clock, base::Random{1}};
  Saver small{commits.store(), "small"};
  ValueStream stream{commits.store()};
  measure_small_saves(small, "small-alone");
  const Stopwatch watch;
  print_figure("values-alone", stream.run_until([&] { return watch.seconds() > 3; }), "MiB/s");
  std::atomic<bool> is_enough = false;
  double rate = 0;
  std::thread writer{[&] { rate = stream.run_until([&] { return is_enough.load(); }); }};
  measure_small_saves(small, "small-beside-values");
  is_enough = true;
  writer.join();
  print_figure("values-beside-small", rate, "MiB/s");
}

}  // namespace

}  // namespace troupe::bench

int main(int argc, char** argv) {
  if (argc == 3 && std::string_view{argv[1]} == "values") {
    troupe::bench::measure_values(argv[2]);
    return 0;
  }
  if (argc != 2) {
    (void)std::fputs(
        "usage: bench-postgres URL_OF_AN_EMPTY_DATABASE\n"
        "       bench-postgres values URL_OF_AN_EMPTY_DATABASE|./EMPTY_FOLDER\n",
        stderr);
    return 64;
  }
  const auto small = troupe::store::make_postgres_table({argv[1], "bench_small"});
  const auto large = troupe::store::make_postgres_table({argv[1], "bench_large"});
  troupe::bench::compare_saves(*small, *large);
  troupe::bench::measure_large_state(*large);
  return 0;
}
