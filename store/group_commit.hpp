#pragma once

#include <atomic>
#include <bitset>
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
#include "store/commit_pace.hpp"
#include "store/commit_pipeline.hpp"
#include "store/commit_requests.hpp"
#include "store/gathered_calls.hpp"
#include "store/large_saves.hpp"
#include "store/refused_holders.hpp"
#include "store/state_table.hpp"

namespace troupe::store {

/// The StateStore over any StateTable. Requests gather while the table works, and then go to it
/// together: so the slower the disk, the larger the batch, up to 16 MiB and the size that
/// CommitPace allows. Small saves pass large ones of other
/// names; see LargeSaves. Small batches for a distant database overlap; see CommitPipeline.
/// An open that the table carries out in turns lets saves and other opens pass between them.
/// Later saves join one that has failed, and end with one that was refused; see RefusedHolders.
///
/// It has no thread. CommitThread, or a simulation, calls commit() and answer() in turn.
class GroupCommit final : public StateStore, public base::ExpiryStore {
 public:
  /// So long saves that can wait gather, unless another request comes. A commit takes as much
  /// processor time as a short job.
  static constexpr base::Duration gathering_time = std::chrono::milliseconds{10};

  /// `wake` is called on the thread of a caller when there is something to do again. Lists and
  /// read_entries() go to `reader`, if there is one. A list waits for no large save, and
  /// read_entries() only for the earlier calls of its name; for an outbox's body, not even those.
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
  void keep_due_at_once(std::vector<std::string> names,
                        Callback<std::vector<std::string>> done) override;
  void list_expired(DueQuery query, Callback<std::vector<base::ExpiredState>> done) override;
  void remove_unchanged(std::vector<base::StateRemoval> removals,
                        Callback<std::size_t> done) override;
  void sum_marks(const Callback<base::MarkSums>& done) override;
  void list_marks(const base::MarkQuery& query, const Callback<base::MarkPage>& done) override;
  [[nodiscard]] bool reads_marks() const override { return true; }
  [[nodiscard]] bool keeps_packed() const override { return true; }
  [[nodiscard]] bool defers_entries() const override { return true; }
  [[nodiscard]] bool skips_same_fields() const override { return skips_same_fields_; }
  [[nodiscard]] StateStore::Health health() const override;
  [[nodiscard]] Pace pace_of_commits() const override {
    return {commit_time_.load(std::memory_order_relaxed), backlog_.load(std::memory_order_relaxed)};
  }

  /// Carries out what has gathered; waits for the table. Returns after which time to try again, or
  /// 0 if nothing failed.
  base::Duration commit();
  /// When commit() has to be called although no request has come. time_never: it has not.
  [[nodiscard]] base::TimePoint next_turn() const;
  /// Before this time commit() need not be called for the requests that have come. `wake` follows
  /// if it gets earlier.
  [[nodiscard]] base::TimePoint gathers_until() const;
  /// How many requests the last commit() has found.
  [[nodiscard]] std::size_t last_batch() const { return last_batch_; }
  /// The next commit() postpones nothing.
  void hurry() { hurries_ = true; }
  /// Calls back for what commit() has done.
  void answer();
  /// See StateTable::tidy().
  bool tidy();

 private:
  using Requests = CommitRequests;
  using Answer = Requests::Answer;
  /// A set of names that may hold too many. An exact one would cost each save an allocation.
  using Names = std::bitset<4'096>;
  /// What is wrong with the states that could not be loaded.
  struct Damages {
    /// An empty text says that the state is whole.
    void note(const std::string& name, const std::string& damage);
    /// Passes a page on, and notes its damage: no open() would report it.
    template <class T>
    base::Result<T> noted(base::Result<T> page, const std::string& name = {}) {
      if (!page && page.error().code == base::Errc::malformed) {
        note(name, page.error().context);
      }
      return page;
    }

    base::Mutex mutex;
    std::map<std::string, std::string> by_name TROUPE_GUARDED_BY(mutex);
  };

