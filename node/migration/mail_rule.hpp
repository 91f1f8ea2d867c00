#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "actors/activation.hpp"
#include "base/ids.hpp"

namespace troupe::node {

/// Which waiting messages an actor may begin. A sender is the number in MessageBlock::sender.
struct MailPass {
  static constexpr std::uint64_t all = std::numeric_limits<std::uint64_t>::max();
  /// The sender for a client, and for a thread of the program.
  static constexpr std::uint64_t outside = 0;
  /// The sender for a message that has come through a topic, or that waits in a pool.
  static constexpr std::uint64_t relayed = all;

  std::uint64_t first = 0;  ///< so many from the front, of any sender
  std::set<std::uint64_t> senders{};
  bool is_late = false;  ///< also those of all other senders, but for `outside`

  [[nodiscard]] bool is_empty() const { return first == 0 && senders.empty() && !is_late; }
  [[nodiscard]] bool admits(std::uint64_t sender) const;
  void add(const MailPass& other);
};

struct MailReport {
  bool has_work = false;    ///< an open handler, an admitted message, or a busy child
  bool is_unsaved = false;  ///< so messages that it has sent may not have left yet
  /// The admitted messages that wait, and one for its open handlers. MailPass::all: unknown,
  /// because the actor is ending.
  std::uint64_t pending = 0;
  std::set<std::uint64_t> taken{};    ///< the senders of the messages that it has admitted now
  std::set<std::uint64_t> waiting{};  ///< the senders of the others
  MailPass unused{};                  ///< the part of the pass for which it had no room yet
};

/// Empty for a message whose end loses nothing: the tick of a timer, a watch, and stored work.
[[nodiscard]] std::optional<std::uint64_t> sender_of_mail(const actors::MessageBlock& message);

/// For the turn of an actor that is held. `has_work` leaves out its handlers and children.
[[nodiscard]] MailReport admit_mail(actors::Activation actor, const MailPass& pass);

/// Decides which messages the actors still handle that no other node can take over (G12).
///
/// Their handlers send further messages, and nothing tells a finite chain from an endless loop. So
/// the rule keeps a graph of who sends to whom, and admits messages in three ways:
///
/// 1. An actor takes all messages that it has at a *cut*, as at the start of the drain.
/// 2. It takes the messages of a busy named actor at once, unless that edge closes a circle.
/// 3. When all actors are idle, a *late round* admits the rest: the messages of workers, children,
///    topics and other nodes, and once those that close a circle.
///
/// For example, A has mail at the start, tells B, and B answers. The first rule admits A's mail,
/// the second what A tells B, and the third B's answer. If B answers again, no further mail has
/// come from outside, so that is a loop and waits for a next host. A limit of hops alone could not
/// both follow a long chain and end a slow loop soon.
///
/// In each round an actor gets a MailPass and returns a MailReport. Not thread-safe, and does no
/// I/O.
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

  /// on_report() must follow, unless the actor ends.
  [[nodiscard]] MailPass take_pass(const std::string& name);
  void on_report(const std::string& name, const MailReport& report);
  /// Ends a round of reports, and may begin a late round. `parked` are the names without an actor
  /// for which a message of an actor waits.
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
  struct Edge {
    bool closes_circle = false;
    /// When it was last admitted, so that it is not again without a cause: the sender's
    /// `busy_reports`, or in a circle `outside_messages_`.
    std::uint64_t admitted_at = 0;
  };
  /// A name. It outlasts its actors.
  struct Entry {
    base::ActorId actor{};
    bool is_wanted = false;             ///< it has mail, and no actor
    bool is_busy = false;               ///< with mail, by its last report
    bool was_busy = false;              ///< by the one before, so it may have sent messages since
    bool has_foreign_mail = false;      ///< since it has last taken its own messages
    std::uint32_t hops = 0;             ///< the longest chain that leads to it
    std::uint64_t busy_reports = 0;     ///< those before which it may have sent messages
    std::uint64_t pending = 0;          ///< see MailReport
    std::uint64_t asked_in = 0;         ///< the generation of its last pass
    std::uint64_t idle_in = 0;          ///< that of the last pass after which it was idle
    MailPass pass{};                    ///< the next one
    MailPass given{};                   ///< the one whose report has not come yet
    std::set<std::uint64_t> waiting{};  ///< see MailReport
    std::map<Entry*, Edge> edges{};     ///< by receiver
  };

  void next_generation();
  void grant(Entry& entry, const MailPass& pass);
  void note_taken(Entry& receiver, std::uint64_t sender);
  [[nodiscard]] Entry* find_sender(std::uint64_t sender) const;
  [[nodiscard]] static Edge& edge_between(Entry& sender, Entry& receiver);
  [[nodiscard]] static bool leads_to(const Entry& from, const Entry& to);
  [[nodiscard]] bool grant_late_mail(Entry& entry);

  std::map<std::string, Entry> entries_;
  std::map<std::uint64_t, Entry*> senders_;  ///< by actor, also after its end
  std::uint64_t generation_ = 1;        ///< grows whenever some actor may have got or sent mail
  std::uint64_t outside_messages_ = 1;  ///< grows with mail of a sender that is not watched
  std::uint32_t late_rounds_ = 0;
  bool is_done_ = true;
  /// Until then any work counts as mail, because the handlers from before the drain may send some.
  bool has_been_done_ = false;
};

}  // namespace troupe::node
