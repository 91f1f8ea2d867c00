#pragma once

#include <bitset>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/expiry_store.hpp"
#include "node/loop/cluster_tasks.hpp"

namespace troupe::node {

/// Ends the sleeping batches of the base::ExpiryList whose time is over. It deletes a page of them
/// with one commit, and wakes those that have more to do. See
/// docs/decisions/batches-expire-in-their-sleep.md.
///
/// Owned by the cluster thread. One pass runs at a time. A pass ends when the store fails, and the
/// next one finds what is left.
class Expirer {
 public:
  class Host {
   public:
    virtual ~Host() = default;
    /// Null while the node cannot use it.
    [[nodiscard]] virtual base::ExpiryStore* expiry_store() const = 0;
    /// The slots of batches that this node holds or could claim.
    [[nodiscard]] virtual std::bitset<256> batch_slots() const = 0;
    /// 0 unless this node holds the batch's slot, and the batch has no activation.
    [[nodiscard]] virtual std::uint64_t epoch_of_sleeper(const std::string& name) const = 0;
    virtual bool wake(const std::string& name) = 0;
    /// Whether many actors still wait for their start.
    [[nodiscard]] virtual bool is_backed_up() const = 0;
    virtual void on_marks_removed() = 0;
    virtual void call_after(base::Duration delay, std::function<void()> function) = 0;
  };
  /// Judges the fields of a batch at this time. Without it, all are woken.
  using MayDelete = std::function<bool(base::ByteView, base::WallTime)>;
  struct Figures {
    std::uint64_t deleted = 0;
    std::uint64_t woken = 0;
    base::Duration lag{};  ///< since the expiry at which a pass stands, or has failed
  };

  /// Saves wait for a page, for some milliseconds.
  static constexpr std::size_t page_size_max = 500;
  /// A batch that expires so soon after its end does not wait for the next sweep().
  static constexpr base::Duration short_retention = std::chrono::minutes{1};

  Expirer(Host& host, const base::Clock& clock, ClusterTasks& tasks, MayDelete may_delete)
      : host_(host), clock_(clock), tasks_(tasks), may_delete_(std::move(may_delete)) {}

  /// Begins a pass over all that have expired, after the present pass.
  void sweep() { sweep_from({}); }
  /// A batch that expires at this time has fallen asleep.
  void expect(base::WallTime time);
  [[nodiscard]] Figures figures() const;

 private:
  using Page = std::vector<base::ExpiredState>;

  void sweep_from(base::WallTime time);
  Task<> run_passes();
  Task<base::Result<void>> pass(base::WallTime from);
  Task<base::Result<void>> expire(const Page& page);
  void wake(const std::string& name) { figures_.woken += host_.wake(name) ? 1 : 0; }

  Host& host_;
  const base::Clock& clock_;
  ClusterTasks& tasks_;
  const MayDelete may_delete_;
  std::size_t page_size_ = page_size_max;
  std::optional<base::WallTime> next_pass_from_;
  std::optional<base::WallTime> stands_at_;
  std::set<base::WallTime> expected_;  ///< whole seconds, each with a timer
  Figures figures_;
  bool is_passing_ = false;
  bool is_failing_ = false;
};

}  // namespace troupe::node
