#include "jobs/admin/awake_senders.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "actors/activation.hpp"
#include "actors/coroutine/pause.hpp"
#include "actors/durable/outbox.hpp"
#include "actors/durable/reminders.hpp"
#include "actors/durable/state_keeper.hpp"
#include "actors/system/observer.hpp"
#include "base/check.hpp"
#include "jobs/admin/work_findings.hpp"
#include "jobs/batch/batch_actor.hpp"
#include "jobs/batch/job_status.hpp"

namespace troupe::node {

namespace {

constexpr std::size_t open_visits_min = 64;
constexpr std::size_t open_visits_max = 2'048;
constexpr base::Duration visit_timeout = std::chrono::seconds{1};
constexpr base::Duration visit_check_interval = std::chrono::milliseconds{1};
constexpr base::Duration awake_senders_kept = std::chrono::seconds{30};

using AwakeSender = AwakeSenders::Sender;

/// Sorted by name.
std::vector<AwakeSender> list_senders(actors::ActorSystem& system,
                                      const std::function<bool(const std::string&)>& is_wanted) {
  std::vector<AwakeSender> senders;
  (void)system.visit_actors(0, actors::ActorSystem::actors_max, [&](actors::Activation each) {
    const base::ActorId actor = each.id();
    if (!actor || !each.identity().has_state) {
      return;
    }
    std::string name = each.cluster_name(actor);
    const bool has_name = !name.empty();
    if (!has_name) {
      name = actors::receiver_key(system.ref_of(actor));
    }
    if (is_wanted(name)) {
      senders.push_back({std::move(name), actor, has_name});
    }
  });
  std::ranges::sort(senders, {}, &AwakeSender::name);
  return senders;
}

std::span<const AwakeSender> senders_from_page(const AwakeSenders::List& all,
                                               const WorkSelection& selection) {
  const auto first = std::ranges::partition_point(
      all, [&](const AwakeSender& sender) { return selection.is_before_page(sender.name); });
  return std::span{all}.subspan(static_cast<std::size_t>(first - all.begin()));
}

/// A name does not tell its pool. So a sample would miss the few batches of a small one.
bool samples_awake_batches(actors::ActorSystem& system, const ScanWork& request) {
  const std::string& receiver = request.filter.receiver;
  if (request.sleeping_max == 0 || !request.after.empty() ||
      request.filter != control::WorkFilter{.receiver = receiver}) {
    return false;
  }
  const auto is_large = [&](const actors::WorkFigures& of) {
    return of.receiver == receiver &&
           of.jobs_in(base::JobState::waiting) + of.jobs_in(base::JobState::failing) >
               overview_batch_senders_max;
  };
  return receiver.empty() ||
         std::ranges::any_of(system.core().observer().work().all_figures(), is_large);
}

/// A page is often full after as many senders as it has rows. So only few visits go beyond these,
/// until the page turns out to need more.
std::size_t visits_at_once(const ScanWork& request, std::size_t begun) {
  if (request.verb != WorkVerb::list || request.with_totals || begun < request.limit) {
    return open_visits_max;
  }
  return std::clamp(begun - request.limit, open_visits_min, open_visits_max);
}

/// What the turns of the senders share with the coroutine that waits for them. Thread-safe.
class SenderScan {
 public:
  enum class Step : std::uint8_t { open, visiting, storing, done, lost };
  struct Progress {
    std::size_t ended = 0;
    std::size_t begun = 0;  ///< visiting or storing
  };

  SenderScan(actors::ActorSystem& system, AwakeSenders& awake, ScanWork request)
      : selection(std::move(request), system.clock().wall_now()),
        listed(awake.list(system, selection)),
        senders(senders_from_page(*listed, selection)),
        findings_(selection),
        steps_(senders.size(), Step::open) {}

