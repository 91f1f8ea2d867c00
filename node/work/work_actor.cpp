#include "node/work/work_actor.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <unordered_set>

#include "actors/jobs/run_book.hpp"
#include "actors/state/attempt_log.hpp"
#include "base/json/json.hpp"
#include "base/json/json_payload.hpp"
#include "base/text/characters.hpp"
#include "node/batch/job_status.hpp"
#include "node/batch/steer_paused_jobs.hpp"
#include "node/work/ended_jobs.hpp"
#include "node/work/job_views.hpp"
#include "node/work/named_jobs.hpp"
#include "node/work/stored_schedules.hpp"

namespace troupe::node {

namespace {

using std::chrono::milliseconds;

constexpr std::uint32_t work_rows_default = 100;
constexpr std::uint32_t work_examples_max = 20;
constexpr std::size_t failure_groups_shown = 50;
constexpr std::uint32_t store_wait_default_ms = 3'000;
constexpr std::uint32_t scan_wait_default_ms = 20'000;
constexpr std::uint32_t work_wait_max_ms = 600'000;
/// Beyond the time that a node may wait itself.
constexpr base::Duration scan_answer_time = std::chrono::seconds{2};
constexpr base::Duration listed_senders_kept = std::chrono::seconds{30};
constexpr base::Duration paged_jobs_wait_min = milliseconds{250};
constexpr base::Duration waking_interval = milliseconds{50};
constexpr base::Duration late_batches_interval = milliseconds{100};
constexpr std::size_t woken_at_once_max = 1'000;

[[noreturn]] void refuse_work(base::Errc code, const std::string& text) {
  throw actors::Refusal{base::Error{code, text}.text(), code};
}

void check_scan(const ScanWork& request) {
  if (const std::string why = check_selection(request.filter, request.after); !why.empty()) {
    refuse_work(base::Errc::invalid_argument, why);
  }
}

std::string untold_batches(const base::Error& error) {
  return "the store has not told the batches: " + error.context;
}

std::uint32_t bounded_wait_ms(std::uint32_t given, std::uint32_t usual) {
  return given == 0 ? usual : std::min(given, work_wait_max_ms);
}

/// Empty if it has no such form, or is too large to show.
std::string json_of_value(base::ByteView value) {
  if (value.size() > shown_input_bytes_max) {
    return {};
  }
  const auto decoded = base::json::decode_reply(value);
  return decoded.ok() ? base::json::to_json(*decoded) : "";
}

control::WorkDetails details_of_job(control::WorkRow row, control::JobStatus job) {
  control::WorkDetails details{.row = std::move(row),
                               .body = json_of_value(std::exchange(job.input, {})),
                               .reply = json_of_value(std::exchange(job.reply, {}))};
  details.job = std::move(job);
  return details;
}

template <class Request>
ScanWork change_of(const Request& request, WorkVerb verb) {
  return {.filter = request.filter,
          .verb = verb,
          .is_dry_run = request.is_dry_run,
          .limit = work_examples_max,
          .wait_ms = bounded_wait_ms(request.wait_ms, scan_wait_default_ms)};
}

}  // namespace

/// One request on its way through the nodes and the store.
struct WorkActor::Survey {
  Survey(WorkDesk::View known, ScanWork request, base::WallTime now)
      : view(std::move(known)), selection(std::move(request), now) {}

  [[nodiscard]] bool is_list() const { return selection.request().verb == WorkVerb::list; }
  [[nodiscard]] bool has_visited(const std::string& name) const {
    return visited.contains(sender_hash(name));
  }
  void add(ScanResult part) {
    for (std::size_t at = 0; at + 8 <= part.visited.size(); at += 8) {
      std::uint64_t hash = 0;
      for (unsigned i = 0; i < 8; ++i) {
        hash |= static_cast<std::uint64_t>(part.visited[at + i]) << (8 * i);
      }
      visited.insert(hash);
    }
    std::ranges::move(part.page.unknown, std::back_inserter(unknown));
    findings.add(std::move(part));
  }

