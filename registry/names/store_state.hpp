#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "registry/store.hpp"

namespace troupe::registry {

/// The rules of a store. A test switches them off, one by one, to show that each is needed.
struct StoreRules {
  bool refuses_ended = true;    ///< an ended life writes and renews nothing
  bool compares = true;         ///< a name is written only by those that know its last change
  bool guards_holders = true;   ///< a name keeps its holder until the holder's life has ended
  bool once = true;             ///< a repeated request is carried out once
};

/// The state of a store: all names and all lives. It decides who holds a name. Two of them that
/// apply the same requests in the same order are equal.
///
/// Not thread-safe. Has no clock and no I/O. It cannot look whether a process is dead: remove an
/// Ending with `if_dead` from a request, unless there is proof, before the request is applied
/// anywhere. Forgets a released name once all lives have seen its release.
class StoreState {
 public:
  explicit StoreState(StoreRules rules = {}) : rules_(rules) {}
  StoreState(const StoreState&) = delete;
  StoreState& operator=(StoreState&&) = default;

  /// Carries out a request of `life`. A repeated or late request changes nothing.
  void apply(const base::NodeId& life, const StoreRequest& request);
  /// The answer to a request that was applied. Can be asked for again.
  [[nodiscard]] StoreAnswer answer(const base::NodeId& life, const StoreRequest& request) const;
  /// The answer for a life that has to end. It names the highest incarnation of its node.
  [[nodiscard]] StoreAnswer refusal(const base::NodeId& life, const StoreRequest& request) const;
  /// Whether this life has made a request, and has not ended.
  [[nodiscard]] bool knows(const base::NodeId& life) const { return lives_.contains(life); }
  [[nodiscard]] bool knows_death_of(const std::string& process) const;

  [[nodiscard]] base::Bytes snapshot() const;
  /// Returns false, and changes nothing, if `snapshot` is malformed.
  [[nodiscard]] bool restore(base::ByteView snapshot);
  /// Call it after the store's machine was started anew, because the last requests may be lost.
  /// Ends all lives, so that none keeps a name that the store has forgotten. Later epochs are above
  /// all that were lost, and above `epoch_min`: give the microseconds since 1970. Call it for a new
  /// store, too, because it may follow one that was deleted.
  /// A life for which `may_act` is true is only cut off, and ends when its lease is over.
  void reboot(std::uint64_t epoch_min,
              const std::function<bool(const base::NodeId&)>& may_act = nullptr);
  /// Whether reboot() of the state with revision `synced` could give out an epoch that this state
  /// has given out, or is about to. No answer may leave then before the store is synced.
  [[nodiscard]] bool has_outrun(std::uint64_t synced) const;
  /// The store went back while nodes ran. Cuts all lives off, so that their actors start again from
  /// what the store has, with epochs above `epoch_min`. `boot` is the last one that the caller knew
  /// before: if several nodes report one loss, only the first report cuts lives off.
  void raise_epochs(std::uint64_t epoch_min, std::uint64_t boot);
  /// Keeps it for operators, and counts it.
  void note_loss(LostCommits span);
  /// Of each life.
  [[nodiscard]] std::map<base::NodeId, std::uint64_t> renewals() const;
  [[nodiscard]] std::uint64_t boot() const { return boot_; }
  [[nodiscard]] std::uint64_t revision() const { return revision_; }
  [[nodiscard]] const std::map<std::string, Record>& records() const { return names_; }

 private:
  /// One life.
  struct Entry {
    Life life;
    std::vector<base::NodeId> silent;  ///< lives that it does not hear
    bool is_cut_off = false;           ///< it was refused, and ends when its lease is over
    std::uint64_t seen = 0;            ///< the revision that it knows
    std::uint64_t request = 0;         ///< the last one that was carried out
    std::vector<bool> written;         ///< by that request
    TROUPE_MESSAGE(Entry, life, silent, is_cut_off, seen, request, written)
  };
  struct Snapshot {
    std::uint64_t revision = 0;
    std::uint64_t boot = 0;
    std::map<std::string, std::uint64_t> ended;
    std::vector<Entry> lives;
    std::vector<Record> names;
    std::uint64_t all_ended = 0;
    std::vector<base::ProcessDeath> deaths{};
    std::uint64_t deaths_at = 0;
    std::optional<std::uint64_t> unmarked_at{};
    std::optional<LostCommits> lost{};
    TROUPE_MESSAGE(Snapshot, revision, boot, ended, lives, names, all_ended, deaths, deaths_at,
                   unmarked_at, lost)
  };

  /// The last incarnation of a node that has ended, or 0.
  [[nodiscard]] std::uint64_t last_ended(const std::string& node) const;
  [[nodiscard]] bool is_cut_off(const base::NodeId& life) const;
  [[nodiscard]] StoreAnswer answer_look(const base::NodeId& life) const;
  void note_waiting(const base::NodeId& node, const Presence& presence);
  void end(const base::NodeId& life);
  bool put(const base::NodeId& life, std::uint64_t seen, Record record);
  [[nodiscard]] std::optional<Record> completed(const Put& put) const;
  void forget_released();
  void change_deaths(const StoreRequest& request);

  StoreRules rules_;
  std::map<base::NodeId, Entry> lives_;
  /// The last report comes last. No rule depends on them, and no snapshot keeps them.
  std::vector<Life> waiting_;
  std::map<std::string, std::uint64_t> ended_;  ///< node → its last incarnation that has ended
  std::uint64_t all_ended_ = 0;  ///< of nodes that are not in ended_, all lives up to this one
  std::map<std::string, Record> names_;
  std::map<std::uint64_t, const Record*> changes_;  ///< all names, by revision
  std::map<std::uint64_t, std::string> released_;   ///< released names, by revision
  std::vector<base::ProcessDeath> deaths_;
  std::uint64_t deaths_at_ = 0;  ///< the revision of their last change
  std::uint64_t unmarked_at_ = 0;  ///< see StoreAnswer
  std::optional<LostCommits> lost_;
  std::uint64_t revision_ = 0;
  std::uint64_t boot_ = 0;  ///< the revision at the last reboot()
};

}  // namespace troupe::registry
