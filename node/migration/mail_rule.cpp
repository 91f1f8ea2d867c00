#include "node/migration/mail_rule.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"

namespace troupe::node {

/// The looks at the actors come one after the other, and a message may pass between two of them. So
/// only the looks that begin after the last change prove that all actors are idle.
void MailRule::note_change() {
  ++changes_;
  is_done_ = false;
}

void MailRule::grant(Entry& entry, const MailPass& pass) {
  entry.pass.add(pass);
  entry.is_wanted = !entry.actor;
  note_change();
}

void MailRule::renew() {
  was_done_ = false;
  late_rounds_ = 0;
  note_change();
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
  entry.is_working = std::exchange(entry.is_wanted, false) || !was_done_;
  if (entry.is_working) {
    note_change();
  }
}

void MailRule::note_end(const std::string& name) {
  Entry& entry = entries_.at(name);
  entry.actor = {};
  entry.waiting.clear();
  if (std::exchange(entry.is_working, false)) {
    ++entry.steps;
    note_change();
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
  entry.asked_at = changes_;
  return entry.given = std::exchange(entry.pass, {});
}

void MailRule::on_look(const std::string& name, const MailLook& look) {
  Entry& entry = entries_.at(name);
  entry.given = {};
  entry.pass.add(look.unused);
  entry.pending = look.pending == MailPass::all ? entry.pending : look.pending;
  entry.waiting = look.waiting;
  entry.was_working = entry.is_working;
  // Other work must not count: piped replies and the requests of jobs may come for ever.
  entry.is_working = (entry.was_working || !look.taken.empty() || !was_done_) &&
                     (look.has_work || (entry.was_working && look.is_unsaved));
  if (entry.is_working || entry.was_working) {
    ++entry.steps;
    note_change();
  } else {
    entry.idle_at = entry.asked_at;
  }
  for (const std::uint64_t sender : look.taken) {
    note_taken(entry, sender);
  }
  for (const std::uint64_t number : look.waiting) {
    Entry* const sender = find_sender(number);
    if (sender == nullptr) {
      continue;
    }
    // The receiver works beside its sender, or its mailbox would overflow.
    if (Way& way = way_between(*sender, entry);
        !way.closes_circle && sender->hops < hops_max &&
        std::exchange(way.passed_at, sender->steps) != sender->steps) {
      grant(entry, {.senders = {number}});
    }
  }
}

void MailRule::note_taken(Entry& receiver, std::uint64_t sender) {
  Entry* const known = find_sender(sender);
  receiver.has_foreign_mail = receiver.has_foreign_mail || known != &receiver;
  if (known == nullptr) {
    ++inputs_;
  } else {
    (void)way_between(*known, receiver);
  }
}

MailRule::Entry* MailRule::find_sender(std::uint64_t sender) const {
  const auto found = senders_.find(sender);
  return found == senders_.end() ? nullptr : found->second;
}

MailRule::Way& MailRule::way_between(Entry& sender, Entry& receiver) {
  if (const auto known = sender.ways.find(&receiver); known != sender.ways.end()) {
    return known->second;
  }
  const bool closes_circle = leads_to(receiver, sender);
  if (!closes_circle) {
    receiver.hops = std::max(receiver.hops, sender.hops + 1);
  }
  return sender.ways[&receiver] = {.closes_circle = closes_circle};
}

bool MailRule::leads_to(const Entry& from, const Entry& to) {
  std::set<const Entry*> seen{&from};
  for (std::vector<const Entry*> open{&from}; !open.empty() && !seen.contains(&to);) {
    const Entry* const entry = open.back();
    open.pop_back();
    for (const auto& [receiver, way] : entry->ways) {
      if (!way.closes_circle && seen.insert(receiver).second) {
        open.push_back(receiver);
      }
    }
  }
  return seen.contains(&to);
}

void MailRule::end_round(const std::vector<std::string>& parked) {
  if (is_done_ && was_done_) {
    return;  // later mail waits for a next host, and does not keep the node
  }
  const auto is_idle = [this](const auto& named) {
    const Entry& entry = named.second;
    return entry.actor ? entry.idle_at == changes_ && entry.pass.is_empty() : !entry.is_wanted;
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
  was_done_ = was_done_ || is_done_;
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
    } else if (Way* const way = sender != nullptr ? &way_between(*sender, entry) : nullptr;
               way != nullptr && way->closes_circle) {
      // The first time it may be an answer. Without new input it is then a loop.
      is_admitted = std::exchange(way->passed_at, inputs_) != inputs_;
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
    if (entry.actor && (entry.is_working || entry.was_working) && entry.hops < hops_max) {
      actors.insert(entry.actor.value);
    }
  }
  return actors;
}

}  // namespace troupe::node
