#pragma once

#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/backoff.hpp"
#include "base/clock.hpp"
#include "base/mutex.hpp"
#include "base/random.hpp"
#include "base/state_store.hpp"
#include "store/commit_requests.hpp"
#include "store/large_saves.hpp"
#include "store/state_table.hpp"

namespace troupe::store {

/// The StateStore over any StateTable. Requests gather while the table works, and then go to it
/// together: so the slower the disk, the larger the batch, up to 16 MiB. After a failure the
/// batches are smaller, because their size may be the reason. Small saves pass large ones of other
/// names; see LargeSaves.
///
/// It has no thread. CommitThread, or a simulation, calls commit() and answer() in turn.
class GroupCommit final : public StateStore {
 public:
  /// `wake` is called on the thread of a caller when there is something to do again. Lists and
  /// read_entries() go to `reader`, if there is one. A list waits for no large save.
  GroupCommit(std::unique_ptr<StateTable> table, const base::Clock& clock, base::Random random,
              std::function<void()> wake, GroupCommit* reader = nullptr);
  ~GroupCommit() override;

  void open(std::string name, std::uint64_t epoch, Callback<State> done) override;
  void save(std::string name, std::uint64_t epoch, State state, Callback<void> done) override;
  void read(std::string name, Callback<State> done) override;
  void erase(std::string name, Callback<void> done) override;
  void list(std::string prefix, Callback<std::vector<StateStore::Row>> done) override;
  void list_page(PageQuery query, Callback<Page> done) override;
  void read_entries(EntryQuery query, Callback<EntryPage> done) override;
  void set_fields(std::string name, base::Bytes fields, Callback<void> done) override;
  void list_due(DueQuery query, Callback<std::vector<Due>> done) override;
  [[nodiscard]] bool keeps_packed() const override { return keeps_packed_; }
  [[nodiscard]] bool defers_entries() const override { return defers_entries_; }
  [[nodiscard]] StateStore::Health health() const override;

  /// Carries out what has gathered; waits for the table. Returns after which time to try again, or
  /// 0 if nothing failed.
  base::Duration commit();
  /// When commit() has to be called although no request has come. time_never: it has not.
  [[nodiscard]] base::TimePoint next_turn() const { return large_.next_turn(); }
  /// How many requests the last commit() has found.
  [[nodiscard]] std::size_t last_batch() const { return last_batch_; }
  /// The next commit() postpones nothing.
  void hurry() { hurries_ = true; }
  /// Calls back for what commit() has done.
  void answer();
  /// See StateTable::tidy().
  bool tidy() { return table_->tidy(); }

 private:
  using Requests = CommitRequests;
  using Answer = Requests::Answer;

  /// How many requests go to the table at once.
  struct BatchSize {
    static constexpr std::size_t max = 8'192;
    void adapt(std::size_t tried, bool has_failed);

    std::size_t count = max;
    std::size_t successes = 0;  ///< since `count` has changed
  };

  template <class T, class Call>
  void ask(std::string name, Callback<T> done, Call call);
  template <class T, class Call>
  void ask_reader(std::string name, Callback<T> done, Call call);
  template <class Add>
  void add(Add add_to);
  base::Result<void> choose(Requests& requests);
  base::Result<void> carry_out(Requests& requests);
  base::Result<void> save_all(Requests& requests);
  base::Result<void> open_some(Requests& requests);
  void note_commit(base::TimePoint began);
  void note_damage(const std::string& name, const std::string& damage);

  const std::unique_ptr<StateTable> table_;
  const bool keeps_packed_ = table_->keeps_packed();
  const bool defers_entries_ = table_->defers_entries();
  const base::Clock& clock_;
  const std::function<void()> wake_;
  GroupCommit* const reader_;
  base::Random random_;
  BatchSize saves_size_;
  BatchSize opens_size_;
  LargeSaves large_{*table_, clock_};
  std::size_t last_batch_ = 0;
  bool hurries_ = false;
  std::uint32_t failures_ = 0;
  std::vector<Answer> answers_;

  mutable base::Mutex mutex_;
  Requests next_ TROUPE_GUARDED_BY(mutex_);
  bool is_woken_ TROUPE_GUARDED_BY(mutex_) = false;
  std::size_t under_way_ TROUPE_GUARDED_BY(mutex_) = 0;
  base::TimePoint under_way_since_ TROUPE_GUARDED_BY(mutex_) = base::time_never;
  std::map<std::string, std::string> damages_ TROUPE_GUARDED_BY(mutex_);  ///< by name
  base::Histogram commits_ TROUPE_GUARDED_BY(mutex_);
  base::Duration last_commit_ TROUPE_GUARDED_BY(mutex_){};
  std::uint32_t slow_commits_ TROUPE_GUARDED_BY(mutex_) = 0;  ///< in a row
  base::TimePoint slow_until_ TROUPE_GUARDED_BY(mutex_);
  std::string problem_ TROUPE_GUARDED_BY(mutex_);
  base::TimePoint failing_since_ TROUPE_GUARDED_BY(mutex_) = base::time_never;
};

}  // namespace troupe::store
