#pragma once

#include <memory>

#include "base/clock.hpp"
#include "base/random.hpp"
#include "store/group_commit.hpp"
#include "store/testing/simulated_table.hpp"

namespace troupe::store::testing {

/// The store of one simulated process, on the simulation's clock. It commits a random time after
/// the first request, and calls back a random time after the commit. Destroying it between the two
/// is a crash: the requests are stored, and nobody is called back. Not thread-safe.
class SimulatedStore {
 public:
  /// The database and the clock must outlive it.
  SimulatedStore(SimulatedDatabase& database, const base::Clock& clock, base::Random random);

  [[nodiscard]] StateStore& store() { return commits_; }
  /// The time of the next event, or time_never.
  [[nodiscard]] base::TimePoint next_event() const { return next_; }
  /// So far. Right after this number has grown, the commit is not answered yet.
  [[nodiscard]] std::uint64_t commits() const { return commit_count_; }
  /// Does what is due, and calls back. Move the clock to `now` first.
  void run_until(base::TimePoint now);

 private:
  /// Runs ahead during a commit, by the time that the database has worked on it.
  struct CommitClock final : base::Clock {
    CommitClock(const base::Clock& its_clock, SimulatedDatabase& its_database)
        : clock(its_clock), database(its_database) {}
    [[nodiscard]] base::TimePoint now() const override { return clock.now() + database.worked_; }

    const base::Clock& clock;
    SimulatedDatabase& database;
  };

  void wake();
  [[nodiscard]] base::Duration some_time() {
    return std::chrono::microseconds{100 + random_.below(5'000)};
  }

  const base::Clock& clock_;
  CommitClock commit_clock_;
  base::Random random_;
  base::TimePoint next_ = base::time_never;
  bool has_committed_ = false;  ///< the next event calls back
  bool has_work_ = false;
  std::uint64_t commit_count_ = 0;
  base::Duration pause_{};
  std::unique_ptr<GroupCommit> reader_;  ///< only for a distant database
  GroupCommit commits_;
};

}  // namespace troupe::store::testing
