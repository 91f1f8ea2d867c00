#include "node/migration/mail_pass.hpp"

#include <algorithm>
#include <array>

#include "actors/cell/actor_cell.hpp"
#include "actors/cell/cell_parts.hpp"
#include "actors/message/topic_label.hpp"
#include "actors/state/delivery.hpp"
#include "actors/state/job_messages.hpp"
#include "actors/system/name_watch.hpp"

namespace troupe::node {

namespace {

std::uint64_t pending_mail_of(actors::ActorCell& cell) {
  const auto& stash = cell.parts().stash;
  return stash && stash->has_next() ? stash->size() : 0;
}

}  // namespace

bool MailPass::admits(std::uint64_t sender) const {
  return senders.contains(sender) || (is_late && sender != outside);
}

void MailPass::add(const MailPass& other) {
  first = std::max(first, other.first);
  senders.insert(other.senders.begin(), other.senders.end());
  is_late = is_late || other.is_late;
}

std::optional<std::uint64_t> sender_of_mail(const actors::MessageBlock& message) {
  // Their senders have stored these, and send them again after the restart.
  constexpr std::array stored{actors::message_type<actors::StoredDelivery>.id,
                              actors::message_type<actors::UrgentDelivery>.id,
                              actors::message_type<actors::JobOffer>.id,
                              actors::message_type<actors::RunStep>.id};
  if (actors::ActorTimers::source_of(message) != actors::ActorTimers::Source::none ||
      actors::is_name_watch(message) ||
      std::ranges::find(stored, message.type_id) != stored.end()) {
    return std::nullopt;
  }
  const bool is_published =
      actors::is_from_topic(message) || actors::MessagePair::in(message) != nullptr;
  return is_published ? MailPass::relayed : message.sending_actor().value;
}

MailLook admit_mail(actors::ActorCell& cell, const MailPass& pass) {
  MailLook look;
  // An actor that ends leaves the pass to the next one. A busy one must not lift its mailbox's
  // bound.
  if (!cell.is_alive() || pending_mail_of(cell) >= cell.queued_max()) {
    look.unused = pass;
  } else {
    const std::uint64_t present = cell.parts().deferred->messages.size() + cell.queued();
    std::uint64_t first = pass.first == MailPass::all ? present : pass.first;
    cell.admit([&](const actors::MessageBlock& message) {
      const bool is_first = first > 0;
      first -= is_first ? 1 : 0;
      const std::optional<std::uint64_t> sender = sender_of_mail(message);
      const bool is_admitted = sender && (is_first || pass.admits(*sender));
      if (sender) {
        (is_admitted ? look.taken : look.waiting).insert(*sender);
      }
      return is_admitted;
    });
    // Accepted messages may overfill a mailbox, and admit() reads only a part of those.
    look.unused.first = std::min<std::uint64_t>(first, cell.queued());
  }
  const std::uint64_t admitted = pending_mail_of(cell);
  look.has_work = admitted > 0 || !look.unused.is_empty();
  look.pending = cell.is_alive() ? admitted + (cell.parts().tasks.empty() ? 0 : 1) : MailPass::all;
  if (const auto& stored = cell.parts().stored; stored && cell.is_alive()) {
    const actors::StateKeeper::Status state = stored->keeper().status();
    look.is_unsaved = state.is_loaded && !state.is_stored;
  }
  return look;
}

}  // namespace troupe::node
