#include "actors/cell/parts/sweeper.hpp"

#include <algorithm>
#include <string>
#include <tuple>
#include <utility>

#include "actors/cell/cell_parts.hpp"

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

base::WallTime Sweeper::due(const OnceRequests& once) const {
  constexpr base::WallTime no_time = base::StateStore::never_due;
  const base::WallTime quiet = once.first_quiet_time();
  if (state_.store() == nullptr) {
    return no_time;
  }
  if (state_.is_erased()) {
    return quiet != no_time ? not_before_ : once.answers_kept_until();
  }
  return quiet == no_time ? no_time : std::max(quiet + sweep_interval, not_before_);
}

void Sweeper::begin() {
  const base::WallTime now = state_.cell().system().clock().wall_now();
  round_ = std::make_unique<Round>(Round{
      state_.once().senders_quiet_at(state_.is_erased() ? base::StateStore::never_due : now)});
  read_next();
}

void Sweeper::read_next() {
  ActorCell& cell = state_.cell();
  for (; !round_->unread.empty() && round_->reading < outbox_reads_max; round_->unread.pop_back()) {
    ++round_->reading;
    const RequestKey& last = round_->unread.back();
    const auto is_free = std::make_shared<bool>();
    const auto take = cell.in_turn([this, last, is_free] {
      if (!round_) {
        return;
      }
      --round_->reading;
      round_->has_unsettled |= !*is_free;
      if (*is_free) {
        round_->settled.push_back(last);
      }
      read_next();
    });
    state_.store()->read_entries({.name = last.text, .prefix = std::string{OutboxEntry::prefix}},
                                 [=, receiver = std::string{cell.label()}](const auto& outbox) {
                                   *is_free = is_settled(outbox, receiver, last);
                                   take();
                                 });
  }
  if (round_->reading == 0) {
    const base::Duration wait = round_->settled.empty() ? base::Duration{0} : copies_time;
    (void)cell.system().timers().add(cell.system().clock().now() + wait,
                                     cell.in_turn([this] { end(); }));
  }
}

void Sweeper::end() {
  const std::unique_ptr<Round> round = std::move(round_);
  if (!round) {
    return;
  }
  if (!state_.once().forget_senders(round->settled) || round->has_unsettled) {
    not_before_ = state_.cell().system().clock().wall_now() + sweep_interval;
  }
  if (state_.is_erased()) {
    state_.once().forget_expired_answers();
  }
  state_.save_entries();
}

}  // namespace troupe::actors
