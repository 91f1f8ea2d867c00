#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.hpp"
#include "base/errors.hpp"
#include "base/ids.hpp"
#include "registry/messages.hpp"
#include "registry/names/lives.hpp"
#include "registry/names/name_table.hpp"
#include "registry/names/quiet_time.hpp"
#include "registry/names/settings.hpp"
#include "registry/names/version_guard.hpp"
#include "registry/options.hpp"
#include "registry/outbox.hpp"
#include "registry/store.hpp"
#include "registry/tree.hpp"

namespace troupe::registry {

/// Which name lives where: this node's copy of the store, and what the node writes there.
///
/// One request at a time is under way. What has to be written is worked out for each request from
/// what the node knows then, so nothing waits that could be out of date.
/// Not thread-safe. Part of a Cluster, which calls flush() after each input.
class Names {
 public:
  using Now = base::TimePoint;

  Names(base::NodeId self, NamesOptions options)
      : self_(self), options_(options), lives_(std::move(self), options) {}

  /// The store is known now. No request is sent before this.
  void start(Now now);
  /// `silent` are the suspects whose time to answer is over.
  void on_view(const std::vector<Member>& members, std::set<base::NodeId> silent, Now now);
  void tick(Now now, Outbox& out);
  /// Ends a step: sends a request if one is due.
  void flush(Now now, Outbox& out);
  [[nodiscard]] base::TimePoint next_tick() const;
  void on(const Nudge& nudge, Now now);
  void on_link_up(const base::NodeId& peer, Outbox& out) const;
  /// Renews now, and then nudges a node that waits to see that.
  void renew_for(const base::NodeId& joiner);
  /// Sends a request soon. Returns its number.
  std::uint64_t ask_anew() {
    is_due_ = true;
    return number_ + 1;
  }
  /// See Cluster::note_witnessed().
  void note_witnessed(const base::NodeId& life) {
    lives_.note_witnessed(life);
    is_due_ = true;
  }
  /// See Cluster::raise_epochs().
  void raise_epochs(std::uint64_t epoch_min) {
    epoch_min_ = epoch_min;
    is_due_ = true;
  }
  /// Ignored unless it answers the request that is under way. A request that was refused because
  /// this life has ended has no effects: see Cluster::on_store().
  void on_store(const StoreAnswer& answer, Now now, Outbox& out);

  /// What this node wants of a name.
  struct Wish {
    enum class Kind : std::uint8_t {
      hold,
      withdraw,  ///< end it
      keep,      ///< always run the actor of `name`
      let_go,    ///< the opposite of keep
      look_up,   ///< only read it
    };
    Kind kind = Kind::hold;
    std::string name{};
    bool needs_holder = false;  ///< see Keep

    /// Whether the slot's record still has to get the name; see Record::stopped.
    [[nodiscard]] bool lacks_note_in(const Record* slot) const;
  };
  /// `record` has name, actor, kind, args, options, respawn and placement.
  void claim(std::uint64_t token, Record record, Wish wish, Now now, Outbox& out);
  void note(TreeEvent event);
  /// See Cluster::set().
  void set(std::uint64_t token, Settings change);
  void bound(const std::string& name, std::uint64_t epoch, base::ActorId actor, Outbox& out);
  void failed(const std::string& name, std::uint64_t epoch, std::string text, Now now);
  /// `moves`: it ended only so that the name can move. For `relief`, see Cluster::give_away().
  void stopped(const std::string& name, std::uint64_t epoch, bool moves = false,
               std::vector<std::string> resumed = {}, base::NodeId relief = {},
               bool is_failing = false);
  void leave(Outbox& out);
  /// This node's life is over: stops what it holds, answers what waits.
  void stop_all(const std::string& why, Outbox& out);

