#include "jobs/admin/scatter_gather.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <optional>
#include <tuple>
#include <utility>

#include "actors/jobs/run_tracker.hpp"
#include "actors/observe/work_counters.hpp"
#include "jobs/admin/mark_walk.hpp"
#include "jobs/admin/stored_batches.hpp"
#include "jobs/batch/job_phase.hpp"

namespace troupe::node {

namespace {

using std::chrono::milliseconds;

constexpr base::Duration listed_senders_kept = std::chrono::seconds{30};
constexpr base::Duration paged_jobs_wait_min = milliseconds{250};
constexpr base::Duration waking_interval = milliseconds{50};
constexpr std::size_t woken_at_once_max = 1'000;
constexpr std::size_t sampled_sleepers_of_pool = 50;
constexpr std::array sampled_mark_states{JobState::waiting, JobState::failing};

/// Whether control::WorkLoad counts the same jobs as the totals of this request.
bool has_counted_totals(const ScanWork& request) {
  const std::string& receiver = request.filter.receiver;
  const control::WorkFilter wide{.kind = request.filter.kind.empty() ? "" : "job",
                                 .receiver = receiver};
  // It does not tell the pools of a pattern apart.
  return request.with_totals && request.after.empty() && request.filter == wide &&
         (receiver.empty() || actors::WorkCounters::group_of(receiver, true) == receiver);
}

}  // namespace

ScatterGather::ScatterGather(actors::ActorSystem& system, WorkDesk::View view, Listed& listed,
                             ScanWork request)
    : system_(system),
      view_(std::move(view)),
      listed_(listed),
      selection_(std::move(request), system.clock().wall_now()) {}

void ScatterGather::add(ScanResult part) {
  for (std::size_t at = 0; at + 8 <= part.visited.size(); at += 8) {
    visited_.insert(base::get_fixed<std::uint64_t>(&part.visited[at]));
  }
  std::ranges::move(part.page.unknown, std::back_inserter(unknown_));
  is_partial_ = is_partial_ || part.page.is_partial;
  findings_.add(std::move(part));
}

actors::Task<ScanResult> ScatterGather::run(actors::ActorSystem& system, WorkDesk::View view,
                                            Listed& listed, ScanWork request) {
  const control::RunningJobs question{request.filter.receiver, control::work_rows_max};
  auto asking = ask_node(view.own_control, question);
  std::optional<actors::Ask<control::WorkLoadReply>> counting;
  if (has_counted_totals(request)) {
    counting.emplace(
        ask_node(view.own_control, control::WorkLoad{.receiver = request.filter.receiver}));
  }
  auto told = co_await std::move(asking);
  control::RunningJobsReply running = told.value_or({});
  request.runs = std::move(running.jobs);
  // A node that is silent now would hold up the scan for much longer.
  std::erase_if(view.peers, [&](const WorkDesk::Peer& peer) {
    return std::ranges::count(running.unanswered, peer.node) > 0;
  });

  ScatterGather whole{system, std::move(view), listed, std::move(request)};
  whole.unanswered_ = std::move(running.unanswered);
  ScanResult result = co_await whole.visit_all();
  if (counting) {
    const auto load = co_await std::move(*counting);
    if (load.ok()) {
      whole.add_counts(result.page, *load);
    } else {
      result.page.partial.push_back({"node", "the nodes have not told their counts in time"});
    }
  }
  whole.add_pauses(result.page);
  co_return result;
}

actors::Task<ScanResult> ScatterGather::visit_all() {
  ScanWork request = selection_.request();
  const milliseconds wait{request.wait_ms};
  deadline_ = now() + wait;
  if (is_list()) {
    request.wait_ms = std::max(request.wait_ms, scan_wait_default_ms);
    // Senders are spread evenly, so each node has about its share of a large page.
    const auto nodes = static_cast<std::uint32_t>(std::max<std::size_t>(view_.peers.size(), 1));
    request.limit = std::min(request.limit, request.limit / nodes + 200);
  }
  co_await ask_nodes(std::move(request));
  if (is_list()) {
    deadline_ = now() + wait;
  }
  co_await read_other_senders();
  co_await count_paged_jobs();
  co_await change_other_senders();

  ScanResult result = findings_.take_result();
  if (result.untimed > 0) {
    unknown_.push_back(fmt::format("jobs run for a time that their workers' nodes did not tell: {}",
                                   result.untimed));
  }
  result.page.unanswered = std::move(unanswered_);
  result.page.unknown = std::move(unknown_);
  result.page.is_partial = is_partial_;
  co_return result;
}

actors::Task<> ScatterGather::ask_nodes(ScanWork request) {
  const std::vector<WorkDesk::Peer> peers = std::exchange(view_.peers, {});
  std::vector<actors::Ask<ScanResult>> asks;
  asks.reserve(peers.size());
  for (const WorkDesk::Peer& peer : peers) {
    asks.push_back(
        ask_node(peer.control, request, milliseconds{request.wait_ms} + scan_answer_time));
  }
  for (std::size_t i = 0; i < peers.size(); ++i) {
    auto told = co_await std::move(asks[i]);
    if (told.ok()) {
      add(std::move(told).value());
      view_.peers.push_back(peers[i]);
    } else {
      unanswered_.push_back(peers[i].node);
    }
  }
}

/// Those that may have selected work, and that no node has visited: they sleep, or are busy, or
/// their node does not answer.
actors::Task<StoredSenders> ScatterGather::list_other_senders(const StoredValues& store) {
  const ScanWork& request = selection_.request();
  std::shared_ptr<const StoredSenders> all = listed_.senders.lock();
  if (!request.filter.ids.empty()) {
    StoredSenders named;
    for (const std::string& id : request.filter.ids) {
      named.push_back({WorkId::parse(id).value_or(WorkId{}).sender, true});
    }
    sort_senders(named);
    all = std::make_shared<const StoredSenders>(std::move(named));
  } else if (!request.filter.batch.empty()) {
    all = std::make_shared<const StoredSenders>(
        StoredSenders{{control::batch_prefix + request.filter.batch, true}});
  } else if (!all || request.after.empty() || listed_.filter != request.filter ||
             listed_.sleeping_max != request.sleeping_max) {
    auto listed = co_await list_stored_senders(
        store, selection_.due_until(), request.filter.sender_prefix(), request.sleeping_max);
    if (!listed.ok()) {
      unknown_.push_back("the store has not told the work of sleeping or busy senders: " +
                         listed.error().context);
      is_late_ = true;
      co_return StoredSenders{};
    }
    all = std::make_shared<const StoredSenders>(std::move(listed).value());
    if (is_list()) {
      (void)system_.timers().cancel(listed_.timer);
      listed_ = {request.filter, request.sleeping_max, all,
                 system_.timers().add(now() + listed_senders_kept, [all] {})};
    }
  }
  is_partial_ = is_partial_ || (request.sleeping_max != 0 && all->size() >= request.sleeping_max);
  if (is_partial_ && has_counted_totals(request)) {
    StoredSenders sample = co_await sample_batches(store, *all);
    all = std::make_shared<const StoredSenders>(std::move(sample));
  }
  stored_ = all;
  StoredSenders others;
  auto at = std::ranges::partition_point(
      *all, [&](const auto& sender) { return selection_.is_before_page(sender.name); });
  for (; at != all->end() && findings_.wants_sender(at->name); ++at) {
    const StoredSender& sender = *at;
    if (selection_.wants_sender(sender.name) && !has_visited(sender.name) &&
        ((sender.may_have_outbox && selection_.wants_outbox()) ||
         selection_.wants_reminders_of(sender.name))) {
      others.push_back(sender);
    }
  }
  co_return others;
}

/// Keeps only some of the batches, and adds sleepers of each pool, so that a large one hides none.
actors::Task<StoredSenders> ScatterGather::sample_batches(const StoredValues& store,
                                                          StoredSenders all) {
  if (!store.has_all_marks()) {
    co_return all;
  }
  std::size_t batches = 0;
  std::erase_if(all, [&](const StoredSender& sender) {
    return is_batch_name(sender.name) && ++batches > overview_batch_senders_max;
  });
  for (const base::JobState state : sampled_mark_states) {
    const MarkWalk walk{store, selection_.request().filter.receiver, state};
    auto sampling = walk.sample({sampled_sleepers_of_pool, overview_batch_senders_max});
    const auto marks = co_await std::move(sampling);
    for (std::size_t at = 0; marks.ok() && at < marks->size(); ++at) {
      all.push_back({marks->at(at).row.sender, true});
    }
  }
  sort_senders(all);
  co_return all;
}

actors::Task<> ScatterGather::read_other_senders() {
  if (!view_.store_failure.empty()) {
    unknown_.push_back("the store cannot be opened: " + view_.store_failure);
  }
  if (!view_.has_store) {
    co_return;
  }
  const StoredValues store{system_, view_.store, deadline_};
  const StoredSenders others = co_await list_other_senders(store);
  const auto take = [this](const StoredSender& sender, WorkFindings&& found) {
    // Only the actor may change its state. It counts its work then.
    if (selection_.changes() && found.changed() > 0) {
      to_wake_.push_back(sender.name);
    } else {
      findings_.add(std::move(found));
    }
  };
  const SendersRead outcome = co_await read_stored_senders(store, others, findings_, take);
  if (outcome.failed > 0) {
    unknown_.push_back(
        fmt::format("states that cannot be read: {}, such as {}", outcome.failed, outcome.failure));
  }
  if (!outcome.is_late) {
    co_return;
  }
  is_late_ = true;
  const bool goes_on = is_list() && outcome.ended > 0;
  if (goes_on) {
    findings_.end_at({.sender = others[outcome.ended - 1].name, .part = WorkId::Part::end});
  }
  if (!goes_on || selection_.request().with_totals) {
    unknown_.push_back(fmt::format(
        "sleeping or busy senders that the store has not read in time: {}, from '{}' on",
        others.size() - outcome.ended, others[outcome.ended].name));
  }
}

/// Only a window of a batch's jobs is in its outbox. The totals have the others too.
actors::Task<> ScatterGather::count_paged_jobs() {
  if (!is_list() || !stored_ || !selection_.wants_backoff_jobs()) {
    co_return;
  }
  // Sleeping senders may have used up the time.
  const base::TimePoint deadline = std::max(deadline_, now() + paged_jobs_wait_min);
  const StoredValues store{system_, view_.store, deadline};
  const SelectedBatches selected = co_await select_batches(store, *stored_, selection_);
  selected.add_gaps(unknown_);
  is_late_ = is_late_ || selected.failure.has_value();
  for (const BatchMatch& batch : selected.batches) {
    for (const auto& [row, count] : batch.groups) {
      findings_.count_stored(row, count);
    }
  }
}

actors::Task<> ScatterGather::change_other_senders() {
  while (!to_wake_.empty() && now() < deadline_) {
    const auto batch_end =
        to_wake_.begin() + std::min<std::ptrdiff_t>(std::ssize(to_wake_), woken_at_once_max);
    ScanWork request = selection_.request();
    request.senders.assign(to_wake_.begin(), batch_end);
    std::ranges::sort(request.senders);
    request.wait_ms = static_cast<std::uint32_t>((deadline_ - now()) / milliseconds{1});
    co_await ask_nodes(request);
    const std::size_t done =
        std::erase_if(to_wake_, [&](const std::string& name) { return has_visited(name); });
    if (done == 0) {
      actors::detail::Pause pause{waking_interval};
      co_await pause;
    }
  }
  if (!to_wake_.empty()) {
    unknown_.push_back(fmt::format(
        "senders that are busy or did not start, so their work may be unchanged: {}, such as '{}'",
        to_wake_.size(), to_wake_.front()));
  }
}

void ScatterGather::add_counts(control::WorkPage& page, const control::WorkLoadReply& load) const {
  // A request that has read all senders is exact, also beside a silent node.
  const bool is_sample = is_partial_ || is_late_;
  page.has_true_totals = is_sample && load.partial.empty();
  page.age_ms = load.age_ms;
  page.partial = load.partial;
  std::erase_if(page.partial, [&](const auto& gap) { return gap.code == "grouped" && !is_sample; });
  page.missing_index = load.missing_index;
  const auto open_of = [](const control::WorkTotal& of) {
    return static_cast<std::int64_t>(of.waiting + of.running + of.failing + of.scheduled +
                                     of.blocked);
  };
  for (const control::ReceiverLoad& pool : load.receivers) {
    const auto at = std::ranges::find_if(page.receivers, [&](const control::WorkTotal& total) {
      return total.receiver == pool.receiver && total.kind == "job";
    });
    control::WorkTotal total =
        at != page.receivers.end() ? *at : control::WorkTotal{pool.receiver, "job"};
    const control::WorkTotal counted{pool.receiver,  "job",        pool.waiting + pool.paused,
                                     pool.running,   pool.failing, total.overdue,
                                     pool.oldest_ms, pool.paused,  pool.scheduled,
                                     pool.blocked};
    // Of two lower bounds, the higher one is nearer to the truth.
    if (pool.is_pool && is_sample && (page.has_true_totals || open_of(counted) > open_of(total))) {
      page.total += open_of(counted) - open_of(total);
      total = counted;
    }
    total.behind_failure = std::min(pool.behind_failure, total.blocked);
    total.failed = pool.failed;
    if (at != page.receivers.end()) {
      *at = std::move(total);
    } else if (open_of(total) > 0 || total.failed > 0) {
      page.receivers.push_back(std::move(total));
    }
  }
  std::ranges::sort(page.receivers, {}, [](auto& of) { return std::tie(of.receiver, of.kind); });
}

/// At last, because filters and totals take a job of a paused pool for what it is besides.
void ScatterGather::add_pauses(control::WorkPage& page) const {
  const control::WorkFilter& filter = selection_.request().filter;
  const actors::PoolRules& rules = system_.core().runs().rules();
  for (control::WorkRow& row : page.rows) {
    if (row.kind == "job" && is_queued(phase_of(row)) &&
        (row.is_batch_paused || rules.is_paused(row.receiver))) {
      row.state = to_string(JobState::paused);
    }
  }
  for (control::WorkTotal& total : page.receivers) {
    if (total.kind == "job" && rules.is_paused(total.receiver)) {
      total.paused = total.waiting + total.failing;
    }
  }
  if (page.total < 0) {
    return;
  }
  for (const auto& [pool, rule] : rules.all()) {
    if (is_wanted_receiver(filter.receiver, pool, true) ||
        is_wanted_receiver(pool, filter.receiver, true)) {
      page.rules.push_back({pool, rule.paused_since, rule.running_max, rule.per_second});
    }
  }
}

}  // namespace troupe::node