  template <class T, class Call>
  void ask(std::string name, Callback<T> done, Call call);
  template <class T, class Call>
  void ask_reader(Callback<T> done, Call call);
  /// `bit` is that of the request's name.
  template <class Add>
  void add(std::size_t bit, Add add_to, bool can_wait = false);
  /// The query is about no single name.
  void add_query(std::function<Answer(StateTable*)> run);
  /// Returns whether `wake` has to be called.
  [[nodiscard]] bool end_gathering() TROUPE_REQUIRES(mutex_);
  [[nodiscard]] std::size_t bit_of(const std::string& name) const;
  [[nodiscard]] Requests::Query query_for(EntryRead read);
  [[nodiscard]] std::vector<EntryRead> take_free_reads(Requests& requests) TROUPE_REQUIRES(mutex_);
  void gather(EntryRead read);
  template <class Calls>
  void serve_in_turns(Calls& calls);
  void count_marks(StateTable::MarkCount so_far, const Callback<base::MarkSums>& done);
  bool tidy_table();
  base::Result<void> overlap(Requests& requests);
  base::Result<void> receive(Requests& requests);
  base::Result<void> take_turn(Requests& requests);
  base::Result<void> choose(Requests& requests);
  base::Result<void> carry_out(Requests& requests);
  base::Result<void> save_all(Requests& requests);
  [[nodiscard]] std::span<StateTable::Open> next_opens(Requests& requests) const;
  base::Result<void> open_some(Requests& requests);
  void refuse_later_saves(Requests& requests);
  void answer_saves(std::vector<StateTable::Save> saves);
  void confirm_saves(Requests& requests, std::size_t count);
  void confirm_opens(Requests& requests, std::size_t count, base::TimePoint began);
  void note_commit(base::TimePoint began);
  void note_pace(const Requests& left);
  void update_backlog() TROUPE_REQUIRES(mutex_);

  const std::unique_ptr<StateTable> table_;
  const bool skips_same_fields_ = table_->skips_same_fields();
  /// Shared with the callbacks of pages, which the reader may call after this object's end.
  const std::shared_ptr<Damages> damages_ = std::make_shared<Damages>();
  const base::Clock& clock_;
  const std::function<void()> wake_;
  GroupCommit* const reader_;
  base::Random random_;
  CommitPace saves_pace_;
  CommitPace opens_pace_;
  std::atomic<base::Duration> commit_time_{};
  std::atomic<base::Duration> backlog_{};
  LargeSaves large_{*table_, clock_};
  CommitPipeline pipeline_{*table_, clock_};
  RefusedHolders refused_;
  GatheredCalls<DueLookups> due_lookups_;
  GatheredCalls<EntryReads> gathered_reads_;  ///< of a reader
  std::size_t last_batch_ = 0;
  std::size_t reserved_ = 0;  ///< requests, for which the next batch has room
  std::uint32_t skipped_tidies_ = 0;
  bool hurries_ = false;
  std::uint32_t failures_ = 0;
  std::vector<Answer> answers_;

  mutable base::Mutex mutex_;
  Requests next_ TROUPE_GUARDED_BY(mutex_);
  Names next_names_ TROUPE_GUARDED_BY(mutex_);
  Names names_under_way_ TROUPE_GUARDED_BY(mutex_);
  /// They follow requests that are under way, but none of `next_`.
  std::vector<EntryRead> early_reads_ TROUPE_GUARDED_BY(mutex_);
  /// The last commit has left no request for a later one.
  bool is_settled_ TROUPE_GUARDED_BY(mutex_) = true;
  std::size_t queries_left_ TROUPE_GUARDED_BY(mutex_) = 0;  ///< by it, at the front of `next_`
  bool is_woken_ TROUPE_GUARDED_BY(mutex_) = false;
  base::TimePoint gathers_until_ TROUPE_GUARDED_BY(mutex_){};
  std::size_t under_way_ TROUPE_GUARDED_BY(mutex_) = 0;
  base::TimePoint under_way_since_ TROUPE_GUARDED_BY(mutex_) = base::time_never;
  base::Duration time_a_save_ TROUPE_GUARDED_BY(mutex_){};
  base::Duration time_an_open_ TROUPE_GUARDED_BY(mutex_){};
  std::size_t saves_under_way_ TROUPE_GUARDED_BY(mutex_) = 0;
  std::size_t opens_under_way_ TROUPE_GUARDED_BY(mutex_) = 0;
  base::Histogram commits_ TROUPE_GUARDED_BY(mutex_);
  base::Duration last_commit_ TROUPE_GUARDED_BY(mutex_){};
  std::uint32_t slow_commits_ TROUPE_GUARDED_BY(mutex_) = 0;  ///< in a row
  base::TimePoint slow_until_ TROUPE_GUARDED_BY(mutex_);
  std::string problem_ TROUPE_GUARDED_BY(mutex_);
  std::string old_snapshot_ TROUPE_GUARDED_BY(mutex_);
  base::TimePoint failing_since_ TROUPE_GUARDED_BY(mutex_) = base::time_never;
};

}  // namespace troupe::store
