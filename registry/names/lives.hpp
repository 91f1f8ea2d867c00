#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/clock.hpp"
#include "base/ids.hpp"
#include "registry/member.hpp"
#include "registry/options.hpp"
#include "registry/store.hpp"

namespace troupe::registry {

/// Which lives go on, by the store, and which this node wants to end.
///
/// Two members may both believe that they are the warden: the store lets only one write. Time is
/// that of the last answer, so a node that did not look for a while blames nobody for it. Not
/// thread-safe. A part of Names.
class Lives {
 public:
  using Now = base::TimePoint;

  Lives(base::NodeId self, NamesOptions options)
      : self_(std::move(self)), options_(options), lease_(options.lease) {}

  /// `silent` are the suspects whose time to answer is over. Returns true if those are others now,
  /// or the members.
  bool on_view(const std::vector<Member>& members, std::set<base::NodeId> silent);
  /// Returns true if a life has ended since the last answer.
  bool on_answer(const std::vector<Life>& lives, Now now);
  /// Before the first answer: looks at the store have seen these lives without a renewal since then.
  void note_unrenewed(std::vector<std::pair<base::NodeId, Now>> lives) {
    unrenewed_ = std::move(lives);
  }

  /// The lease of the cluster: the longest that a life wants.
  [[nodiscard]] base::Duration lease() const { return lease_; }
  /// Whether a life has stopped renewing, and goes on only because its lease is a long one.
  [[nodiscard]] bool awaits_long_lease() const;
  /// Only for lives that were in the store once, such as the holder of a name.
  [[nodiscard]] bool has_ended(const base::NodeId& id) const;
  /// Whether this node knows if the life goes on. Not at first, for one that the store remembers
  /// from before this node started.
  [[nodiscard]] bool is_certain(const base::NodeId& id) const;
  /// The warden ends lives, and finds new holders for names that lost theirs. It is the oldest
  /// member on the side of the network that sees most lives.
  [[nodiscard]] bool is_warden() const { return is_warden_; }
  /// All that are live.
  [[nodiscard]] const std::map<base::NodeId, Member>& members() const { return members_; }
  /// The members that may get names.
  [[nodiscard]] const std::vector<Member>& placeable() const { return placeable_; }
  /// All members in the store, as if none were cordoned or a suspect. Neither moves any name.
  [[nodiscard]] const std::vector<Member>& staying() const { return staying_; }
  /// Returns true once after is_warden() or placeable() has changed.
  [[nodiscard]] bool take_changed() { return std::exchange(changed_, false); }
  /// Returns true once after staying() has changed, or a member's cordon.
  [[nodiscard]] bool take_regrouped() { return std::exchange(regrouped_, false); }
  /// A witness has seen the end of this life's process.
  void note_witnessed(const base::NodeId& id);
  /// Whether such a life goes on in the store.
  [[nodiscard]] bool has_witnessed() const;
  /// Whether a member has joined that is not in the store yet.
  [[nodiscard]] bool is_one_missing() const { return is_one_missing_; }
  /// The lives to end: as the warden all that may be over, else only earlier ones of this node and
  /// those that a witness has reported.
  [[nodiscard]] std::vector<Ending> endings() const;
  /// The lives that this node does not hear. Empty unless it has heard most for a while: it may be
  /// cut off itself.
  [[nodiscard]] std::vector<base::NodeId> silent() const;
  /// Whether a process may have died just now, so that the store should be asked soon.
  [[nodiscard]] bool may_be_dead() const;
  /// The members whose life has ended. With `is_fresh` also silent ones that never had one in the
  /// store.
  [[nodiscard]] std::vector<base::NodeId> dead_members(bool is_fresh) const;

 private:
  struct Watched {
    std::uint64_t renewals = 0;
    Now renewed_at;        ///< or when this node began to look
    bool renewed = false;  ///< while this node looked
    bool ended = false;
    /// Not 0: a witness has reported its death. Each renewal that is seen afterwards counts down: one
    /// may be old, one may have been on its way, and a third shows that the report was wrong.
    std::uint8_t witnessed = 0;
    base::Duration lease = lease_default;  ///< of its last renewal
    std::optional<Now> silent_since;
    /// When this node looked first after the node stopped answering. If it is dead, it stays so.
    std::optional<std::uint64_t> last_renewals;
  };

  [[nodiscard]] bool answers(const base::NodeId& id) const;
  [[nodiscard]] bool is_silent(const base::NodeId& id) const;
  void regroup();
  void count_sides();

  base::NodeId self_;
  NamesOptions options_;
  base::Duration lease_;
  std::map<base::NodeId, Member> members_;
  std::set<base::NodeId> silent_;
  std::map<base::NodeId, Watched> lives_;
  std::vector<std::pair<base::NodeId, Now>> unrenewed_;
  std::vector<Member> placeable_;
  std::vector<Member> staying_;
  Now answered_at_;
  bool is_warden_ = false;
  std::optional<Now> hears_most_since_;
  bool is_one_missing_ = false;
  bool changed_ = false;
  bool regrouped_ = false;
  std::set<base::NodeId> cordoned_;
};

}  // namespace troupe::registry
