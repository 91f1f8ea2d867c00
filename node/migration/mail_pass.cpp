#include "node/migration/mail_pass.hpp"

#include <algorithm>
#include <array>

#include "actors/message/topic_label.hpp"
#include "actors/state/delivery.hpp"
#include "actors/state/job_messages.hpp"
#include "actors/system/name_watch.hpp"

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
  // Their senders have stored these, and send them again after the restart.
  constexpr std::array stored{actors::message_type<actors::StoredDelivery>.id,
                              actors::message_type<actors::UrgentDelivery>.id,
                              actors::message_type<actors::JobOffer>.id,
                              actors::message_type<actors::RunStep>.id};
  if (actors::Activation::is_from_timer(message) || actors::is_name_watch(message) ||
      std::ranges::find(stored, message.type_id) != stored.end()) {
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

}  // namespace troupe::node
