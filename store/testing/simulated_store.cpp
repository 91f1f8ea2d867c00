#include "store/testing/simulated_store.hpp"

#include <algorithm>
#include <utility>

namespace troupe::store::testing {

SimulatedStore::SimulatedStore(SimulatedDatabase& database, const base::Clock& clock,
                               base::Random random)
    : clock_(clock),
      commit_clock_(clock, database),
      random_(random),
      reader_(database.round_trip == base::Duration{}
                  ? nullptr
                  : std::make_unique<GroupCommit>(database.connect(), clock, random_.split(),
                                                  [this] { wake(); })),
      commits_(database.connect(), commit_clock_, random_.split(), [this] { wake(); }, reader_.get()) {}

void SimulatedStore::wake() {
  has_work_ = true;
  if (next_ == base::time_never) {
    next_ = clock_.now() + some_time();
  }
}

void SimulatedStore::run_until(base::TimePoint now) {
  while (next_ <= now) {
    const base::TimePoint due = next_;
    if (std::exchange(has_committed_, !has_committed_)) {
      commits_.answer();
      if (reader_) {
        reader_->answer();
      }
      // A large save may wait for its turn, or a batch for its answer. No request announces that.
      const bool is_idle =
          !has_work_ && pause_ == base::Duration{} && commits_.next_turn() == base::time_never;
      next_ = is_idle ? base::time_never : due + pause_ + some_time();
    } else {
      has_work_ = false;
      ++commit_count_;
      commits_.tidy();
      pause_ = commits_.commit();
      if (reader_) {
        pause_ = std::max(pause_, reader_->commit());
      }
      next_ = due + std::exchange(commit_clock_.database.worked_, {}) + some_time();
    }
  }
}

}  // namespace troupe::store::testing