  /// The end of this node's lease.
  [[nodiscard]] base::TimePoint acts_until() const { return lease_ends_; }
  [[nodiscard]] const NameTable& table() const { return table_; }
  [[nodiscard]] const Lives& lives() const { return lives_; }
  /// See Lives::note_unrenewed().
  void note_unrenewed(std::vector<std::pair<base::NodeId, Now>> lives) {
    lives_.note_unrenewed(std::move(lives));
  }
  /// Whether this is the first answer to the open request.
  [[nodiscard]] bool awaits(const StoreAnswer& answer) const {
    return request_ && answer.number == request_->number;
  }
  /// Of the store's last answer.
  [[nodiscard]] std::uint64_t boot() const { return boot_; }
  [[nodiscard]] std::uint64_t revision() const { return revision_; }
  [[nodiscard]] std::uint64_t unmarked_at() const { return unmarked_at_; }
  /// Whether this node has a copy of all names.
  [[nodiscard]] bool has_table() const { return answered_ != 0; }
  /// Whether this answer shows that an earlier process had this node's incarnation.
  [[nodiscard]] bool shows_namesake(const StoreAnswer& answer) const;
  /// See Cluster::misplaced().
  [[nodiscard]] std::vector<Misplaced> misplaced(Now now, bool is_quiet) const;
  /// Members that hold nothing any more and have to be declared down.
  [[nodiscard]] std::vector<base::NodeId> dead_members() const {
    return lives_.dead_members(has_table() && !request_ && !is_due_);
  }

 private:
  /// Where a name stands at this node. In the first three its actor may be alive.
  enum class Phase : std::uint8_t { starting, bound, stopping, stopped, failed, pausing };
  struct Hold {
    std::uint64_t epoch = 0;
    base::ActorId actor;
    Phase phase = Phase::starting;
    std::string text;    ///< why it failed
    bool moves = false;  ///< another member gets the name
    bool was_granted = false;  ///< StartHere was sent, so messages may have come here
    bool was_started = false;  ///< Record::is_started when the actor ended
    std::vector<std::string> resumed{};
    base::NodeId relief{};
    bool is_failing = false;
  };
  /// An open claim, or the wish to end a name.
  struct Waiting {
    std::uint64_t token = 0;
    Record record;
    Wish wish;
    Now since;
    std::uint64_t request = 0;  ///< the first that was sent after it
    std::uint64_t written = 0;  ///< the request that wrote it
    bool was_held = false;
  };
  /// By name and claim number.
  using AllWaiting = std::map<std::pair<std::string, std::uint64_t>, Waiting>;

  // The store.
  void send(Now now, Outbox& out);
  [[nodiscard]] bool only_reads(const StoreRequest& request, Now now) const;
  /// The only members that must hear at once of what the request writes. Empty: all must.
  [[nodiscard]] std::optional<std::set<base::NodeId>> parties_to(const StoreRequest& request) const;
  void note_written(const StoreRequest& request, const StoreAnswer& answer);
  void read_changes(const StoreAnswer& answer, Outbox& out);
  void look(const std::string& name, const Record* row, Outbox& out);
  void follow_members(Now now);
  /// The next request, which leaves soon, looks whether the name has to be written.
  void write_soon(const std::string& name) {
    open_.insert(name);
    is_due_ = true;
  }

  // Trees, in names_tree.cpp.
  /// An event that the store does not have yet.
  struct NewEvent {
    TreeEvent event;
    std::uint64_t request = 0;  ///< the first that was sent after it
  };
  [[nodiscard]] std::optional<Record> write_tree(const std::string& name) const;
  void forget_noted(const StoreRequest& request, const StoreAnswer& answer, Outbox& out);

  // What has to be written, in names_write.cpp.
  [[nodiscard]] std::optional<Record> next_write(const std::string& name) const;
  [[nodiscard]] std::optional<Record> write_hold(const Record& row) const;
  [[nodiscard]] bool is_arriving(const Record& row) const;
  [[nodiscard]] std::optional<Record> write_claim(const Record* row, const Waiting& waiting) const;
  [[nodiscard]] std::optional<Record> write_new(Record next) const;
  [[nodiscard]] std::optional<Record> write_kept(const Record* row, const Waiting& waiting) const;
  [[nodiscard]] std::optional<Record> write_started(const Record* row, const Waiting& waiting) const;
  [[nodiscard]] std::optional<Record> write_lasting(Record next) const;
  [[nodiscard]] std::optional<Record> place_again(Record record, bool is_wanted,
                                                  const std::string& why) const;
  [[nodiscard]] base::Result<base::NodeId> place(const Record& record, bool again) const;
  [[nodiscard]] bool is_spread(const Record& record) const;
  [[nodiscard]] bool may_get_names(const base::NodeId& id) const;
  [[nodiscard]] std::optional<base::NodeId> better_place(const Record& record) const;
  [[nodiscard]] bool suits_version(const Record& record, const base::NodeId& host) const;
  /// The nodes for the slots of each pattern. Empty until they are needed.
  using Deals = std::map<std::string, std::vector<base::NodeId>>;
  [[nodiscard]] base::Result<base::NodeId> place_among(const std::vector<Member>& members,
                                                       Deals& deals, const Record& record,
                                                       bool again) const;

