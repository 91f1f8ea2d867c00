#include "actors/durable/sweeper.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "base/waiting_list.hpp"

namespace troupe::actors {

namespace {

/// Between two rounds, so that each serves many senders.
constexpr base::Duration sweep_interval = std::chrono::minutes{3} - Sweeper::wake_delay;
/// Receivers begin at its multiples, so that they share their reads and their commits.
constexpr base::Duration sweep_grid = std::chrono::milliseconds{250};
constexpr std::size_t senders_a_poll_max = 1'000;
constexpr std::size_t outbox_reads_max = 2;

/// Whether it is certain that the outbox holds nothing for the receiver up to this delivery.
bool is_settled(const base::Result<base::StateStore::EntryPage>& outbox,
                const std::string& receiver, const RequestKey& last, bool shows_all) {
  if (!outbox.ok()) {
    return outbox.error().code == base::Errc::not_found;
  }
  if (outbox->state.entries.empty()) {
    // An actor that fails over is due at once for as long as it is awake.
    return shows_all || !base::may_have_outbox(outbox->state.due);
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
  if (quiet == no_time) {
    return no_time;
  }
  const base::WallTime time = std::max(quiet + sweep_interval, not_before_);
  return time + (sweep_grid - time.time_since_epoch() % sweep_grid) % sweep_grid;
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
  check_next();
}

/// A sender that is not due at once has an empty outbox. Most are not.
void Sweeper::check_next() {
  std::vector<RequestKey>& unseen = round_->unseen;
  if (unseen.empty()) {
    read_next();
    return;
  }
  const std::size_t first = unseen.size() - std::min(unseen.size(), senders_a_poll_max);
  std::vector<std::string> names;
  names.reserve(unseen.size() - first);
  for (std::size_t i = first; i < unseen.size(); ++i) {
    names.push_back(unseen[i].text);
  }
  context_.committer.store()->keep_due_at_once(
      std::move(names), [this, first, port = context_.owner.port()](const auto& due) {
        port.post(InTurn::always, [this, first, due] { on_checked(first, due); });
      });
}

/// `due` is in the order of the names.
void Sweeper::on_checked(std::size_t first, const base::Result<std::vector<std::string>>& due) {
  if (!round_) {
    return;
  }
  round_->has_unsettled |= !due.ok();
  for (std::size_t i = first, found = 0; due.ok() && i < round_->unseen.size(); ++i) {
    RequestKey& last = round_->unseen[i];
    const bool is_due = found < due->size() && due.value()[found] == last.text;
    found += is_due ? 1 : 0;
    (is_due ? round_->unread : round_->settled).push_back(std::move(last));
  }
  round_->unseen.resize(first);
  check_next();
}

void Sweeper::read_next() {
  WorkOwner& owner = context_.owner;
  for (; !round_->unread.empty() && round_->reading < outbox_reads_max; round_->unread.pop_back()) {
    ++round_->reading;
    const RequestKey& last = round_->unread.back();
    // A program's own store may show no entries, and a batch keeps jobs outside of its outbox
    // (G15).
    const bool shows_all =
        context_.committer.store()->reads_marks() && !last.text.starts_with("system/");
    context_.committer.store()->read_entries(
        {.name = last.text, .prefix = std::string{OutboxEntry::prefix}},
        [this, last, shows_all, port = owner.port(),
         receiver = std::string{owner.label()}](const auto& outbox) {
          const bool is_free = is_settled(outbox, receiver, last, shows_all);
          port.post(InTurn::always, [this, last, is_free] { on_read(last, is_free); });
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
    answers_.forget_if_expired();
  }
  context_.committer.save_entries();
}

}  // namespace troupe::actors
