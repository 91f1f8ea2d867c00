#include "actors/durable/outbox_entries.hpp"

#include <algorithm>
#include <vector>

#include "actors/durable/deferred_values.hpp"
#include "actors/message/readable_types.hpp"
#include "actors/message/trace_scope.hpp"
#include "actors/request/coded_reason.hpp"
#include "actors/state/job_id.hpp"
#include "base/check.hpp"
#include "base/log.hpp"

namespace troupe::actors {

namespace {

using Notice = FailingNotice::Kind;

/// So many failures of a delivery are worth a line in the log.
constexpr std::uint32_t failures_to_log = 5;
/// Notices that deliver the next message for ever must not make one endless trace.
constexpr std::uint64_t notice_depth_max = 64;

base::TraceContext trace_of_notice(base::TraceContext trace) {
  return ++trace.depth < notice_depth_max ? trace : base::TraceContext{};
}

bool is_recalled_by_operator(const OutboxEntry& entry) {
  return entry.content.is_recalled && !entry.is_cancelled_by_sender;
}

constexpr WorkOutcome outcome_of(Undelivered::Reason reason) {
  switch (reason) {
    case Undelivered::Reason::refused: return WorkOutcome::refused;
    case Undelivered::Reason::attempts_used: return WorkOutcome::attempts_used;
    case Undelivered::Reason::timed_out: return WorkOutcome::timed_out;
    case Undelivered::Reason::cancelled: return WorkOutcome::cancelled;
    case Undelivered::Reason::too_large: return WorkOutcome::too_large;
    case Undelivered::Reason::no_receiver: return WorkOutcome::no_receiver;
    case Undelivered::Reason::not_started: return WorkOutcome::not_started;
    case Undelivered::Reason::reply_dropped: break;
  }
  return WorkOutcome::reply_dropped;
}

}  // namespace

DeliveryEnd cancelled_end(const OutboxEntry& entry) {
  return {.why = entry.is_cancelled_by_sender ? "its sender has cancelled it"
                                              : text_of(ReasonCode::recalled),
          .reason = Undelivered::Reason::cancelled};
}

DeliveryEnd not_started_end() {
  return {.why = "it has not begun in the time that start_within allows",
          .reason = Undelivered::Reason::not_started};
}

void OutboxEntries::read_body(const OutboxItem& item, const std::function<bool()>& is_wanted,
                              TakeBody take, std::size_t bytes_min) {
  // Shared, because it may hold a large reply.
  const auto read_now =
      [this, key = item.entry.key(), is_wanted,
       shared = std::make_shared<TakeBody>(std::move(take))](const BookingQueue::Booked& booked) {
        const auto on_read = [is_wanted, shared, booked](std::vector<DeferredValues::Value> found) {
          if (is_wanted()) {
            (*shared)(found.empty() ? base::Bytes{} : std::move(found[0].bytes), booked);
          }
        };
        DeferredValues::read(body_reader_, owner_.port(), {key}, on_read);
      };
  constexpr auto use = base::TransitBudget::Use::bodies;
  const std::size_t bytes = LargeBody::in(item.entry.content.body).bytes;
  get_or_make(body_bookings_, context_, use)
      .push({std::max(bytes, bytes_min), item.entry.terms.priority, is_wanted, read_now});
}

OutboxItem& OutboxEntries::insert(OutboxItem&& item) {
  body_bytes_ += item.entry.content.body.size();
  const OutboxItem::Key key = item.key();
  OutboxItem& placed = items_.emplace_hint(items_.end(), key, std::move(item))->second;
  if (placed.entry.terms.tag != 0) {
    has_tags_ = true;
  } else if (!placed.entry.terms.key.empty()) {
    keyed_.emplace(placed.entry.terms.key, key);
  }
  return placed;
}

void OutboxEntries::erase(const OutboxItem& item) {
  body_bytes_ -= item.entry.content.body.size();
  keyed_.erase({item.entry.terms.key, item.key()});
  items_.erase(item.key());
}

base::Result<void> OutboxEntries::load(const base::Bytes& bytes) {
  auto read = read_entry<OutboxEntry>(bytes, "a stored message", owner_.decode_context());
  TROUPE_RETURN_IF_ERROR(read);
  TROUPE_RETURN_IF_ERROR(check_invariants(read.value()));
  OutboxItem item{.entry = std::move(read).value()};
  OutboxEntry& entry = item.entry;
  const base::WallTime now = owner_.clock().wall_now();
  entry.may_have_arrived = true;
  if (item.is_large()) {
    entry.content.is_expected = LargeBody::in(entry.content.body).is_expected;
  }
  if (entry.type.empty()) {  // format 1 has neither
    entry.added_ms = now.time_since_epoch() / std::chrono::milliseconds{1};
  }
  if (entry.retry.not_before > now) {
    // The new time is stored, or each start of the actor would begin the pause again.
    if (bound_pause(entry.retry, now, backoff_after(FailureKind::attempt, entry.backoff).max)) {
      note_change(item);
    }
    item.resume_at = owner_.clock().now() + (entry.retry.not_before - now);
  }
  next_place_ = std::max(next_place_, entry.place + 1);
  count(item);
  item.running_since = base::time_never;
  insert(std::move(item));
  return {};
}

void OutboxEntries::note_change(OutboxItem& item) {
  // An earlier release cannot decode a large body. It must wait, and not give the message up.
  bool& is_expected = item.entry.content.is_expected;
  const bool was_expected = std::exchange(is_expected, is_expected || item.is_large());
  unsaved_[item.entry.key()] = item.entry.bytes();
  is_expected = was_expected;
  count(item);
}

void OutboxEntries::count(OutboxItem& item) {
  const OutboxEntry& entry = item.entry;
  if (!item.ticket || item.ticket.is_job() != entry.is_job) {
    item.ticket =
        owner_.work_counters().open(entry.to.address().name, entry.is_job, entry.added_ms);
  }
  const base::JobState state = work_state_of(entry);
  if (state == base::JobState::running && item.ticket.state() != state) {
    item.running_since = owner_.clock().coarse_now();
  }
  item.ticket.set(is_paused_ && state != base::JobState::running ? base::JobState::paused : state,
                  ready_ms_of(entry));
}

void OutboxEntries::set_paused(bool is_paused) {
  is_paused_ = is_paused;
  for (auto& [key, item] : items_) {
    if (item.ticket) {
      count(item);
    }
  }
}

void OutboxEntries::tell_failure(const OutboxEntry& entry, const std::string& why) const {
  const RequestKey& key = entry.content.key;
  owner_.note_failed_delivery(receiver_key(entry.to), entry.type, why,
                              entry.is_job ? job_id(key.text, key.serial(), entry.terms.tag) : "");
}

void OutboxEntries::fail(OutboxItem& item, const FailedTry& failure) {
  OutboxEntry& entry = item.entry;
  note_failure(entry, failure, owner_.clock().wall_now(), owner_.random());
  item.resume_at = owner_.clock().now() + entry.retry.pause;
  if (is_worth_saving(entry.retry, failure.kind)) {
    note_change(item);
  }
  count(item);
  if (failure.kind == FailureKind::attempt) {
    item.ticket.note_failed_attempt();
  }
  if (failure.kind != FailureKind::postponed) {
    tell_failure(entry, failure.reason);
  }
  if (!entry.is_job && failure_count(entry) == failures_to_log) {
    base::log(base::LogLevel::warn, "actors", "'{}' repeats a message to '{}': {}", owner_.label(),
              receiver_key(entry.to), cut_reason(failure.reason));
  }
}

base::Duration OutboxEntries::backoff_left(const OutboxItem& item) const {
  return item.resume_at == base::TimePoint{}
             ? base::Duration{}
             : std::max(item.resume_at - owner_.clock().now(), base::Duration{});
}

void OutboxEntries::recall(OutboxItem& item, Recaller recaller) {
  actors::recall(item.entry, recaller);
  item.resume_at = {};
  note_change(item);
}

bool OutboxEntries::end_backoff(OutboxItem& item) {
  if (backoff_left(item) == base::Duration{}) {
    return false;
  }
  actors::end_backoff(item.entry);
  item.resume_at = {};
  note_change(item);
  return true;
}

void OutboxEntries::remove(OutboxItem& item, std::optional<WorkOutcome> outcome) {
  // The last attempt of a job ends it without fail().
  if (item.entry.is_job &&
      (outcome == WorkOutcome::attempts_used || outcome == WorkOutcome::timed_out)) {
    item.ticket.note_failed_attempt();
    if (!owner_.label().starts_with(batch_sender_prefix)) {
      item.ticket.note_given_up();
    }
  }
  if (outcome) {
    item.ticket.end(outcome);
  }
  unsaved_[item.entry.key()] = {};
  if (item.is_large()) {
    DeferredValues::remove(unsaved_, item.entry.key(),
                           LargeBody::in(item.entry.content.body).bytes);
  }
  erase(item);
}

OutboxItem& OutboxEntries::add(OutboxEntry entry, std::size_t inline_bytes_max) {
  entry.place = next_place_++;
  const base::StateStore* const store = context_.committer.store();
  if (base::Bytes& body = entry.content.body;
      body.size() > inline_bytes_max && store != nullptr && store->defers_entries()) {
    DeferredValues::put(added_bodies_, entry.key(), body);
    body = LargeBody::of(body, entry.content.is_expected).wrapped();
  }
  OutboxItem& item = insert({.entry = std::move(entry), .unstored_changes = 1});
  added_.push_back(&item);
  return item;
}

void OutboxEntries::cancel(std::uint32_t type_id, const std::string& key) {
  const auto note = [&](const OutboxItem& item) {
    if (item.entry.content.type_id == type_id && item.entry.terms.key == key) {
      cancelled_.push_back(item.key());
    }
  };
  if (key.empty() || has_tags_) {
    std::ranges::for_each(items_, [&](const auto& each) { note(each.second); });
    return;
  }
  for (auto at = keyed_.lower_bound({key, {}}); at != keyed_.end() && at->first == key; ++at) {
    note(items_.at(at->second));
  }
}

OutboxEntries::Told OutboxEntries::end(OutboxItem& item, DeliveryEnd ending, base::Bytes body) {
  if (ended_ != nullptr) {
    TROUPE_CHECK(outcome_ == WorkOutcome::replied, "only replies share a commit");
    replied_.push_back(std::exchange(ended_, nullptr));
  }
  if (!item.is_large()) {
    return tell(item, item.entry, std::move(ending));
  }
  OutboxEntry whole = item.entry;
  // A body that a damaged store has lost must not keep the one notice from coming (G19).
  whole.content.body = body.empty() ? LargeBody::in(whole.content.body).head : std::move(body);
  return tell(item, whole, std::move(ending));
}

void OutboxEntries::hand_back(OutboxItem& item, base::ByteView body) {
  ended_ = &item;
  outcome_.reset();
  notice_ = Notice::none;  // if the handler throws, the job pauses here
  owner_.tell_paused(item.entry, body);
}

OutboxEntries::Told OutboxEntries::tell(OutboxItem& item, const OutboxEntry& entry,
                                        DeliveryEnd ending) {
  outcome_ = ending.is_reply ? WorkOutcome::reply_dropped : outcome_of(ending.reason);
  if (entry.notice.recalled == Notice::undelivered) {
    return drop(item, entry, "an operator has recalled its notice, because " + entry.notice.reason);
  }
  if (!owner_.has_object()) {
    owner_.wake_up();
    return Told::needs_object;
  }
  ended_ = &item;
  const TraceScope trace{trace_of_notice(entry.trace)};
  std::string& why = ending.why;
  if (ending.is_reply && entry.notice.recalled == Notice::replied) {
    why = "it was handled, but an operator has recalled its reply";
  } else if (ending.is_reply) {
    notice_ = Notice::replied;
    const base::Result<void> told = owner_.tell_replied(entry, ending.reply);
    if (told.ok()) {
      outcome_ = WorkOutcome::replied;
      return Told::yes;
    }
    why = told.error().context;
    // Undelivered would tell that a receiver with state has not changed (G15). A job may have run.
    const bool may_give_back =
        entry.content.is_recalled || (entry.is_job && told.error().code == base::Errc::malformed);
    if (!may_give_back) {
      return await_program(why + (told.error().code == base::Errc::not_found
                                      ? ". " + advice_for_missing_message(entry.type)
                                      : ""));
    }
  }
  notice_ = Notice::undelivered;
  ending.reason = ending.is_reply ? Undelivered::Reason::reply_dropped : ending.reason;
  // A sender that does not know this reason would refund money that has arrived (G15).
  if (ending.reason == Undelivered::Reason::reply_dropped && !entry.is_job &&
      entry.terms.tag == 0 && !owner_.handles_reply_dropped()) {
    return is_recalled_by_operator(entry) || entry.notice.recalled != Notice::none
               ? drop(item, entry, why)
               : await_program(why +
                               ". Recall it, or let the handler of Undelivered check for the "
                               "reason reply_dropped, and declare `static constexpr bool "
                               "handles_reply_dropped = true;` in its class");
  }
  if (is_of_unknown_type(entry)) {
    return await_program("it has come back, but this program has no such message any more. " +
                         advice_for_missing_message(entry.type));
  }
  why = cut_reason(why);
  owner_.tell_undelivered(entry, ending);
  return Told::yes;
}

/// Ends the entry without a notice.
OutboxEntries::Told OutboxEntries::drop(OutboxItem& item, const OutboxEntry& entry,
                                        const std::string& why) {
  base::log(base::LogLevel::warn, "actors", "'{}' drops a message to '{}': {}", owner_.label(),
            receiver_key(entry.to), why);
  owner_.dead_letter(entry.to,
                     stored_message(entry.content.type_id, entry.content.shape, entry.content.body),
                     {AskError::Kind::may_have_run, base::Outcome::cancelled, why});
  ended_ = &item;
  notice_ = Notice::none;
  return Told::yes;
}

/// The handler of Undelivered would not recognise it, and so not undo what its sender has done
/// (G19). An operator recalls such a message to get rid of it.
bool OutboxEntries::is_of_unknown_type(const OutboxEntry& entry) const {
  return entry.content.is_expected && entry.terms.tag == 0 && !is_recalled_by_operator(entry) &&
         owner_.hosts_message(entry.to.address().name, entry.content.type_id) == false;
}

OutboxEntries::Told OutboxEntries::await_program(const std::string& why) {
  OutboxItem& item = *std::exchange(ended_, nullptr);
  owner_.note_event({.what = "unreadable",
                     .message = item.entry.type,
                     .text = why,
                     .type_id = item.entry.content.type_id});
  fail_notice(item, why);
  return Told::needs_program;
}

void OutboxEntries::fail_notice(OutboxItem& item, const std::string& reason) {
  actors::fail_notice(item.entry, notice_);
  fail(item, {FailureKind::own_handler, reason});
}

void OutboxEntries::commit(WorkTable::Entries& save, const Visit& on_added, const Visit& on_ended,
                           const Visit& on_cancelled) {
  if (OutboxItem* const ended = std::exchange(ended_, nullptr)) {
    for (OutboxItem* earlier : std::exchange(replied_, {})) {
      on_ended(*earlier);
      remove(*earlier);
    }
    on_ended(*ended);
    remove(*ended, outcome_);
  }
  for (OutboxItem* item : std::exchange(added_, {})) {
    note_change(*item);
    on_added(*item);
  }
  for (const OutboxItem::Key& key : std::exchange(cancelled_, {})) {
    const auto at = items_.find(key);
    // One whose notice fails has ended. Only an operator may give that notice up.
    if (at != items_.end() && !at->second.entry.content.is_recalled &&
        !has_failing_notice(at->second.entry)) {
      recall(at->second, Recaller::sender);
      on_cancelled(at->second);
    }
  }
  save.merge(added_bodies_);
}

OutboxItem* OutboxEntries::roll_back(const std::string& reason) {
  for (const OutboxItem* item : std::exchange(added_, {})) {
    erase(*item);
  }
  added_bodies_.clear();
  cancelled_.clear();
  OutboxItem* const ended = std::exchange(ended_, nullptr);
  if (ended == nullptr || notice_ == Notice::none) {
    return ended;
  }
  // The entry stays, so exactly one notice takes effect (G19).
  fail_notice(*ended, std::string{"its sender's handler of "} +
                          (notice_ == Notice::replied ? "Replied" : "Undelivered") +
                          " fails: " + reason);
  return ended;
}

}  // namespace troupe::actors
