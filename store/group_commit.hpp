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
#include "base/number_map.hpp"
#include "base/random.hpp"
#include "base/state_store.hpp"
#include "store/state_table.hpp"

namespace troupe::store {

/// The StateStore over any StateTable. Requests gather while the table works, and then go to it
/// together: so the slower the disk, the larger the batch, up to 16 MiB. After a failure the
/// batches are smaller, because their size may be the reason. While small saves come, large ones get
/// a fifth of the table's time.
///
/// It has no thread. CommitThread, or a simulation, calls commit() and answer() in turn.
class GroupCommit final : public StateStore {
 public:
  /// `wake` is called on the thread of a caller when there is something to do again. Lists and
  /// read_entries() go to `reader`, if there is one, after the saves before them.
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
  [[nodiscard]] base::TimePoint next_turn() const { return has_postponed_ ? large_at_ : base::time_never; }
  /// How many requests the last commit() has found.
  [[nodiscard]] std::size_t last_batch() const { return last_batch_; }
  /// The next commit() postpones nothing.
  void hurry() { hurries_ = true; }
  /// Calls back for what commit() has done.
  void answer();
  /// See StateTable::tidy().
  bool tidy() { return table_->tidy(); }

 private:
  using Answer = std::function<void()>;
  /// Carries out a request that is not repeated. Without a table it has to fail.
  using Query = std::function<Answer(StateTable*)>;

  /// Of a save, and of those that have joined it.
  struct SaveCallbacks {
    void operator()(const base::Result<void>& result) const;

    Callback<void> first;
    std::vector<Callback<void>> later{};
  };
  /// Each part of `callbacks` belongs to the request with the same index.
  struct Requests {
    void add(StateTable::Save&& save, SaveCallbacks&& done);
    /// The index of the save with this name and epoch. If there is none, it will be `fresh`.
    std::size_t index_of(const StateTable::Save& save, std::size_t fresh);
    /// Later requests join these.
    void append(Requests later);
    [[nodiscard]] std::size_t size() const { return saves.size() + opens.size() + queries.size(); }

    std::vector<StateTable::Save> saves;
    std::vector<SaveCallbacks> save_callbacks;
    base::NumberMap<std::size_t> save_index;  ///< by a hash of the name
    std::vector<StateTable::Open> opens;
    std::vector<Callback<State>> open_callbacks;
    std::vector<Query> queries;
    bool reads_states = false;  ///< a query has to see all saves
    base::TimePoint since = base::time_never;  ///< of the oldest
  };
  /// How many requests go to the table at once.
  struct BatchSize {
    static constexpr std::size_t max = 8'192;
    void adapt(std::size_t tried, bool has_failed);

    std::size_t count = max;
    std::size_t successes = 0;  ///< since `count` has changed
  };

  template <class T, class Call>
  void ask(Callback<T> done, Call call, bool reads_states = true);
  template <class T, class Call>
  void ask_reader(Callback<T> done, Call call);
  template <class Add>
  void add(Add add_to);
  [[nodiscard]] Requests postpone_large(Requests& requests);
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
  base::TimePoint small_until_{};  ///< small saves are expected
  base::TimePoint large_at_{};     ///< the next turn of large ones
  std::size_t last_batch_ = 0;
  bool has_postponed_ = false;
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
