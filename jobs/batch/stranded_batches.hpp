#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/actor_ref.hpp"
#include "base/bytes.hpp"
#include "base/clock.hpp"
#include "base/state_store.hpp"

namespace troupe::node {

struct BatchFields;

/// Wakes the batches that a node of 0.2.0 has stranded. Such a node sees no work in a delayed
/// batch, and stores it without a due time. It also ends and erases a stage without a word to those
/// behind it.
///
/// No index leads to them, so it reads all batches, slowly. It does so once for a store that needs
/// a MarkRepair, because 0.2.0 writes no marks either. It notes its own end, since that repair may
/// end first. Owned by the cluster thread. One request is open at a time.
class StrandedBatches {
 public:
  struct Host {
    /// Null while the store is not open.
    std::function<std::shared_ptr<base::StateStore>()> store;
    std::function<actors::AnyRef(const std::string&)> find;
    /// Runs a function on the cluster thread, unless the node ends.
    std::function<void(std::function<void()>)> post;
    /// True on one node of the cluster.
    std::function<bool()> is_in_charge;
    /// Sets the `setting` of the cluster. May fail.
    std::function<void(base::Bytes)> note;
  };
  /// Its value is the `unmarked_at` for which a pass has ended.
  static constexpr const char* setting = "stranded";
  /// Nodes start and leave in bursts, and names move meanwhile.
  static constexpr base::Duration delay = std::chrono::seconds{10};
  static constexpr std::size_t page_rows = 100;  ///< heartbeats wait while a page is decoded
  static constexpr std::size_t pages_a_tick = 10;

  StrandedBatches(const base::Clock& clock, Host host);

  /// Call it about once a second, while the node is a member. `unmarked_at`: see MarkRepair::View.
  /// `noted` is the value of `setting`.
  void tick(std::uint64_t unmarked_at, base::ByteView noted);

 private:
  /// A batch that should have work, by its own fields or by those of a follower.
  struct Suspect {
    std::string name{};
    std::string follower{};
    std::uint64_t round = 0;  ///< of the last news that the follower has
  };

  static void add_suspects(const std::string& name, const BatchFields& batch,
                           std::vector<Suspect>& found);
  void go_on();
  void read_page();
  void sift(base::StateStore& store, const base::StateStore::Page& page);
  void wake(const Suspect& suspect);
  void tell_of_expiry(const Suspect& suspect);
  void end_request(bool has_failed);
  /// Makes a callback for any thread of one for the cluster thread.
  template <class Function>
  auto posted(const Function& function) const;

  const base::Clock& clock_;
  const Host host_;
  std::uint64_t unmarked_at_ = 0;
  base::TimePoint due_ = base::time_never;
  std::string after_;
  std::deque<Suspect> suspects_;
  std::size_t pages_left_ = 0;  ///< in this tick
  std::uint32_t failed_passes_ = 0;
  bool has_pages_ = false;
  bool is_busy_ = false;
};

}  // namespace troupe::node