  WorkDesk::View view;  ///< its peers are those that have answered so far
  const WorkSelection selection;
  WorkFindings findings{selection};
  base::TimePoint deadline;
  std::shared_ptr<const Senders> stored;  ///< null if the store has not told them
  std::unordered_set<std::uint64_t> visited;
  std::vector<std::string> to_wake;
  std::vector<std::string> unanswered;
  std::vector<std::string> unknown;
  bool is_partial = false;
};

// The requests.

actors::Task<control::WorkPage> WorkActor::on(control::ListWork request) {
  ScanWork scan{.filter = std::move(request.filter),
                .after = std::move(request.after),
                .limit = request.limit == 0 ? work_rows_default
                                            : std::min(request.limit, control::work_rows_max),
                .with_totals = request.with_totals,
                .wait_ms = bounded_wait_ms(request.wait_ms, store_wait_default_ms),
                .sleeping_max = request.sleeping_max};
  if (!scan.filter.batch.empty() && scan.filter.sender.empty()) {
    scan.filter.sender = control::batch_prefix + scan.filter.batch;  // for nodes of 0.2.0
  }
  auto surveying = survey_with_named_jobs(std::move(scan));
  ScanResult result = co_await std::move(surveying);
  result.page.failures.resize(std::min(result.page.failures.size(), failure_groups_shown));
  co_return std::move(result.page);
}

actors::Task<control::WorkDetails> WorkActor::on(control::ShowWork request) {
  auto showing = show(std::move(request.id));
  co_return co_await std::move(showing);
}

actors::Task<control::WorkDetails> WorkActor::on(control::OutlineWork request) {
  auto showing = show(std::move(request.id));
  control::WorkDetails details = co_await std::move(showing);
  details.body.clear();
  details.reply.clear();
  if (details.job) {
    hide_contents(*details.job);
  }
  co_return details;
}

actors::Task<control::EndedJobs> WorkActor::on(control::ListEndedJobs request) {
  const WorkDesk::View view = desk_->view();
  if (!view.store_failure.empty()) {
    refuse_work(base::Errc::unavailable, "the store cannot be opened: " + view.store_failure);
  }
  const base::TimePoint deadline =
      now() + milliseconds{bounded_wait_ms(request.wait_ms, store_wait_default_ms)};
  const StoredValues values{system(), view.store, deadline};
  const StoredBatches batches{system(), view.store, deadline};
  EndedJobsPage page{values, batches, wall_now(), std::move(request)};
  if (!view.has_store) {
    co_return control::EndedJobs{};
  }
  auto reading = page.read();
  co_return co_await std::move(reading);
}

actors::Task<control::WorkChanged> WorkActor::on(control::RetryWork request) {
  const auto is_reminder = [](const std::string& id) {
    return WorkId::parse(id).value_or(WorkId{}).part == WorkId::Part::reminder;
  };
  const std::vector<std::string>& ids = request.filter.ids;
  if (request.runs_now && (ids.empty() || !std::ranges::all_of(ids, is_reminder))) {
    refuse_work(base::Errc::invalid_argument,
                "only reminders and schedules can run before their time, and only by their ids; "
                "'troupe work ls --kind reminder' shows those");
  }
  auto changing =
      change(change_of(request, request.runs_now ? WorkVerb::run : WorkVerb::retry), request.all);
  co_return co_await std::move(changing);
}

actors::Task<control::WorkChanged> WorkActor::on(control::CancelWork request) {
  const ScanWork scan = change_of(request, WorkVerb::cancel);
  const base::TimePoint deadline = now() + milliseconds{scan.wait_ms};
  const std::string& sender = request.filter.sender;
  const control::WorkFilter only_sender{.sender = sender};
  // Only on request: with that filter alone, a client of 0.2.0 cancels what is there, and no more.
  const bool is_by_prefix =
      request.all && !request.is_dry_run && is_batch_name(sender) && request.filter == only_sender;
  FenceBatches fence{random().next() ^
                     static_cast<std::uint64_t>(wall_now().time_since_epoch().count())};
  if (is_by_prefix) {
    fence.prefix = sender.substr(std::string_view{control::batch_prefix}.size());
    fence.time = milliseconds{scan.wait_ms};
    auto fencing = set_fence(fence);
    co_await std::move(fencing);
  }
  auto changing = change(scan, request.all);
  control::WorkChanged changed = co_await std::move(changing);
  if (is_by_prefix) {
    auto cancelling = cancel_late_batches(scan, deadline, changed);
    co_await std::move(cancelling);
    fence.time = {};
    auto lifting = set_fence(fence);
    co_await std::move(lifting);
  }
  co_return changed;
}

actors::Task<control::BatchList> WorkActor::on(control::ListBatches request) {
  const WorkDesk::View view = desk_->view();
  if (!view.store_failure.empty()) {
    refuse_work(base::Errc::unavailable, "the store cannot be opened: " + view.store_failure);
  }
  if (!view.has_store) {
    co_return control::BatchList{};
  }
  const StoredBatches store{system(), view.store, now() + milliseconds{store_wait_default_ms}};
  auto listing = request.is_overview ? store.overview(request.prefix) : store.list(request);
  auto list = co_await std::move(listing);
  if (!list.ok()) {
    refuse_work(base::Errc::unavailable, untold_batches(list.error()));
  }
  co_return std::move(list).value();
}

actors::Task<control::ScheduleList> WorkActor::on(control::ListSchedules request) {
  const WorkDesk::View view = desk_->view();
  if (!view.store_failure.empty()) {
    refuse_work(base::Errc::unavailable, "the store cannot be opened: " + view.store_failure);
  }
  if (!view.has_store) {
    co_return control::ScheduleList{};
  }
  auto listing = list_stored_schedules(
      system(), view.store, now() + milliseconds{store_wait_default_ms}, std::move(request));
  auto list = co_await std::move(listing);
  if (!list.ok()) {
    refuse_work(base::Errc::unavailable,
                "the store has not told the schedules: " + list.error().context);
  }
  co_return std::move(list).value();
}

actors::Task<ScanResult> WorkActor::on(ScanWork request) {
  check_scan(request);
  auto scanning = scan_awake_senders(system(), awake_, std::move(request), desk_->view().has_store);
  co_return co_await std::move(scanning);
}

actors::Task<control::WorkChanged> WorkActor::change(ScanWork request, bool allows_all) {
  if (request.filter == control::WorkFilter{} && !allows_all) {
    refuse_work(base::Errc::invalid_argument,
                "the filter is empty; to change all work of the cluster, set 'all'");
  }
  check_scan(request);
  // A node of 0.2.0 would change all that the rest of the filter selects.
  if (const control::WorkFilter& filter = request.filter;
      !filter.batch.empty() || !filter.node.empty() || filter.newer_ms != 0) {
    refuse_work(base::Errc::invalid_argument,
                "`batch`, `node` and `newer_ms` are only for a list: give the ids that it shows");
  }
  // Batches come first, or they would fill the places of cancelled jobs with further ones.
  auto cancelling = change_batches(request);
  control::WorkChanged changed = co_await std::move(cancelling);
  auto surveying = survey_with_named_jobs(std::move(request));
  ScanResult result = co_await std::move(surveying);
  changed.jobs = changed.changed + result.kinds.jobs;
  changed.deliveries = result.kinds.deliveries;
  changed.reminders = result.kinds.reminders;
  changed.schedules = result.kinds.schedules;
  changed.schedule_ids = std::move(result.kinds.schedule_ids);
  changed.matched += result.matched;
  changed.changed += result.changed;
  changed.examples = std::move(result.page.rows);
  changed.unanswered = std::move(result.page.unanswered);
  std::ranges::move(result.page.unknown, std::back_inserter(changed.unknown));
  co_return changed;
}

// Their steps.

StoredValues WorkActor::stored_values(std::uint32_t wait_ms) const {
  return {system(), desk_->view().store, now() + milliseconds{wait_ms}};
}

/// A job may be in its batch, in an outbox, or in the history of its pool, to which it comes last.
actors::Task<control::WorkDetails> WorkActor::show(std::string id) {
  check_scan({.filter = {.ids = {id}}});
  const bool has_store = desk_->view().has_store;
  std::string absence = "no work has the id '" + base::abridged(id) + "'; it may have ended";
  std::vector<std::string> unknown;
  if (const auto of_batch = actors::BatchJobId::parse(id); of_batch && has_store) {
    const StoredValues values = stored_values(store_wait_default_ms);
    const NamedJobs jobs{system(), values, now() + milliseconds{store_wait_default_ms}};
    auto finding = jobs.find(*of_batch);
    auto found = co_await std::move(finding);
    if (found.ok()) {
      co_return details_of_job(std::move(found->row), std::move(found->status));
    }
    if (found.error().code != base::Errc::not_found) {
      unknown.push_back(found.error().context);
    } else if (!WorkId::parse(id)) {
      absence = found.error().context;
    }
  }
  if (const std::optional<WorkId> of_sender = WorkId::parse(id)) {
    auto showing = show_open(id, unknown);
    if (auto open = co_await std::move(showing)) {
      co_return std::move(*open);
    }
    if (has_store && of_sender->part == WorkId::Part::outbox) {
      const StoredValues values = stored_values(store_wait_default_ms);
      const StoredHistories histories{values};
      auto finding = histories.find(of_sender->text());
      const auto found = co_await std::move(finding);
      if (const std::optional<actors::FailureNote> note = found.value_or(std::nullopt)) {
        const control::JobStatus job = status_of(*note);
        co_return details_of_job(row_of(job, note->sender, wall_now()), job);
      }
      if (!found.ok()) {
        unknown.push_back("the store has not told the failed jobs: " + found.error().context);
      }
    }
  }
  if (unknown.empty()) {
    refuse_work(base::Errc::not_found, absence);
  }
  refuse_work(base::Errc::unavailable,
              fmt::format("'{}' is unknown: {}", base::abridged(id), fmt::join(unknown, "; ")));
}

actors::Task<std::optional<control::WorkDetails>> WorkActor::show_open(
    std::string id, std::vector<std::string>& unknown) {
  ScanWork scan{.limit = 1, .wait_ms = store_wait_default_ms};
  scan.filter.ids.push_back(std::move(id));
  auto surveying = survey(std::move(scan));
  ScanResult result = co_await std::move(surveying);
  control::WorkPage& page = result.page;
  if (page.rows.empty()) {
    std::ranges::move(page.unknown, std::back_inserter(unknown));
    for (const std::string& node : page.unanswered) {
      unknown.push_back(node + " did not answer");
    }
    co_return std::nullopt;
  }
  control::WorkDetails details{std::move(page.rows.front()), json_of_value(result.body)};
  if (details.row.kind == "job") {
    control::JobStatus job = status_of(details.row, result.attempts, wall_now());
    job.is_input_cut = result.is_body_cut;
    details.job = std::move(job);
  } else {
    details.runs = attempts_of(actors::AttemptLog::in(result.attempts), true);
  }
  co_return details;
}

actors::Task<ScanResult> WorkActor::survey_with_named_jobs(ScanWork request) {
  check_scan(request);
  ScanResult named;
  const StoredValues values = stored_values(request.wait_ms);
  const NamedJobs jobs{system(), values, now() + milliseconds{request.wait_ms}};
  bool selects_more = true;
  if (desk_->view().has_store) {
    auto serving = jobs.serve(request, named);
    selects_more = co_await std::move(serving);
  } else if (std::erase_if(request.filter.ids, [](const auto& id) { return !WorkId::parse(id); }) >
             0) {
    selects_more = !request.filter.ids.empty();  // without ids, it would select all
  }
  ScanResult result;
  result.page.total = request.with_totals ? 0 : -1;
  if (selects_more) {
    auto surveying = survey(std::move(request));
    result = co_await std::move(surveying);
  }
  result.matched += named.matched;
  result.changed += named.changed;
  result.kinds.add(named.kinds);
  result.page.total += result.page.total >= 0 ? static_cast<std::int64_t>(named.matched) : 0;
  std::ranges::move(named.page.rows, std::back_inserter(result.page.rows));
  std::ranges::move(named.page.unknown, std::back_inserter(result.page.unknown));
  co_return result;
}

/// At last, because filters and totals take a job of a paused pool for what it is besides.
void WorkActor::add_pauses(control::WorkPage& page, const control::WorkFilter& filter) const {
  const actors::PoolRules& rules = system().core().runs().rules();
  for (control::WorkRow& row : page.rows) {
    if (row.kind == "job" && row.state != "running" && !is_held_state(row.state) &&
        (row.is_batch_paused || rules.is_paused(row.receiver))) {
      row.state = "paused";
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

/// Cancels the batches whose waiting jobs the request selects. Takes these batches out of the
/// request, and the time that it has used, which is half at most. Passes the request on to the jobs
/// that pause outside of the outboxes of other batches.
actors::Task<control::WorkChanged> WorkActor::change_batches(ScanWork& request) {
  const WorkDesk::View view = desk_->view();
  const WorkSelection selection{request, wall_now()};
  control::WorkChanged result;
  if (!(selection.wants_paged_jobs() || selection.wants_backoff_jobs()) || !view.has_store) {
    co_return result;
  }
  const base::TimePoint start = now();
  const milliseconds share{request.wait_ms / 4};
  const StoredSenders senders{system(), view.store, start + share};
  const StoredBatches batches{system(), view.store, start + share};
  auto listing = senders.list(selection.busy_batches_due(), control::batch_prefix);
  const auto listed = co_await std::move(listing);
  const Senders none;
  auto selecting = batches.select(listed.ok() ? *listed : none, selection);
  const auto selected = co_await std::move(selecting);
  if (!listed.ok() || !selected.ok()) {
    result.unknown.push_back(untold_batches(listed.ok() ? selected.error() : listed.error()));
  }
  std::vector<std::pair<const StoredBatches::Selected*, actors::Ask<control::BatchStatus>>> asks;
  const auto note_change = [&result](const StoredBatches::Selected& batch) {
    if (!batch.is_whole) {
      result.changed += batch.count_paused();
      return;
    }
    result.changed += batch.open;
    result.batches.push_back(batch.name.substr(std::string_view{control::batch_prefix}.size()));
  };
  for (std::size_t at = 0; selected.ok() && at < selected->size(); ++at) {
    const StoredBatches::Selected& batch = (*selected)[at];
    if (batch.is_whole) {
      request.skipped.push_back(batch.name);
      result.matched += batch.open;
    } else {
      result.matched += batch.count_paused();
    }
    if (batch.row.is_cancelled) {
      continue;
    }
    if (request.is_dry_run) {
      note_change(batch);
    } else if (!batch.is_whole) {
      const SteerPausedJobs order{request.verb == WorkVerb::cancel, request.filter.failure};
      asks.emplace_back(&batch,
                        find<actors::Protocol<SteerPausedJobs>>(batch.name).ask(order, share));
    } else {
      const control::CancelBatch order{batch.row.receiver, batch.row.message};
      asks.emplace_back(&batch,
                        find<actors::Protocol<control::CancelBatch>>(batch.name).ask(order, share));
    }
  }
  std::vector<std::string> silent;
  for (auto& open : asks) {
    const auto told = co_await std::move(open.second);
    if (told.ok()) {
      note_change(*open.first);
    } else {
      silent.push_back(open.first->name);
    }
  }
  if (!silent.empty()) {
    result.unknown.push_back(
        fmt::format("batches that did not answer, so they may go on: {}, such as '{}'",
                    silent.size(), silent.front()));
  }
  request.wait_ms -= static_cast<std::uint32_t>(std::min<base::Duration>(now() - start, 2 * share) /
                                                milliseconds{1});
  co_return result;
}

/// A node that does not answer goes without it, and cancel_late_batches() finds its new batches.
actors::Task<> WorkActor::set_fence(FenceBatches fence) {
  std::vector<actors::Ask<void>> asks;
  const WorkDesk::View view = desk_->view();
  asks.reserve(view.peers.size());
  for (const WorkDesk::Peer& peer : view.peers) {
    asks.push_back(actors::ActorRef<actors::Protocol<FenceBatches>>{peer.control}.ask(
        fence, scan_answer_time));
  }
  for (actors::Ask<void>& open : asks) {
    (void)co_await std::move(open);
  }
}

/// A job that runs may submit further batches until it has heard of the cancel. So this ends only
/// when the store has no open batch of the prefix. `changed` outlives the coroutine.
actors::Task<> WorkActor::cancel_late_batches(ScanWork request, base::TimePoint deadline,
                                              control::WorkChanged& changed) {
  for (bool was_quiet = changed.matched == 0;;) {
    co_await delay(late_batches_interval);
    if (now() + late_batches_interval >= deadline) {
      changed.unknown.emplace_back(
          "not all of these batches were over in time, so their jobs may have submitted further "
          "ones: cancel them again");
      co_return;
    }
    ScanWork again = request;
    again.wait_ms = static_cast<std::uint32_t>((deadline - now()) / milliseconds{1});
    auto cancelling = change_batches(again);
    control::WorkChanged more = co_await std::move(cancelling);
    changed.matched += more.changed;
    changed.changed += more.changed;
    changed.jobs += more.changed;
    std::ranges::move(more.batches, std::back_inserter(changed.batches));
    // Twice, because a submit of the last job may have been on its way.
    const bool is_quiet = again.skipped.empty() && more.unknown.empty();
    if (std::exchange(was_quiet, is_quiet) && is_quiet) {
      co_return;
    }
  }
}

actors::Task<ScanResult> WorkActor::survey(ScanWork request) {
  check_scan(request);
  WorkDesk::View view = desk_->view();
  const control::RunningJobs question{request.filter.receiver, control::work_rows_max};
  auto asking = actors::ActorRef<actors::Protocol<control::RunningJobs>>{view.own_control}.ask(
      question, scan_answer_time);
  auto told = co_await std::move(asking);
  control::RunningJobsReply running = told.value_or({});
  request.runs = std::move(running.jobs);
  // A node that is silent now would hold up the scan for much longer.
  std::erase_if(view.peers, [&](const WorkDesk::Peer& peer) {
    return std::ranges::count(running.unanswered, peer.node) > 0;
  });

  const auto all = std::make_unique<Survey>(std::move(view), request, wall_now());
  all->unanswered = std::move(running.unanswered);
  const milliseconds wait{request.wait_ms};
  all->deadline = now() + wait;
  if (all->is_list()) {
    request.wait_ms = std::max(request.wait_ms, scan_wait_default_ms);
    // Senders are spread evenly, so each node has about its share of a large page.
    const auto nodes = static_cast<std::uint32_t>(std::max<std::size_t>(all->view.peers.size(), 1));
    request.limit = std::min(request.limit, request.limit / nodes + 200);
  }
  auto scanning = ask_nodes(*all, std::move(request));
  co_await std::move(scanning);
  if (all->is_list()) {
    all->deadline = now() + wait;
  }
  auto reading = read_other_senders(*all);
  co_await std::move(reading);
  auto counting = count_paged_jobs(*all);
  co_await std::move(counting);
  auto changing = change_other_senders(*all);
  co_await std::move(changing);

  ScanResult result = all->findings.take_result();
  if (result.untimed > 0) {
    all->unknown.push_back(fmt::format(
        "jobs run for a time that their workers' nodes did not tell: {}", result.untimed));
  }
  result.page.unanswered = std::move(all->unanswered);
  result.page.unknown = std::move(all->unknown);
  result.page.is_partial = all->is_partial;
  add_pauses(result.page, all->selection.request().filter);
  co_return result;
}

actors::Task<> WorkActor::ask_nodes(Survey& survey, ScanWork request) {
  const std::vector<WorkDesk::Peer> peers = std::exchange(survey.view.peers, {});
  std::vector<actors::Ask<ScanResult>> asks;
  asks.reserve(peers.size());
  for (const WorkDesk::Peer& peer : peers) {
    asks.push_back(actors::ActorRef<Protocol>{peer.control}.ask(
        request, milliseconds{request.wait_ms} + scan_answer_time));
  }
  for (std::size_t i = 0; i < peers.size(); ++i) {
    auto told = co_await std::move(asks[i]);
    if (told.ok()) {
      survey.add(std::move(told).value());
      survey.view.peers.push_back(peers[i]);
    } else {
      survey.unanswered.push_back(peers[i].node);
    }
  }
}

/// Those that may have selected work, and that no node has visited: they sleep, or are busy, or
/// their node does not answer.
actors::Task<WorkActor::Senders> WorkActor::list_other_senders(Survey& survey,
                                                               const StoredSenders& store) {
  const WorkSelection& selection = survey.selection;
  const ScanWork& request = selection.request();
  std::shared_ptr<const Senders> all = listed_.senders.lock();
  if (!request.filter.ids.empty()) {
    Senders named;
    for (const std::string& id : request.filter.ids) {
      named.push_back({WorkId::parse(id).value_or(WorkId{}).sender, true});
    }
    std::ranges::sort(named, {}, &StoredSenders::Sender::name);
    const auto is_same = [](const auto& a, const auto& b) { return a.name == b.name; };
    named.erase(std::unique(named.begin(), named.end(), is_same), named.end());
    all = std::make_shared<const Senders>(std::move(named));
  } else if (!request.filter.batch.empty()) {
    all = std::make_shared<const Senders>(
        Senders{{control::batch_prefix + request.filter.batch, true}});
  } else if (!all || request.after.empty() || listed_.filter != request.filter ||
             listed_.sleeping_max != request.sleeping_max) {
    auto listing = store.list(selection.due_until(), request.filter.sender, request.sleeping_max);
    auto listed = co_await std::move(listing);
    if (!listed.ok()) {
      survey.unknown.push_back("the store has not told the work of sleeping or busy senders: " +
                               listed.error().context);
      co_return Senders{};
    }
    all = std::make_shared<const Senders>(std::move(listed).value());
    if (survey.is_list()) {
      (void)system().timers().cancel(listed_.timer);
      listed_ = {request.filter, request.sleeping_max, all,
                 system().timers().add(now() + listed_senders_kept, [all] {})};
    }
  }
  survey.stored = all;
  survey.is_partial = request.sleeping_max != 0 && all->size() >= request.sleeping_max;
  Senders others;
  auto at = std::ranges::partition_point(
      *all, [&](const auto& sender) { return selection.is_before_page(sender.name); });
  for (; at != all->end() && survey.findings.wants_sender(at->name); ++at) {
    const StoredSenders::Sender& sender = *at;
    if (selection.wants_sender(sender.name) && !survey.has_visited(sender.name) &&
        ((sender.may_have_outbox && selection.wants_outbox()) ||
         selection.wants_reminders_of(sender.name))) {
      others.push_back(sender);
    }
  }
  co_return others;
}

actors::Task<> WorkActor::read_other_senders(Survey& survey) {
  if (!survey.view.store_failure.empty()) {
    survey.unknown.push_back("the store cannot be opened: " + survey.view.store_failure);
  }
  if (!survey.view.has_store) {
    co_return;
  }
  const StoredSenders store{system(), survey.view.store, survey.deadline};
  auto listing = list_other_senders(survey, store);
  const Senders others = co_await std::move(listing);
  const auto take = [&survey](const StoredSenders::Sender& sender, WorkFindings&& found) {
    // Only the actor may change its state. It counts its work then.
    if (survey.selection.changes() && found.changed() > 0) {
      survey.to_wake.push_back(sender.name);
    } else {
      survey.findings.add(std::move(found));
    }
  };
  auto reading = store.read(others, survey.selection, survey.findings, take);
  const StoredSenders::Outcome outcome = co_await std::move(reading);
  if (outcome.failed > 0) {
    survey.unknown.push_back(
        fmt::format("states that cannot be read: {}, such as {}", outcome.failed, outcome.failure));
  }
  if (!outcome.is_late) {
    co_return;
  }
  const bool goes_on = survey.is_list() && outcome.ended > 0;
  if (goes_on) {
    survey.findings.end_at({.sender = others[outcome.ended - 1].name, .part = WorkId::Part::end});
  }
  if (!goes_on || survey.selection.request().with_totals) {
    survey.unknown.push_back(fmt::format(
        "sleeping or busy senders that the store has not read in time: {}, from '{}' on",
        others.size() - outcome.ended, others[outcome.ended].name));
  }
}

/// Only a window of a batch's jobs is in its outbox. The totals have the others too.
actors::Task<> WorkActor::count_paged_jobs(Survey& survey) {
  if (!survey.is_list() || !survey.stored ||
      !(survey.selection.wants_paged_jobs() || survey.selection.wants_backoff_jobs())) {
    co_return;
  }
  // Sleeping senders may have used up the time.
  const StoredBatches store{system(), survey.view.store,
                            std::max(survey.deadline, now() + paged_jobs_wait_min)};
  auto selecting = store.select(*survey.stored, survey.selection);
  const auto selected = co_await std::move(selecting);
  if (!selected.ok()) {
    survey.unknown.push_back(untold_batches(selected.error()));
    co_return;
  }
  for (const StoredBatches::Selected& batch : *selected) {
    if (batch.paged > 0) {
      survey.findings.count_stored(batch.row, batch.paged);
    }
    for (const auto& [row, count] : batch.paused) {
      survey.findings.count_stored(row, count);
    }
  }
}

actors::Task<> WorkActor::change_other_senders(Survey& survey) {
  std::vector<std::string>& left = survey.to_wake;
  while (!left.empty() && now() < survey.deadline) {
    const auto batch_end =
        left.begin() + std::min<std::ptrdiff_t>(std::ssize(left), woken_at_once_max);
    ScanWork request = survey.selection.request();
    request.senders.assign(left.begin(), batch_end);
    std::ranges::sort(request.senders);
    request.wait_ms = static_cast<std::uint32_t>((survey.deadline - now()) / milliseconds{1});
    auto scanning = ask_nodes(survey, request);
    co_await std::move(scanning);
    const std::size_t done =
        std::erase_if(left, [&](const std::string& name) { return survey.has_visited(name); });
    if (done == 0) {
      co_await delay(waking_interval);
    }
  }
  if (!left.empty()) {
    survey.unknown.push_back(fmt::format(
        "senders that are busy or did not start, so their work may be unchanged: {}, such as '{}'",
        left.size(), left.front()));
  }
}

}  // namespace troupe::node
