#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>

#include "actors/durable/queue_news.hpp"
#include "actors/durable/work_table.hpp"
#include "actors/message/block_allocator.hpp"
#include "actors/observe/work_counters.hpp"
#include "base/queue_mark.hpp"

namespace troupe::actors {

/// The jobs that a batch keeps outside of its outbox. Times count from 1970.
struct StoredJobs {
  struct Open {
    base::JobState state = base::JobState::waiting;
    std::uint64_t count = 0;
    std::int64_t oldest_ms = 0;
    bool operator==(const Open&) const = default;
  };

  Open paged{};
  Open in_backoff{};
  std::int64_t added_ms = 0;  ///< of both
  bool is_unstarted = false;  ///< the batch
  std::uint64_t failed = 0;
  std::int64_t first_failed_ms = 0;
  std::int64_t last_failed_us = 0;
  bool operator==(const StoredJobs&) const = default;
};

/// The table of a sender's marks, by which the store counts and orders its jobs. See
/// docs/decisions/a-pool-is-one-queue.md.
///
/// Jobs that need an operator always have a mark. Any other job has one from its sender's last save
/// to the first save of the next holder. So a job that runs at once costs nothing here.
///
/// Belongs to the actor's turn.
class QueueMarks final : public WorkTable {
 public:
  static constexpr std::size_t table_number = 6;
  /// The priority of a waiting mark whose jobs could take no worker now. It sorts last.
  static constexpr int no_queue_position = std::numeric_limits<int>::min();

  explicit QueueMarks(const WorkContext& context) : context_(context) {}

  [[nodiscard]] static bool has_key(std::string_view key) {
    return key.starts_with(base::QueueMark::key_prefix);
  }
  [[nodiscard]] static bool has_place(const base::QueueMark& mark) {
    return mark.state == base::JobState::waiting && mark.priority != no_queue_position;
  }

  /// Replaces what the batch has told before, also in the node's WorkCounters. Until the first
  /// call, the loaded marks of jobs that need an operator stay.
  void set_stored_jobs(std::string_view receiver, const StoredJobs& jobs);

  // When the actor ends, in this order.
  /// For jobs of the outbox. One that runs has no mark, because its sender starts again at once.
  void add(const std::string& pool, const StoredJobs::Open& jobs);
  /// The best one for each pool counts.
  void add(const QueuePosition& position);
  void stop() override;
  void end() override;

  /// Whether the store has marks that the next save removes.
  [[nodiscard]] bool is_outdated() const;
  template <class Function>
  void visit_positions(const Function& function) const {
    for (const Saved& saved : saved_) {
      if (has_place(saved.mark)) {
        function(saved.mark);
      }
    }
  }

  [[nodiscard]] base::Result<void> load(std::string_view key, const base::Bytes& entry) override;
  void write(base::StateStore::State& save) override;
  /// The next object of a batch tells its jobs again.
  bool roll_back(const std::string& /*reason*/) override { return false; }
  void on_stored(std::uint64_t version) override;
  void erase() override { set_stored_jobs({}, {}); }
  [[nodiscard]] WorkNeeds needs() const override {
    return {.is_changed = is_changed_, .has_unsaved = is_changed_};
  }

 private:
  struct Saved {
    base::QueueMark mark;
    std::string key;
    WorkCounters::Ticket marked{};  ///< so that its jobs do not count twice
  };

  [[nodiscard]] base::QueueMark& wanted(const std::string& pool, base::JobState state);
  [[nodiscard]] WorkCounters::Ticket ticket_for(const StoredJobs::Open& jobs) const;
  [[nodiscard]] bool has_store() const;
  [[nodiscard]] bool is_wanted(const Saved& saved) const;
  [[nodiscard]] bool is_saved(const base::QueueMark& mark) const;
  [[nodiscard]] WorkCounters::Ticket ticket_for(const base::QueueMark& mark) const;

  const WorkContext& context_;
  std::string pool_;  ///< of stored_jobs_
  StoredJobs stored_jobs_;
  WorkCounters::Ticket paged_;
  WorkCounters::Ticket in_backoff_;
  BlockVector<base::QueueMark> wanted_;
  BlockVector<Saved> saved_;
  BlockVector<WorkCounters::Ticket> leaving_;  ///< of the marks whose removal is not stored yet
  // The first and the last version with a change that is not stored yet, or 0.
  std::uint64_t first_change_ = 0;
  std::uint64_t last_change_ = 0;
  bool is_changed_ = false;
  bool has_stopped_ = false;
};

}  // namespace troupe::actors
