#include "node/batch/batch_actor.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <stdexcept>
#include <utility>

#include "actors/actor_system.hpp"
#include "actors/cell/observer.hpp"
#include "actors/durable/retry.hpp"
#include "actors/state/large_body.hpp"

namespace troupe::node {

namespace {

constexpr std::size_t input_page_bytes = std::size_t{64} << 10U;
/// The last page is written again with each save, so it is small.
constexpr std::size_t result_page_bytes = 512;
constexpr std::size_t pages_a_feed_min = 2;
constexpr std::size_t pages_a_feed_max = 64;
constexpr std::size_t pages_an_answer = 1'000;
constexpr std::uint32_t results_an_answer = 10'000;
constexpr std::size_t bytes_an_answer = std::size_t{2} << 20U;
constexpr std::size_t readers_max = 10'000;
constexpr base::Duration reader_wait = std::chrono::seconds{1};
/// A look visits the whole outbox.
constexpr base::Duration obstacle_look_interval = std::chrono::milliseconds{200};
constexpr std::size_t failure_text_bytes_max = 300;

/// A job outside of the outbox.
struct PagedJob {
  std::uint64_t index = 0;
  base::Bytes body{};
  TROUPE_MESSAGE(PagedJob, index, body)
};

base::Bytes paged_job(std::uint64_t index, base::ByteView body) {
  return base::to_wire(PagedJob{index, {body.begin(), body.end()}});
}

[[noreturn]] void throw_missing_page() {
  throw std::runtime_error{
      "the store lacks a page of this batch: restore a backup, or remove it with `troupe state "
      "rm`"};
}

/// The records of a page, which must have this position.
std::vector<base::ByteView> records_from(const PagedLog::Page& page, std::uint64_t position) {
  std::vector<base::ByteView> records = page.records();
  if (position >= page.end || page.end - position > records.size()) {
    throw_missing_page();
  }
  records.erase(records.begin(), records.end() - static_cast<std::ptrdiff_t>(page.end - position));
  return records;
}

}  // namespace

BatchActor::BatchActor() : window_(system().core().budget()) {}

/// The store may answer after a restart has replaced this object.
PagedLog::Take BatchActor::in_this_life(PagedLog::Take take) const {
  return [life = std::weak_ptr{life_}, take = std::move(take)](std::vector<PagedLog::Page> pages) {
    if (!life.expired()) {
      take(std::move(pages));
    }
  };
}

void BatchActor::require(const std::string& to, const std::string& message) const {
  if (status_.id.empty()) {
    throw actors::Refusal{
        "there is no batch '" + key() + "': it was never submitted, or has expired",
        base::Errc::not_found};
  }
  // The client's rights were checked for these two names (G13).
  if ((!to.empty() || !message.empty()) && (to != status_.to || message != status_.message)) {
    throw actors::Refusal{fmt::format("the batch '{}' gives {} to '{}': choose another id", key(),
                                      status_.message, status_.to),
                          base::Errc::already_exists};
  }
}

control::BatchStatus BatchActor::status() const {
  control::BatchStatus present = status_;
  present.running = std::min<std::uint64_t>(outbox().running(), present.size - present.ended());
  if (!obstacle_.empty() && !present.is_cancelled && present.ended() < present.size) {
    present.failure = obstacle_;
  }
  return present;
}

/// Only before a handler gives jobs: the outbox cannot visit them until they are committed.
void BatchActor::look_for_obstacle() {
  if (now() < next_look_) {
    return;
  }
  next_look_ = now() + obstacle_look_interval;
  const auto obstacle = outbox().obstacle();
  if (!obstacle && paused_.size() > 0) {
    obstacle_ = fmt::format("jobs that pause after a failure: {}", paused_.size());
  } else if (!obstacle) {
    obstacle_.clear();
  } else if (obstacle->tag == 0) {
    obstacle_ = fmt::format("jobs wait for '{}': {}", status_.to, obstacle->reason);
  } else {
    obstacle_ =
        fmt::format("job {} is repeated after {} {}: {}", obstacle->tag - 1, obstacle->failures,
                    obstacle->failures == 1 ? "failure" : "failures", obstacle->reason);
  }
  obstacle_ = actors::cut_reason(obstacle_, failure_text_bytes_max);
}

// Requests.

void BatchActor::on_start() {
  if (!status_.id.empty()) {
    feed();
    set_reminder();
  }
}

void BatchActor::create(const control::SubmitBatch& part) {
  status_ = {.id = key(), .to = part.to, .message = part.message, .created = wall_now()};
  terms_ = {.attempts = part.attempts,
            .backoff = part.backoff,
            .timeout = part.timeout,
            .priority = part.priority,
            .key = part.key.empty() ? key() : part.key,
            .retention = part.retention,
            .is_typed = part.is_typed};
  // Pages of an expired batch with this id may still lie in the store.
  const auto life = status_.created.time_since_epoch() / std::chrono::milliseconds{1};
  inputs_ = {fmt::format("in-{:x}", life), input_page_bytes};
  results_ = {fmt::format("out-{:x}", life), result_page_bytes};
  failures_ = {fmt::format("failed-{:x}", life), result_page_bytes};
}

control::BatchSubmitted BatchActor::on(const control::SubmitBatch& part) {
  // A refusal undoes nothing, so all checks come before the first change.
  if (!outbox().has_values()) {
    throw actors::Refusal{"the store of this cluster cannot keep batches"};
  }
  if (status_.id.empty() || part.to.empty()) {
    check_first_part(part);
  } else {
    require(part.to, part.message);
  }
  const Submission::Step step = submission_.follow(part, status_.is_closed, labels_);
  if (status_.id.empty()) {
    create(part);
  } else {
    check_same_options(part, terms_, key());
    look_for_obstacle();
  }
  window_.note(outbox().load(), terms_.priority, now());
  for (std::size_t at = step.known; at < part.messages.size(); ++at) {
    const std::uint64_t index = status_.size++;
    if (paged_jobs() == 0 &&
        has_room(part.messages[at].size() > actors::LargeBody::inline_bytes_max)) {
      give(index, part.messages[at]);
    } else {
      inputs_.append(values(), paged_job(index, part.messages[at]));
    }
    submission_ = step.after;
  }
  inputs_.flush(values());
  status_.is_closed = status_.is_closed || part.is_last;
  go_on();
  labels_.note(part.label, step.after.text());
  return {step.after.text(), status(), true};
}

control::BatchStatus BatchActor::on(const control::ShowBatch& /*unused*/) {
  require({}, {});
  look_for_obstacle();
  return status();
}

control::BatchStatus BatchActor::on(const control::CancelBatch& m) {
  require(m.to, m.message);
  if (!status_.is_over()) {
    status_.is_closed = status_.is_cancelled = true;
    retried_tags_.clear();
    paused_.give_order(PausedJobs::Verb::cancel);
    outbox().cancel(status_.message, terms_.key);
    go_on();
  }
  return status();
}

control::BatchStatus BatchActor::on(const control::RetryBatch& m) {
  require(m.to, m.message);
  look_for_obstacle();
  failures_.flush(values());
  retried_failures_ = failures_.end;
  retried_results_ = results_.end;
  retried_tags_ = outbox().cancelled();
  if (status_.is_cancelled) {
    paused_.give_order(PausedJobs::Verb::renew);
  }
  status_.failed = 0;
  status_.failure.clear();
  status_.is_cancelled = false;
  go_on();
  return status();
}

void BatchActor::on(const LookAtBatch& /*unused*/) {
  if (status_.expires && *status_.expires <= wall_now()) {
    erase_state();
  } else if (status_.expires) {
    remind(*status_.expires, LookAtBatch{});
  } else {
    reminded_at_ = base::StateStore::never_due;
    go_on();
  }
}

control::BatchStatus BatchActor::on(const SteerPausedJobs& m) {
  require({}, {});
  paused_.give_order(m.cancels ? PausedJobs::Verb::cancel : PausedJobs::Verb::resume, m.failure);
  go_on();
  return status();
}

// Jobs.

std::uint64_t BatchActor::paged_jobs() const {
  return (inputs_.end - inputs_.begin) + (retried_failures_ - failures_.begin);
}

bool BatchActor::has_room(bool is_large) const {
  const actors::JobLoad load = outbox().load();
  // Beside a node of 0.2.0, all jobs that pause stay in memory.
  return window_.has_room(load, is_large) &&
         (load.paused < BatchWindow::jobs_max || system().core().has_waiting_lists());
}

void BatchActor::give(std::uint64_t index, base::ByteView body, const actors::JobPause* pause) {
  outbox().add(find<actors::Protocol<>>(status_.to),
               {.tag = index + 1,
                .type = status_.message,
                .body = {body.begin(), body.end()},
                .is_typed = terms_.is_typed,
                .saves_memory = window_.is_short(),
                .ended_pause = pause},
               options_of(terms_));
}

void BatchActor::count_stored_jobs() {
  const auto count = [this](StoredCount& shown, std::uint64_t jobs, actors::WorkState state) {
    if (std::exchange(shown.jobs, jobs) == jobs) {
      return;
    }
    constexpr std::uint64_t count_max = std::numeric_limits<std::uint32_t>::max();
    shown.ticket = jobs == 0
                       ? actors::WorkBook::Ticket{}
                       : system().core().observer().work().open(
                             status_.to, true,
                             status_.created.time_since_epoch() / std::chrono::milliseconds{1},
                             static_cast<std::uint32_t>(std::min(jobs, count_max)));
    shown.ticket.set(state);
  };
  const std::uint64_t failing = pauses_.tally.failing();
  count(paged_count_, paged_jobs() + paused_.size() - failing, actors::WorkState::waiting);
  count(paused_count_, failing, actors::WorkState::failing);
  // The outbox may be empty when the node dies (G19).
  values().set_has_work(paged_jobs() + paused_.size() > 0);
}

/// Reads the next jobs from the store, if they can go on.
void BatchActor::feed() {
  count_stored_jobs();
  // The job that ends the batch is still in the outbox.
  const actors::JobLoad load = status_.ended() < status_.size ? outbox().load() : actors::JobLoad{};
  window_.note(load, terms_.priority, now());
  outbox().set_pausing_max(system().core().has_waiting_lists()
                               ? window_.pausing_max(load)
                               : std::numeric_limits<std::size_t>::max());
  const base::WallTime time = paused_.size() > 0 ? wall_now() : base::WallTime{};
  paused_.note_time(time);
  const bool has_paused_jobs = paused_.has_next(time);
  if (paged_jobs() == 0 && !has_paused_jobs) {
    window_.rest();
    return;
  }
  if (is_feeding_) {
    return;
  }
  const bool may_cancel = status_.is_cancelled || paused_.may_cancel();
  const bool has_places = load.fresh <= window_.low_mark(load) && has_room();
  if (!has_places && !may_cancel) {
    // The call also tells the node's budget of the jobs that have begun.
    const std::size_t mark = window_.low_mark(load);
    outbox().call_at(load.fresh > mark ? std::optional{mark} : std::nullopt);
    return;
  }
  is_feeding_ = true;
  const std::size_t jobs = may_cancel ? BatchWindow::jobs_max : window_.room(load);
  const bool has_pages = paged_jobs() > 0 && (has_places || status_.is_cancelled);
  // They take turns, or jobs that fail again and again would keep all later ones out.
  were_paused_jobs_last_ = has_paused_jobs && !(has_pages && were_paused_jobs_last_);
  if (were_paused_jobs_last_) {
    read_paused_jobs(jobs);
  } else {
    read_pages(jobs);
  }
}

void BatchActor::read_pages(std::size_t jobs) {
  const bool is_retry = failures_.begin < retried_failures_;
  PagedLog& log = is_retry ? failures_ : inputs_;
  const auto take = [this, &log, until = is_retry ? retried_failures_ : inputs_.end](
                        const std::vector<PagedLog::Page>& pages) {
    is_feeding_ = false;
    feed_from(log, until, pages);
    go_on();
  };
  const std::size_t pages = std::clamp(1 + jobs / jobs_a_page_, pages_a_feed_min, pages_a_feed_max);
  log.read(values(), log.begin, pages, in_this_life(take), terms_.priority);
}

void BatchActor::feed_from(PagedLog& log, std::uint64_t until,
                           const std::vector<PagedLog::Page>& pages) {
  if (pages.empty()) {
    throw_missing_page();
  }
  window_.note(outbox().load(), terms_.priority, now());
  if (pages.size() > 1) {
    jobs_a_page_ = pages[1].end - pages[0].end;
  }
  for (auto page = pages.begin(); page != pages.end() && log.begin < until; ++page) {
    for (const base::ByteView record : records_from(*page, log.begin)) {
      if (!status_.is_cancelled && !has_room()) {
        return;
      }
      const PagedJob job = base::from_wire<PagedJob>(record).value();
      // A job that was cancelled while it waited never begins (G20).
      if (status_.is_cancelled) {
        add_result(job.index, job.body, {.reason = actors::Undelivered::Reason::cancelled});
      } else {
        give(job.index, job.body);
      }
      ++log.begin;
    }
    log.pop(values(), *page);
  }
}

void BatchActor::on_paused(std::uint64_t tag, base::ByteView message,
                           const actors::JobPause& pause) {
  paused_.add(values(), {tag - 1, {message.begin(), message.end()}, pause});
  go_on();
}

void BatchActor::read_paused_jobs(std::size_t jobs) {
  actors::DeferredValues::Query query = paused_.begin_read(jobs + 1);
  query.priority = terms_.priority;
  values().read(std::move(query), [this, life = std::weak_ptr{life_}](const auto& found) {
    if (life.expired()) {
      return;
    }
    is_feeding_ = false;
    window_.note(outbox().load(), terms_.priority, now());
    if (!paused_.take(values(), found, wall_now(),
                      std::bind_front(&BatchActor::take_paused_job, this))) {
      throw_missing_page();
    }
    go_on();
  });
}

bool BatchActor::take_paused_job(const PausedJobs::Job& job, PausedJobs::Verb verb) {
  if (status_.is_cancelled || verb == PausedJobs::Verb::cancel) {
    add_result(job.index, job.body, {.reason = actors::Undelivered::Reason::cancelled});
    actors::WorkBook& book = system().core().observer().work();
    book.open(status_.to, true, job.pause.added_ms).end(actors::WorkOutcome::cancelled);
    return true;
  }
  if (!has_room()) {
    return false;
  }
  give(job.index, job.body, verb == PausedJobs::Verb::renew ? nullptr : &job.pause);
  return true;
}

void BatchActor::on_ended(std::uint64_t tag, base::ByteView message,
                          const actors::DeliveryEnd& end) {
  const bool is_retried = retried_tags_.erase(tag) > 0;
  // A retry covers each job that was cancelled before it, however long that job takes to end. The
  // batch may be cancelled again by a node of an earlier release, which leaves the tags as they
  // are.
  if (is_retried && !end.is_reply && end.reason == actors::Undelivered::Reason::cancelled &&
      !status_.is_cancelled) {
    give(tag - 1, message);
  } else {
    add_result(tag - 1, message, end);
  }
  go_on();
}

void BatchActor::add_result(std::uint64_t index, base::ByteView message,
                            const actors::DeliveryEnd& end) {
  using Reason = actors::Undelivered::Reason;
  control::BatchResult result{.position = results_.end, .index = index};
  if (end.is_reply) {
    result.reply.assign(end.reply.begin(), end.reply.end());
    ++status_.replied;
  } else {
    result.reason = to_string(end.reason);
    result.why = end.reason == Reason::cancelled ? "it was cancelled" : end.why;
    result.code = end.code;
    ++status_.failed;
    if (end.reason != Reason::cancelled) {
      status_.failure = actors::cut_reason(end.why, failure_text_bytes_max);
    }
    failures_.append(values(), paged_job(index, message));
  }
  results_.append(values(), base::to_wire(result));
}

/// After each change.
void BatchActor::go_on() {
  feed();
  const std::uint64_t open = status_.size - status_.ended();
  if (open > 0 && status_.expires) {
    status_.expires.reset();
    cancel_reminder<LookAtBatch>();  // each save would write it again
  } else if (open == 0 && !status_.expires) {
    status_.expires = wall_now() + terms_.retention;
    remind(*status_.expires, LookAtBatch{});
  }
  set_reminder();
  answer_readers();
}

/// For the first of the jobs that pause in the store. One whose time has come waits for room.
void BatchActor::set_reminder() {
  if (paused_.size() == 0) {
    reminded_at_ = base::StateStore::never_due;
  } else if (const base::WallTime next = paused_.next_time();
             next != reminded_at_ && next > wall_now()) {
    reminded_at_ = next;
    remind(next, LookAtBatch{});
  }
}

// Results.

void BatchActor::on(const control::ReadBatch& m, actors::ReplyTo<control::BatchResults> reply) {
  require(m.to, m.message);
  if (m.from > results_.end) {
    throw actors::Refusal{fmt::format("the batch has {} results so far, and none at position {}",
                                      results_.end, m.from),
                          base::Errc::invalid_argument};
  }
  look_for_obstacle();
  if (!m.waits || m.from < results_.end || status_.is_over() || readers_.size() >= readers_max) {
    answer({m, std::move(reply)});
    return;
  }
  readers_.push_back({m, std::move(reply)});
  if (!std::exchange(wakes_readers_, true)) {
    (void)after(reader_wait, WakeBatchReaders{});
  }
}

void BatchActor::on(const WakeBatchReaders& /*unused*/) {
  wakes_readers_ = false;
  answer_readers();
}

void BatchActor::answer_readers() {
  for (Reader& reader : std::exchange(readers_, {})) {
    answer(std::move(reader));
  }
}

void BatchActor::answer(Reader reader) {
  if (reader.request.from >= results_.paged) {
    answer_from(reader, {});
    return;
  }
  const auto held = std::make_shared<Reader>(std::move(reader));
  const std::size_t limit = held->request.limit;
  results_.read(values(), held->request.from,
                limit == 0 ? pages_an_answer : std::min(limit, pages_an_answer),
                in_this_life([this, held](const std::vector<PagedLog::Page>& pages) {
                  if (pages.empty()) {
                    throw_missing_page();
                  }
                  answer_from(*held, pages);
                }));
}

/// The reply waits for the store like any other, so a reader sees no result that a death could
/// undo.
void BatchActor::answer_from(Reader& reader, const std::vector<PagedLog::Page>& pages) {
  const std::uint32_t limit = reader.request.limit;
  const std::size_t count_max = limit == 0 ? results_an_answer : std::min(limit, results_an_answer);
  control::BatchResults reply{.next = reader.request.from, .status = status()};
  std::size_t bytes = 0;
  const auto take_all = [&](const PagedLog::Page& page) {
    for (const base::ByteView record : records_from(page, reply.next)) {
      if (reply.results.size() == count_max ||
          (!reply.results.empty() && bytes + record.size() > bytes_an_answer)) {
        return false;
      }
      auto result = base::from_wire<control::BatchResult>(record).value();
      if (++reply.next > retried_results_ || result.reason.empty()) {
        bytes += record.size();
        reply.results.push_back(std::move(result));
      }
    }
    return true;
  };
  if (std::ranges::all_of(pages, take_all) && reply.next >= results_.paged &&
      reply.next < results_.end) {
    (void)take_all({results_.end, results_.tail});
  }
  reply.is_over = status_.is_over() && reply.next == results_.end;
  reader.reply.send(std::move(reply));
}

}  // namespace troupe::node
