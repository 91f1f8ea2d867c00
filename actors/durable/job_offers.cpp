#include "actors/durable/job_offers.hpp"

#include <algorithm>

#include "actors/ask.hpp"
#include "actors/durable/failed_attempts.hpp"
#include "actors/state/job_messages.hpp"
#include "base/check.hpp"

namespace troupe::actors {

namespace {

/// An offer keeps its position in the queue so long. The loss of a node ends it earlier.
constexpr base::Duration offer_time = std::chrono::hours{1};
/// About a minute, for a name that was there before to come back.
constexpr std::uint32_t absences_max = 15;
constexpr std::uint32_t own_pauses_max = 4;
/// Offers that have not come back for so long after a pause have found their receiver.
constexpr base::Duration offer_return_time = std::chrono::seconds{1};

/// A sender that knows the receiver's class waits for its first node, however long that takes.
bool waits_for_name(const OutboxEntry& entry) {
  return entry.content.is_expected || entry.terms.tag != 0;
}

}  // namespace

/// Offers expire together, because each expiry looks at all open requests of the node.
base::Duration offer_timeout(base::TimePoint now) {
  return offer_time - now.time_since_epoch() % std::chrono::minutes{1};
}

std::string with_message_name(std::string text, const OutboxEntry& entry) {
  if (text.empty()) {
    return text;
  }
  const std::string number = "'#" + std::to_string(entry.content.type_id) + "'";
  if (const std::size_t at = text.find(number); at != std::string::npos) {
    text.replace(at, number.size(), "'" + entry.type + "'");
  }
  return text;
}

JobOffers::Job JobOffers::add(OutboxItem& item) {
  const std::string to = receiver_key(item.entry.to);
  Queue& queue = queues_[to];
  queue.to = to;
  ++queue.count;
  return {&item, &queue};
}

void JobOffers::remove(const Job& job) {
  TROUPE_CHECK(!job.waits(), "a job that has ended takes no place in the window");
  if (--job.queue->count == 0) {
    queues_.erase(std::string{job.queue->to});
  }
}

void JobOffers::enter(Job& job, Activity activity) {
  const Key key = job.item->key();
  const int priority = job.item->entry.terms.priority;
  set_hold(job, JobHold::none);
  // Such a job goes first at its pool. Behind a full window, it would miss the restarted workers.
  if (const JobSetbacks& setbacks = job.item->entry.setbacks;
      activity == Activity::queued && !job.waits() &&
      (setbacks.was_interrupted || setbacks.is_released)) {
    ++job.queue->extra_offers;
  }
  if (job.activity == Activity::queued) {
    job.queue->waiting.erase({-priority, key});
  }
  if (activity == Activity::offered) {
    ++job.queue->offered[priority];
    job.queue->extra_offers -= job.queue->extra_offers > 0 ? 1 : 0;
  }
  if (job.activity == Activity::offered && --job.queue->offered[priority] == 0) {
    job.queue->offered.erase(priority);
  }
  if (activity == Activity::queued) {
    job.queue->waiting.emplace_hint(job.queue->waiting.end(), -priority, key);
  }
  if (!job.queue->waiting.empty()) {
    changed_queues_.insert(job.queue->to);
  }
  job.activity = activity;
  job.is_explained = false;
}

/// A window that is full of held offers would keep the other jobs from the free workers.
void JobOffers::set_hold(Job& job, JobHold hold) {
  const bool was_held = std::exchange(job.hold, hold) != JobHold::none;
  if (was_held == (hold != JobHold::none)) {
    return;
  }
  TROUPE_CHECK(job.activity == Activity::offered, "a pool holds only offers back");
  const int priority = job.item->entry.terms.priority;
  if (was_held) {
    ++job.queue->offered[priority];
  } else if (--job.queue->offered[priority] == 0) {
    job.queue->offered.erase(priority);
  }
  changed_queues_.insert(job.queue->to);
}

// Offering.

/// Offers of a lower priority do not count, so an urgent job passes a full window.
std::size_t JobOffers::offers_ahead(const Queue& queue) {
  const int priority = -queue.waiting.begin()->first;
  std::size_t ahead = 0;
  for (auto at = queue.offered.begin(); at != queue.offered.end() && at->first >= priority; ++at) {
    ahead += at->second;
  }
  return ahead;
}

bool JobOffers::may_offer(const Queue& queue, std::size_t credit) {
  return queue.pause == 0 && !queue.waiting.empty() &&
         offers_ahead(queue) < (queue.extra_offers > 0 ? credit : std::min(queue.window, credit));
}

void JobOffers::offer_due(std::size_t credit, const std::function<void(Key)>& offer) {
  for (const std::string& to : std::exchange(changed_queues_, {})) {
    const auto at = queues_.find(to);
    while (at != queues_.end() && may_offer(at->second, credit)) {
      offer(at->second.waiting.begin()->second);
    }
  }
  changed_queues_.clear();
}

void JobOffers::send(Job& job, OnReply on_reply) {
  const OutboxEntry& entry = job.item->entry;
  job.offered_at = owner_.clock().now();
  Envelope request =
      request_of(JobOffer{.job = entry.content,
                          .sender = owner_.ref(),
                          .terms = entry.terms,
                          .attempt = next_attempt(entry),
                          .receiver = job.queue->to,
                          .message = entry.type,
                          .failed_at = entry.setbacks.failed_at,
                          .losses = entry.setbacks.was_lost ? entry.setbacks.losses : 0,
                          .interrupted = interrupted_run_of(entry),
                          .is_released = entry.setbacks.is_released,
                          .turn_us = position_of(job).turn_us,
                          .has_waited = entry.may_have_arrived,
                          .sender_epoch = owner_.epoch()},
                 owner_.id());
  if (entry.trace) {
    add_trace(request, entry.trace, owner_.clock());
  }
  owner_.request(entry.to, std::move(request), offer_timeout(job.offered_at), std::move(on_reply));
}

// Turns.

QueuePosition JobOffers::position_of(const Job& job) {
  const OutboxEntry& entry = job.item->entry;
  const std::chrono::microseconds ready = std::chrono::milliseconds{ready_ms_of(entry)};
  return {{}, entry.terms.priority, std::max<std::int64_t>(ready.count(), job.queue->served_us)};
}

/// Or a large batch would go to the front each time that it wakes.
void JobOffers::take_place(const base::QueueMark& mark) {
  for (auto& [to, queue] : queues_) {
    if (to == mark.pool || WorkCounters::queue_of(to, true) == mark.pool) {
      queue.served_us = mark.turn_us;
    }
  }
}

bool JobOffers::has_offers() const {
  return std::ranges::any_of(queues_,
                             [](const auto& each) { return !each.second.offered.empty(); });
}

// Answers.

void JobOffers::note_begun(const Job& job) {
  Queue& queue = *job.queue;
  queue.served_us = owner_.clock().wall_now().time_since_epoch() / std::chrono::microseconds{1};
  if (job.activity == Activity::offered) {
    fit_window(queue, owner_.clock().now() - job.offered_at);
  }
  if (std::exchange(queue.failures, 0) > 0) {
    owner_.note_found_receiver(queue.to, true);
  }
  queue.failure.clear();
}

std::optional<DeliveryEnd> JobOffers::end_after(const Job& job, const AskError& error) {
  const OutboxEntry& entry = job.item->entry;
  if (error.outcome == base::Outcome::no_such_actor && !waits_for_name(entry) &&
      (!entry.may_have_arrived || job.queue->failures >= absences_max)) {
    return DeliveryEnd{.why = "no actor has this name", .reason = Undelivered::Reason::no_receiver};
  }
  if (error.outcome == base::Outcome::stopped && error.kind == AskError::Kind::not_run &&
      entry.to.address().name.empty()) {
    return DeliveryEnd{.why = error.reason, .reason = Undelivered::Reason::no_receiver};
  }
  return std::nullopt;
}

void JobOffers::note_failure(const Job& job, const AskError& error) {
  const OutboxEntry& entry = job.item->entry;
  Queue& queue = *job.queue;
  const bool is_absent = error.outcome == base::Outcome::no_such_actor;
  const base::TimePoint now = owner_.clock().now();
  if (error.outcome == base::Outcome::expired && now - job.offered_at > offer_time / 2) {
    return;  // a long queue is no failure
  }
  // The sender offers again when one of its queued offers begins. If thousands of senders polled
  // instead, they would take the time in which the jobs could run.
  if (const std::size_t ahead = offers_ahead(queue);
      error.outcome == base::Outcome::mailbox_full && ahead > 0) {
    queue.window = std::min(queue.window, ahead);
    return;
  }
  queue.failure = is_absent ? "no node hosts this name: start its workers, or check its spelling"
                  : error.outcome == base::Outcome::accepted
                      ? error.reason
                      : std::string{to_string(error.outcome)} + ": " + error.reason;
  queue.failure = with_message_name(std::move(queue.failure), entry);
  if (queue.pause == 0) {
    owner_.note_failed_delivery(queue.to, entry.type, queue.failure, {});
    // The senders of a receiver that stays away must not all poll it.
    pause_offers(queue, is_absent ? waits_for_name(entry) : queue.failures >= own_pauses_max);
  }
}

/// The receiver has failed, and not one job. So all of them pause.
void JobOffers::pause_offers(Queue& queue, bool is_absent) {
  queue.pause = ++last_pause_;
  queue.window = std::max(queue.window / 2, window_min);
  ++queue.failures;
  const auto go_on = [this, to = queue.to, pause = queue.pause] {
    if (const auto rested = queues_.find(to);
        rested != queues_.end() && rested->second.pause == pause) {
      end_pause(rested->second);
    }
  };
  if (is_absent) {
    queue.turn = owner_.await_receiver(queue.to, true, go_on);
  } else {
    owner_.set_timer(backoff_after(FailureKind::not_begun).delay(queue.failures, owner_.random()),
                     InTurn::while_running, go_on);
  }
}

void JobOffers::end_pause(Queue& queue) {
  queue.pause = 0;
  queue.turn.reset();
  queue.tried_at = owner_.clock().coarse_now();
  changed_queues_.insert(queue.to);
}

/// Offers that find free workers do not wait. Then the window is what holds the pool back.
void JobOffers::fit_window(Queue& queue, base::Duration wait) {
  queue.shortest_wait = std::min(queue.shortest_wait, wait);
  if (queue.window < window_usual || wait < 2 * queue.shortest_wait) {
    queue.window = std::min(queue.window + 1, window_max);
  } else if (queue.window > window_usual) {
    --queue.window;
  }
}

void JobOffers::withdraw(const Job& job, RequestKey key) {
  JobOffer offer;
  offer.job.key = std::move(key);
  offer.sender = owner_.ref();
  offer.receiver = job.queue->to;
  offer.withdraws = true;
  owner_.request(job.item->entry.to, request_of(offer, owner_.id()), std::chrono::minutes{1},
                 [](Envelope&&) {});
}

// For operators.

void JobOffers::note_explanation(Job& job, const std::string& why) {
  job.queue->explanation = cut_reason(why);
  job.is_explained = true;
}

/// An offer that has found its receiver has no answer until a worker is free.
std::string_view JobOffers::failure(const Queue& queue) const {
  const bool is_over =
      queue.pause == 0 && owner_.clock().coarse_now() - queue.tried_at > offer_return_time;
  return is_over ? std::string_view{} : queue.failure;
}

std::string_view JobOffers::failure(const Job& job) const {
  if (job.hold != JobHold::none) {
    return hold_text(job.hold);
  }
  if (job.is_explained) {
    return job.queue->explanation;
  }
  return job.waits() ? failure(*job.queue) : std::string_view{};
}

bool JobOffers::offer_again(const Job& job) {
  const bool has_paused = !job.is_explained && !failure(job).empty();
  if (has_paused && job.queue->pause != 0) {
    end_pause(*job.queue);
  }
  return has_paused;
}

void JobOffers::describe(WaitingWork& work) const {
  for (const auto& [to, queue] : queues_) {
    work.note_failed_offers(to, queue.failures, std::string{failure(queue)});
  }
}

}  // namespace troupe::actors