  /// Empty if the scan is over.
  std::optional<WorkFindings> begin(std::size_t at) {
    const base::MutexLock lock{mutex_};
    if (is_over_) {
      return std::nullopt;
    }
    TROUPE_CHECK(steps_[at] == Step::open, "a scan visits a sender twice");
    step(at, Step::visiting);
    return findings_.fork();
  }
  /// False if the scan is over: its reply has told that this sender is unchanged.
  [[nodiscard]] bool begin_change(std::size_t at) {
    const base::MutexLock lock{mutex_};
    TROUPE_CHECK(steps_[at] == Step::visiting, "a sender changes outside of its visit");
    step(at, Step::storing);
    return !is_over_;
  }
  void add(std::size_t at, WorkFindings&& part) {
    const std::uint64_t hash = sender_hash(senders[at].name);
    const base::MutexLock lock{mutex_};
    if (!is_over_) {
      findings_.add(std::move(part));
      base::put_fixed(visited_, hash);
      step(at, Step::done);
    }
  }
  /// The sender's turn has let go of the visit. Without add(), it has nothing to tell.
  void leave(std::size_t at) {
    const base::MutexLock lock{mutex_};
    step(at, steps_[at] == Step::storing ? Step::lost : Step::done);
    ++progress_.ended;
  }

  [[nodiscard]] bool wants(std::size_t at) const {
    const base::MutexLock lock{mutex_};
    return at < senders.size() && findings_.wants_sender(senders[at].name);
  }
  [[nodiscard]] Progress progress() const {
    const base::MutexLock lock{mutex_};
    return progress_;
  }
  [[nodiscard]] ScanResult finish(const std::string& node, bool has_store);

  const WorkSelection selection;
  const std::shared_ptr<const AwakeSenders::List> listed;
  const std::span<const AwakeSender> senders;

 private:
  void step(std::size_t at, Step next) TROUPE_REQUIRES(mutex_) {
    const auto has_begun = [](Step one) { return one == Step::visiting || one == Step::storing; };
    progress_.begun += has_begun(next) ? 1 : 0;
    progress_.begun -= has_begun(std::exchange(steps_[at], next)) ? 1 : 0;
  }

  mutable base::Mutex mutex_;
  WorkFindings findings_ TROUPE_GUARDED_BY(mutex_);
  std::vector<Step> steps_ TROUPE_GUARDED_BY(mutex_);
  base::Bytes visited_ TROUPE_GUARDED_BY(mutex_);
  Progress progress_ TROUPE_GUARDED_BY(mutex_);
  bool is_over_ TROUPE_GUARDED_BY(mutex_) = false;
};

ScanResult SenderScan::finish(const std::string& node, bool has_store) {
  const base::MutexLock lock{mutex_};
  is_over_ = true;
  std::size_t silent = 0;
  const AwakeSender* example = nullptr;
  for (std::size_t at = 0; at < senders.size() && findings_.wants_sender(senders[at].name); ++at) {
    if (steps_[at] != Step::done && !(has_store && senders[at].has_name) && silent++ == 0) {
      example = &senders[at];
    }
  }
  ScanResult result = findings_.take_result();
  result.visited = std::move(visited_);
  if (example != nullptr) {
    result.page.unknown.push_back(
        fmt::format("senders on {} did not answer: {}, such as '{}'", node, silent, example->name));
  }
  if (const auto storing = std::ranges::count(steps_, Step::storing); storing > 0) {
    result.page.unknown.push_back(fmt::format(
        "the store has not yet confirmed the changes of senders on {}: {}", node, storing));
  }
  return result;
}

/// One sender's part. Its functions run in that sender's turn, which may also drop them.
class SenderVisit : public std::enable_shared_from_this<SenderVisit> {
 public:
  SenderVisit(std::shared_ptr<SenderScan> scan, std::size_t at) : scan_(std::move(scan)), at_(at) {}
  ~SenderVisit() { scan_->leave(at_); }
  SenderVisit(const SenderVisit&) = delete;
  SenderVisit& operator=(const SenderVisit&) = delete;

  void run();

 private:
  void select(const actors::Outbox& outbox, const BatchActor* batch, base::TimePoint now);
  void select(const actors::Reminders& reminders);
  [[nodiscard]] std::uint64_t change(actors::WorkTables& tables) const;

