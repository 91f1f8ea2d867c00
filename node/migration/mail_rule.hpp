#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "node/migration/mail_pass.hpp"

namespace troupe::node {

/// Decides which messages the actors still handle that no other node can take over (G12).
///
/// 1. An actor takes all messages that it has at a *cut*, as at the start of the drain.
/// 2. It takes the messages of another named actor while that one works, unless they close a
/// circle.
/// 3. When all actors are idle, a *late round* admits the rest: messages of workers, children,
/// topics
///    and other nodes, and once those that close a circle.
///
/// Each of these ends, so no loop of messages keeps the node. Not thread-safe, and does no I/O.
class MailRule {
 public:
  /// A chain of actors may be endless, because a message can start a new name.
  static constexpr std::uint32_t hops_max = 32;
  /// A way through a pool takes two of them. A loop that passes a pool or a child uses them all.
  static constexpr std::uint32_t late_rounds_max = 6;

  /// Further actors will be watched, whose open handlers may send mail.
  void renew();
  /// The actor runs under the name. Call it before each take_pass().
  void watch(const std::string& name, base::ActorId actor);
  /// The name's actor has ended. It is wanted again if it may have left admitted messages.
  void note_end(const std::string& name);
  /// All messages that the name has now are to be handled. A name without an actor is wanted.
  void cut(const std::string& name);
  /// A message of a feeder waits for a name that has no actor.
  void want(const std::string& name);
  /// The wanted name has no mail after all, or cannot start.
  void give_up(const std::string& name);

  /// on_look() must follow, unless the actor ends.
  [[nodiscard]] MailPass take_pass(const std::string& name);
  void on_look(const std::string& name, const MailLook& look);
  /// Ends a round of looks, and may begin a late round. `parked` are the names without an actor for
  /// which a message of an actor waits.
  void end_round(const std::vector<std::string>& parked);

  /// Whether all admitted messages are handled, and no further one is to be admitted.
  [[nodiscard]] bool is_done() const { return is_done_; }
  /// 0 if the name has no watched actor.
  [[nodiscard]] base::ActorId actor_of(const std::string& name) const;
  [[nodiscard]] bool has_waiting_mail(const std::string& name) const;
  [[nodiscard]] std::vector<std::string> watched() const;
  [[nodiscard]] std::vector<std::string> wanted() const;
  /// The actors whose messages start their receivers now.
  [[nodiscard]] std::set<std::uint64_t> feeders() const;

 private:
  struct Entry;
  /// From one name to another, or to itself.
  struct Way {
    bool closes_circle = false;
    std::uint64_t passed_at = 0;  ///< Entry::steps of the sender; in a circle, `inputs_`
  };
  struct Entry {
    base::ActorId actor{};
    bool is_wanted = false;
    bool is_working = false;
    bool was_working = false;       ///< at the look before the last one
    bool has_foreign_mail = false;  ///< since it has last taken its own messages
    std::uint32_t hops = 0;
    std::uint64_t steps = 0;  ///< the looks before which it may have sent messages
    std::uint64_t pending = 0;
    std::uint64_t asked_at = 0;  ///< `changes_` when the last look began
    std::uint64_t idle_at = 0;   ///< the same, if that look has found no work
    MailPass pass{};             ///< for the next look
    MailPass given{};            ///< with the look that has not answered yet
    std::set<std::uint64_t> waiting{};
    std::map<Entry*, Way> ways{};  ///< by receiver
  };

  void note_change();
  void grant(Entry& entry, const MailPass& pass);
  void note_taken(Entry& receiver, std::uint64_t sender);
  [[nodiscard]] Entry* find_sender(std::uint64_t sender) const;
  [[nodiscard]] static Way& way_between(Entry& sender, Entry& receiver);
  [[nodiscard]] static bool leads_to(const Entry& from, const Entry& to);
  [[nodiscard]] bool grant_late_mail(Entry& entry);

  std::map<std::string, Entry> entries_;
  std::map<std::uint64_t, Entry*> senders_;  ///< by actor, also after its end
  std::uint64_t changes_ = 1;
  std::uint64_t inputs_ = 1;  ///< grows with mail of a sender that is not watched
  std::uint32_t late_rounds_ = 0;
  bool is_done_ = true;
  bool was_done_ = false;  ///< at the end of some round
};

}  // namespace troupe::node
