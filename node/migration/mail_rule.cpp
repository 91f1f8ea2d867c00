#include "node/migration/mail_rule.hpp"

#include <algorithm>
#include <utility>

#include "actors/message/topic_label.hpp"
#include "actors/state/job_messages.hpp"
#include "actors/system/name_watch.hpp"
#include "base/check.hpp"

namespace troupe::node {

bool MailPass::admits(std::uint64_t sender) const {
  return senders.contains(sender) || (is_late && sender != outside);
}

void MailPass::add(const MailPass& other) {
  first = std::max(first, other.first);
  senders.insert(other.senders.begin(), other.senders.end());
  is_late = is_late || other.is_late;
}

std::optional<std::uint64_t> sender_of_mail(const actors::MessageBlock& message) {
  // Deliveries and jobs are stored with their senders, which send them again after the restart.
  if (actors::Activation::is_from_timer(message) || actors::is_name_watch(message) ||
      !actors::work_message_name(message.type_id).empty()) {
    return std::nullopt;
  }
  const bool is_published =
      actors::is_from_topic(message) || actors::MessagePair::in(message) != nullptr;
  return is_published ? MailPass::relayed : message.sending_actor().value;
}

MailReport admit_mail(actors::Activation actor, const MailPass& pass) {
  MailReport report;
  // An actor that ends leaves the pass to the next one. A busy one must not lift its mailbox's
  // bound.
  if (const actors::HeldMail before = actor.held_mail(); !before.is_alive || before.is_full) {
    report.unused = pass;
  } else {
    std::uint64_t first = pass.first == MailPass::all ? before.waiting : pass.first;
    actor.admit([&](const actors::MessageBlock& message) {
      const bool is_first = first > 0;
      first -= is_first ? 1 : 0;
      const std::optional<std::uint64_t> sender = sender_of_mail(message);
      const bool is_admitted = sender && (is_first || pass.admits(*sender));
      if (sender) {
        (is_admitted ? report.taken : report.waiting).insert(*sender);
      }
      return is_admitted;
    });
    // Accepted messages may overfill a mailbox, and admit() reads only a part of those.
    report.unused.first = std::min<std::uint64_t>(first, actor.mailbox().messages);
  }
  const actors::HeldMail mail = actor.held_mail();
  report.has_work = mail.admitted > 0 || !report.unused.is_empty();
  report.pending = mail.is_alive ? mail.admitted + (mail.has_coroutine ? 1 : 0) : MailPass::all;
  report.is_unsaved = mail.is_unsaved;
  return report;
}

/// The actors report one after the other, and a message may pass between two of them. So they are
/// all idle only if each has reported that within one generation.
void MailRule::next_generation() {
  ++generation_;
  is_done_ = false;
}

void MailRule::grant(Entry& entry, const MailPass& pass) {
  entry.pass.add(pass);
  entry.is_wanted = !entry.actor;
  next_generation();
}

void MailRule::renew() {
  has_been_done_ = false;
  late_rounds_ = 0;
  next_generation();
}

void MailRule::watch(const std::string& name, base::ActorId actor) {
  Entry& entry = entries_[name];
  if (entry.actor == actor) {
    return;
  }
  TROUPE_CHECK(actor && !entry.actor, "a name has one actor at a time");
  entry.actor = actor;
  senders_[actor.value] = &entry;
  // A handler that is open at the start may send mail. An actor that only serves a job counts no
  // more.
  entry.is_busy = std::exchange(entry.is_wanted, false) || !has_been_done_;
  if (entry.is_busy) {
    next_generation();
  }
}

void MailRule::note_end(const std::string& name) {
  Entry& entry = entries_.at(name);
  entry.actor = {};
  entry.waiting.clear();
  if (std::exchange(entry.is_busy, false)) {
    ++entry.busy_reports;
    next_generation();
  }
  // The rest comes back to the name. One message has ended the actor, and counting it out ends the
  // loop of an actor that always tells itself and stops.
  MailPass rest = std::exchange(entry.given, {});
  if (const std::uint64_t pending = std::exchange(entry.pending, 0); pending > 1) {
    rest.first = std::max(rest.first, pending - 1);
  }
  if (!rest.is_empty() || !entry.pass.is_empty()) {
    grant(entry, rest);
  }
}

void MailRule::cut(const std::string& name) {
  late_rounds_ = 0;  // this mail has its own consequences
  grant(entries_[name], {.first = MailPass::all});
}

void MailRule::want(const std::string& name) {
  if (Entry& entry = entries_[name]; !entry.actor && !entry.is_wanted) {
    grant(entry, {});
  }
}

void MailRule::give_up(const std::string& name) {
  Entry& entry = entries_.at(name);
  entry.is_wanted = false;
  entry.pass = {};
}

MailPass MailRule::take_pass(const std::string& name) {
  Entry& entry = entries_.at(name);
  entry.asked_in = generation_;
  return entry.given = std::exchange(entry.pass, {});
}

void MailRule::on_report(const std::string& name, const MailReport& report) {
  Entry& entry = entries_.at(name);
  entry.given = {};
  entry.pass.add(report.unused);
  entry.pending = report.pending == MailPass::all ? entry.pending : report.pending;
  entry.waiting = report.waiting;
  entry.was_busy = entry.is_busy;
  // Other work must not count: piped replies and the requests of jobs may come for ever.
  entry.is_busy = (entry.was_busy || !report.taken.empty() || !has_been_done_) &&
                  (report.has_work || (entry.was_busy && report.is_unsaved));
  if (entry.is_busy || entry.was_busy) {
    ++entry.busy_reports;
    next_generation();
  } else {
    entry.idle_in = entry.asked_in;
  }
  for (const std::uint64_t sender : report.taken) {
    note_taken(entry, sender);
  }
  for (const std::uint64_t number : report.waiting) {
    Entry* const sender = find_sender(number);
    if (sender == nullptr) {
      continue;
    }
    // The receiver works beside its sender, or its mailbox would overflow.
    if (Edge& edge = edge_between(*sender, entry);
        !edge.closes_circle && sender->hops < hops_max &&
        std::exchange(edge.admitted_at, sender->busy_reports) != sender->busy_reports) {
      grant(entry, {.senders = {number}});
    }
  }
}

void MailRule::note_taken(Entry& receiver, std::uint64_t sender) {
  Entry* const known = find_sender(sender);
  receiver.has_foreign_mail = receiver.has_foreign_mail || known != &receiver;
  if (known == nullptr) {
    ++outside_messages_;
  } else {
    (void)edge_between(*known, receiver);
  }
}

MailRule::Entry* MailRule::find_sender(std::uint64_t sender) const {
  const auto found = senders_.find(sender);
  return found == senders_.end() ? nullptr : found->second;
}

MailRule::Edge& MailRule::edge_between(Entry& sender, Entry& receiver) {
  if (const auto known = sender.edges.find(&receiver); known != sender.edges.end()) {
    return known->second;
  }
  const bool closes_circle = leads_to(receiver, sender);
  if (!closes_circle) {
    receiver.hops = std::max(receiver.hops, sender.hops + 1);
  }
  return sender.edges[&receiver] = {.closes_circle = closes_circle};
}

bool MailRule::leads_to(const Entry& from, const Entry& to) {
  std::set<const Entry*> seen{&from};
  for (std::vector<const Entry*> open{&from}; !open.empty() && !seen.contains(&to);) {
    const Entry* const entry = open.back();
    open.pop_back();
    for (const auto& [receiver, edge] : entry->edges) {
      if (!edge.closes_circle && seen.insert(receiver).second) {
        open.push_back(receiver);
      }
    }
  }
  return seen.contains(&to);
}

void MailRule::end_round(const std::vector<std::string>& parked) {
  if (is_done_ && has_been_done_) {
    return;  // later mail waits for a next host, and does not keep the node
  }
  const auto is_idle = [this](const auto& named) {
    const Entry& entry = named.second;
    return entry.actor ? entry.idle_in == generation_ && entry.pass.is_empty() : !entry.is_wanted;
  };
  if (!std::ranges::all_of(entries_, is_idle)) {
    return;
  }
  bool has_late_mail = false;
  if (late_rounds_ < late_rounds_max) {
    for (auto& [name, entry] : entries_) {
      has_late_mail = grant_late_mail(entry) || has_late_mail;
    }
    for (const std::string& name : parked) {
      grant(entries_[name], {.is_late = true});
      has_late_mail = true;
    }
  }
  late_rounds_ += has_late_mail ? 1 : 0;
  is_done_ = !has_late_mail;
  has_been_done_ = has_been_done_ || is_done_;
}

/// Returns whether the actor has a message that a late round admits.
bool MailRule::grant_late_mail(Entry& entry) {
  MailPass pass;
  for (const std::uint64_t number : entry.waiting) {
    Entry* const sender = find_sender(number);
    bool is_admitted = number != MailPass::outside;
    if (sender == &entry) {
      // It may be the second step of some mail. Without such mail the actor only feeds itself.
      is_admitted = std::exchange(entry.has_foreign_mail, false);
    } else if (Edge* const edge = sender != nullptr ? &edge_between(*sender, entry) : nullptr;
               edge != nullptr && edge->closes_circle) {
      // The first time it may be an answer. Without new input it is then a loop.
      is_admitted = std::exchange(edge->admitted_at, outside_messages_) != outside_messages_;
    }
    if (is_admitted) {
      pass.senders.insert(number);
    }
  }
  if (!pass.is_empty()) {
    grant(entry, pass);
  }
  return !pass.is_empty();
}

base::ActorId MailRule::actor_of(const std::string& name) const {
  const auto found = entries_.find(name);
  return found == entries_.end() ? base::ActorId{} : found->second.actor;
}

bool MailRule::has_waiting_mail(const std::string& name) const {
  return !entries_.at(name).waiting.empty();
}

std::vector<std::string> MailRule::watched() const {
  std::vector<std::string> names;
  for (const auto& [name, entry] : entries_) {
    if (entry.actor) {
      names.push_back(name);
    }
  }
  return names;
}

std::vector<std::string> MailRule::wanted() const {
  std::vector<std::string> names;
  for (const auto& [name, entry] : entries_) {
    if (entry.is_wanted) {
      names.push_back(name);
    }
  }
  return names;
}

std::set<std::uint64_t> MailRule::feeders() const {
  std::set<std::uint64_t> actors;
  for (const auto& [name, entry] : entries_) {
    if (entry.actor && (entry.is_busy || entry.was_busy) && entry.hops < hops_max) {
      actors.insert(entry.actor.value);
    }
  }
  return actors;
}

}  // namespace troupe::node