  // Claims, in names_claims.cpp.
  using ClaimResult = std::optional<base::Result<Record>>;
  [[nodiscard]] static bool outlasts_leaving(const Record& record, const Wish& wish);
  void answer_claims(const std::string& name, const Record* row, Outbox& out);
  [[nodiscard]] ClaimResult result_of_withdrawal(Waiting& waiting, const Record* row);
  [[nodiscard]] ClaimResult result_of_keeping(const Waiting& waiting, const Record* row,
                                              const std::vector<std::string_view>& kept);
  [[nodiscard]] ClaimResult result_of_claim(const Waiting& waiting, const Record* row);
  [[nodiscard]] ClaimResult result_if_free(const Waiting& waiting);
  [[nodiscard]] ClaimResult result_if_held(const Waiting& waiting, const Record& row);

  /// No effect unless its actor may be alive, and was not told to stop.
  void stop(const std::string& name, Hold& hold, const std::string& why, Outbox& out);

  base::NodeId self_;
  NamesOptions options_;
  Lives lives_;
  QuietTime quiet_{options_.quiet_before_moves};
  std::vector<Member> sharing_;  ///< Lives::staying() without QuietTime::left_out()
  VersionGuard versions_;
  NameTable table_;
  std::map<std::string, Hold> holds_;
  /// The last holders of free hosted names. They may still have messages for the next ones.
  std::map<std::string, base::NodeId> formers_;
  AllWaiting waiting_;
  std::map<std::string, std::vector<NewEvent>> new_events_;  ///< by the record of their tree
  SettingChanges settings_;
  std::set<std::string> unsettled_;  ///< names whose claims wait for more than a change of the name
  mutable Deals deals_;
  mutable Deals staying_deals_;    ///< of sharing_
  /// Empty after the members or this node's names have changed.
  mutable std::optional<std::vector<Misplaced>> misplaced_;
  std::set<std::string> orphans_;  ///< names without a holder that lives
  std::set<std::string> open_;     ///< names about which something may have to be written
  std::set<std::pair<Now, std::string>> pauses_;  ///< when to start an actor again
  std::optional<StoreRequest> request_;           ///< under way
  Now sent_at_;
  Now repeat_at_;
  base::Duration round_trip_{};       ///< of the last request
  Now renewed_at_;                    ///< when the last renewal that was answered had been sent
  base::Duration told_lease_{};       ///< by that renewal
  std::vector<base::NodeId> told_silent_;  ///< by the same
  Now renew_at_ = base::time_never;
  Now read_at_ = base::time_never;
  Now lease_ends_;
  std::uint64_t revision_ = 0;
  std::uint64_t nudged_revision_ = 0;  ///< after this node's last change
  /// Nodes that wait for a renewal, with the number of the request that they wait for.
  std::map<base::NodeId, std::uint64_t> joiners_;
  std::uint64_t boot_ = 0;      ///< of the store
  std::uint64_t unmarked_at_ = 0;
  std::uint64_t number_ = 0;    ///< of the last request
  std::uint64_t answered_ = 0;  ///< after this request the copy was complete
  std::uint64_t epoch_min_ = 0;
  std::uint64_t claim_number_ = 0;
  std::uint64_t moved_ = 0;
  bool is_started_ = false;
  bool is_due_ = false;
  bool leaving_ = false;
  bool drained_ = false;
};

}  // namespace troupe::registry