  const std::shared_ptr<SenderScan> scan_;
  const std::size_t at_;
  WorkFindings part_{scan_->selection};
  std::vector<actors::OutboxItem::Key> item_keys_;
  std::vector<std::string> reminder_keys_;
  std::vector<std::uint64_t> retried_jobs_;  ///< see BatchFields::retried_tags
};

void SenderVisit::run() {
  const auto sender = actors::Activation::current();
  if (sender.state() == nullptr) {
    return;
  }
  actors::StateKeeper& state = *sender.state();
  const WorkSelection& selection = scan_->selection;
  const bool is_batch = is_batch_name(scan_->senders[at_].name);
  // Only the store knows the work of an actor that loads, and the fields of a batch that has
  // stopped.
  if (!state.status().is_loaded || (is_batch && sender.object() == nullptr) ||
      (selection.changes() && !sender.status().is_alive)) {
    return;
  }
  if (state.status().due == base::StateStore::never_due && selection.request().senders.empty()) {
    return;
  }
  std::optional<WorkFindings> empty = scan_->begin(at_);
  if (!empty) {
    return;
  }
  part_ = std::move(*empty);
  if (const actors::WorkTables* const tables = state.used_tables()) {
    if (const auto* outbox = tables->find<actors::Outbox>(); outbox && selection.wants_outbox()) {
      select(*outbox, is_batch ? dynamic_cast<const BatchActor*>(sender.object()) : nullptr,
             sender.system().clock().now());
    }
    if (const auto* reminders = tables->find<actors::Reminders>();
        reminders && selection.wants_reminders_of(scan_->senders[at_].name)) {
      select(*reminders);
    }
  }
  if (item_keys_.empty() && reminder_keys_.empty()) {
    scan_->add(at_, std::move(part_));
  } else if (scan_->begin_change(at_)) {
    part_.set_changed(change(state.tables()));
    // These would run again when they have stopped, and only a handler of their batch can change
    // that.
    for (const std::uint64_t index : retried_jobs_) {
      (void)actors::ActorRef<BatchActor>{sender.ref()}.tell(
          control::SteerJob{.index = index, .cancels = true});
    }
    state.call_when_stored(
        [self = shared_from_this()] { self->scan_->add(self->at_, std::move(self->part_)); });
    state.save_entries();
  }
}

void SenderVisit::select(const actors::Outbox& outbox, const BatchActor* batch,
                         base::TimePoint now) {
  const WorkSelection& selection = scan_->selection;
  WorkId id{.sender = scan_->senders[at_].name};
  const actors::AnyRef* last = nullptr;
  std::string receiver;
  const auto take = [&](const actors::OutboxItem& item, std::string_view offer_failure) {
    id.serial = item.entry.content.key.serial();
    if (!part_.wants(id)) {
      return !part_.is_behind(id);
    }
    if (last == nullptr || *last != item.entry.to) {
      last = &item.entry.to;
      receiver = actors::receiver_key(*last);
    }
    control::WorkRow row = selection.row_of(id, receiver, item.entry);
    if (batch != nullptr) {
      note_batch(batch->fields(), item.entry.terms.tag, selection.now(), row);
    }
    const auto pause = std::max(item.resume_at, now) - now;
    row.next_ms = std::chrono::ceil<std::chrono::milliseconds>(pause).count();
    if (!offer_failure.empty()) {
      row.failure = offer_failure;
    }
    // The run may be newer than the list of runs, or on a node that has not answered.
    if (phase_of(row) == JobState::running && row.running_ms < 0 &&
        item.running_since != base::time_never) {
      row.running_ms = (now - std::min(item.running_since, now)) / std::chrono::milliseconds{1};
    }
    const bool is_changed =
        selection.changes() && (selection.would_change(row) || !offer_failure.empty());
    if (!part_.offer(id, std::move(row))) {
      return true;
    }
    if (is_changed) {
      item_keys_.push_back(item.key());
      if (batch != nullptr && selection.request().verb == WorkVerb::cancel &&
          batch->fields().retried_tags.contains(item.entry.terms.tag)) {
        retried_jobs_.push_back(item.entry.terms.tag - 1);
      }
    }
    if (part_.wants_body()) {
      part_.set_body(item.entry.content.body, item.entry.setbacks.attempts);
    }
    return true;
  };
  outbox.visit(take, selection.first_serial_of(id.sender));
}

void SenderVisit::select(const actors::Reminders& reminders) {
  const WorkSelection& selection = scan_->selection;
  WorkId id{.sender = scan_->senders[at_].name, .part = WorkId::Part::reminder};
  reminders.visit([&](const std::string& key, const actors::ReminderEntry& entry, bool is_running) {
    id.reminder.assign(key, actors::ReminderEntry::prefix.size());
    if (!part_.wants(id)) {
      return;
    }
    control::WorkRow row = selection.row_of(id, entry);
    if (is_running) {
      row.state = to_string(JobState::running);
    }
    const bool is_changed = selection.changes() && selection.would_change(row);
    if (!part_.offer(id, std::move(row))) {
      return;
    }
    if (is_changed) {
      reminder_keys_.push_back(key);
    }
    if (part_.wants_body()) {
      part_.set_body(entry.message_body(), entry.runs);
    }
  });
}

std::uint64_t SenderVisit::change(actors::WorkTables& tables) const {
  const WorkVerb verb = scan_->selection.request().verb;
  const bool cancels = verb == WorkVerb::cancel;
  std::uint64_t count = 0;
  for (const actors::OutboxItem::Key& key : item_keys_) {
    auto& outbox = tables.get<actors::Outbox>();
    count += (cancels ? outbox.cancel(key) : outbox.retry(key)) ? 1 : 0;
  }
  for (const std::string& key : reminder_keys_) {
    auto& reminders = tables.get<actors::Reminders>();
    if (verb == WorkVerb::run) {
      count += reminders.run_now(key) ? 1 : 0;
    } else {
      count += (cancels ? reminders.drop(key) : reminders.retry(key)) ? 1 : 0;
    }
  }
  return count;
}

}  // namespace

std::shared_ptr<const AwakeSenders::List> AwakeSenders::list(actors::ActorSystem& system,
                                                             const WorkSelection& selection) {
  const ScanWork& request = selection.request();
  is_sample_ = false;
  if (samples_awake_batches(system, request)) {
    std::set<std::string_view> running;
    for (std::size_t at = 0; at < std::min(request.runs.size(), overview_batch_senders_max); ++at) {
      running.insert(request.runs[at].sender);
    }
    std::size_t batches = 0;
    List sample = list_senders(system, [&](const std::string& name) {
      return !is_batch_name(name) || running.contains(name) ||
             ++batches <= overview_batch_senders_max;
    });
    is_sample_ = batches > overview_batch_senders_max;
    kept_.reset();
    return std::make_shared<const List>(std::move(sample));
  }
  if (request.verb != WorkVerb::list || !request.filter.ids.empty() || !request.senders.empty()) {
    return std::make_shared<const List>(list_senders(
        system, [&](const std::string& name) { return selection.wants_sender(name); }));
  }
  // A sender that has started or moved since the first page is read from the store.
  std::shared_ptr<const List> all = kept_.lock();
  if (!all || request.after.empty() || filter_ != request.filter) {
    filter_ = request.filter;
    kept_ = all = std::make_shared<const List>(
        list_senders(system, [this](const std::string& name) { return filter_.has_sender(name); }));
    (void)system.timers().cancel(timer_);
    timer_ = system.timers().add(system.clock().now() + awake_senders_kept, [all] {});
  }
  return all;
}

actors::Task<ScanResult> scan_awake_senders(actors::ActorSystem& system, AwakeSenders& awake,
                                            ScanWork request, bool has_store) {
  const base::Clock& clock = system.clock();
  const base::TimePoint deadline = clock.now() + std::chrono::milliseconds{request.wait_ms};
  const auto scan = std::make_shared<SenderScan>(system, awake, std::move(request));
  const bool is_sample = awake.is_sample();
  std::size_t begun = 0;
  std::size_t ended = 0;
  base::TimePoint advanced_at = clock.now();
  for (;;) {
    const SenderScan::Progress progress = scan->progress();
    // A sender with a million jobs, or with a slow store, is not silent.
    if (std::exchange(ended, progress.ended) != progress.ended || progress.begun > 0) {
      advanced_at = clock.now();
    }
    for (; begun - ended < visits_at_once(scan->selection.request(), begun) && scan->wants(begun);
         ++begun) {
      system.run_in_turn(scan->senders[begun].actor,
                         [visit = std::make_shared<SenderVisit>(scan, begun)] { visit->run(); });
    }
    if (begun == ended || clock.now() >= std::min(deadline, advanced_at + visit_timeout)) {
      ScanResult result = scan->finish(system.node().name, has_store);
      result.page.is_partial = is_sample;
      co_return result;
    }
    actors::detail::Pause pause{visit_check_interval};
    co_await pause;
  }
}

}  // namespace troupe::node
