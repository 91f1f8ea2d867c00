#include "actors/durable/sweeper.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace troupe::actors {

namespace {

/// Between two rounds, so that each serves many senders.
constexpr base::Duration sweep_interval = std::chrono::minutes{3};
constexpr std::size_t outbox_reads_max = 16;

/// Whether it is certain that the outbox holds nothing for the receiver up to this delivery.
bool is_settled(const base::Result<base::StateStore::EntryPage>& outbox,
                const std::string& receiver, const RequestKey& last) {
  if (!outbox.ok()) {
    return outbox.error().code == base::Errc::not_found;
  }
  if (outbox->state.entries.empty()) {  // or the store cannot show them
    return outbox->state.due != base::StateStore::due_at_once;
  }
  return outbox->next.empty() && std::ranges::all_of(outbox->state.entries, [&](const auto& entry) {
           const auto head = base::from_wire<ForeignOutboxEntry>(entry.second);
           return head.ok() &&
                  (!head->to || head->to->name != receiver || last < head->content.key);
         });
}

}  // namespace

base::WallTime Sweeper::due() const {
  constexpr base::WallTime no_time = base::StateStore::never_due;
  const base::WallTime quiet = senders_.first_quiet_time();
  if (context_.committer.store() == nullptr) {
    return no_time;
  }
  if (context_.committer.is_erased()) {
    return quiet != no_time ? not_before_ : answers_.kept_until();
  }
  return quiet == no_time ? no_time : std::max(quiet + sweep_interval, not_before_);
}

void Sweeper::note_time(base::WallTime now) {
  not_before_ = std::min(not_before_, now + sweep_interval);
  if (senders_.first_quiet_time() != base::StateStore::never_due) {
    senders_.expect_quiet_at(now + Senders::quiet_time);
  }
}

void Sweeper::begin() {
  round_ = std::make_unique<Round>(
      Round{senders_.quiet_at(context_.committer.is_erased() ? base::StateStore::never_due
                                                             : context_.owner.clock().wall_now())});
  read_next();
}

void Sweeper::read_next() {
  WorkOwner& owner = context_.owner;
  for (; !round_->unread.empty() && round_->reading < outbox_reads_max; round_->unread.pop_back()) {
    ++round_->reading;
    const RequestKey& last = round_->unread.back();
    context_.committer.store()->read_entries(
        {.name = last.text, .prefix = std::string{OutboxEntry::prefix}},
        [this, last, port = owner.port(),
         receiver = std::string{owner.label()}](const auto& outbox) {
          port.post(InTurn::always, [this, last, is_free = is_settled(outbox, receiver, last)] {
            on_read(last, is_free);
          });
        });
  }
  if (round_->reading == 0) {
    owner.set_timer(round_->settled.empty() ? base::Duration{0} : copies_time, InTurn::always,
                    [this] { end(); });
  }
}

void Sweeper::on_read(const RequestKey& last, bool is_free) {
  if (!round_) {
    return;
  }
  --round_->reading;
  round_->has_unsettled |= !is_free;
  if (is_free) {
    round_->settled.push_back(last);
  }
  read_next();
}

void Sweeper::end() {
  const std::unique_ptr<Round> round = std::move(round_);
  if (!round) {
    return;
  }
  if (!senders_.forget(round->settled) || round->has_unsettled) {
    not_before_ = context_.owner.clock().wall_now() + sweep_interval;
  }
  if (context_.committer.is_erased()) {
    answers_.forget_unrepeatable();
  }
  context_.committer.save_entries();
}

}  // namespace troupe::actors
