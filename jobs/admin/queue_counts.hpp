#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.hpp"
#include "base/mutex.hpp"
#include "base/queue_mark.hpp"
#include "base/state_store.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::node {

/// Between nodes: only the share of the marks in a control::WorkLoad. Any node answers it.
struct SumMarks {
  using Reply = control::WorkLoadReply;
  bool here = true;
  TROUPE_MESSAGE(SumMarks, here)
};
/// To the node that is in charge of the sums: senders on another one have changed their marks.
struct MarksChanged {
  TROUPE_MESSAGE(MarksChanged)
};

/// Keeps the sums of all base::QueueMark in the store, and decides when to read them again.
///
/// Sums take about 3 % of the time at most. While they are cheap, each view gets its own. The node
/// in charge also follows changes without being asked, for its metrics.
///
/// Thread-safe. Shared with the callback of the one open sum. If a sum fails, the last one stays.
class QueueCounts : public std::enable_shared_from_this<QueueCounts> {
 public:
  struct Host {
    /// Null while the store is not open.
    std::function<std::shared_ptr<base::StateStore>()> store;
    /// See actors::WorkCounters::are_marks_partial().
    std::function<bool()> are_marks_partial;
  };
  struct Reading {
    base::MarkSums sums{};
    base::Duration age{};  ///< since the first change that the sums may lack
    std::vector<control::CountsGap> partial{};

    [[nodiscard]] control::WorkLoadReply load(base::WallTime now) const;
  };

  QueueCounts(const base::Clock& clock, Host host) : clock_(clock), host_(std::move(host)) {}

  /// Call it about once a second.
  void tick(bool is_in_charge);
  void note_change();
  /// The number of the first sum that begins after this call.
  [[nodiscard]] std::uint64_t next_sum() const;
  /// Begins that sum if the pace allows it. Returns whether a view should wait, and call again.
  [[nodiscard]] bool pursue(std::uint64_t sum);

  [[nodiscard]] Reading read() const;
  /// Whether the metrics of this node include the marks. True on at most one node.
  [[nodiscard]] bool is_in_charge() const;

 private:
  struct OpenSum {
    base::TimePoint began;
    base::TimePoint changed_at;
    bool is_partial;
  };

  void begin_sum();
  void end_sum(base::Result<base::MarkSums> sums);

  const base::Clock& clock_;
  const Host host_;
  mutable base::Mutex mutex_;
  std::optional<base::MarkSums> sums_ TROUPE_GUARDED_BY(mutex_);
  std::optional<OpenSum> open_ TROUPE_GUARDED_BY(mutex_);
  std::string failure_ TROUPE_GUARDED_BY(mutex_);  ///< of the last sum
  std::uint64_t ended_ TROUPE_GUARDED_BY(mutex_) = 0;
  bool was_partial_ TROUPE_GUARDED_BY(mutex_) = false;
  base::Duration took_ TROUPE_GUARDED_BY(mutex_){};
  base::Duration cost_ TROUPE_GUARDED_BY(mutex_){};  ///< without a stall of the store
  base::TimePoint summed_at_ TROUPE_GUARDED_BY(mutex_){};
  base::TimePoint allowed_at_ TROUPE_GUARDED_BY(mutex_) = base::TimePoint::min();
  base::TimePoint changed_at_ TROUPE_GUARDED_BY(mutex_) = base::time_never;
  base::TimePoint ticked_at_ TROUPE_GUARDED_BY(mutex_){};
  base::TimePoint in_charge_since_ TROUPE_GUARDED_BY(mutex_) = base::time_never;
};

}  // namespace troupe::node
