#include "jobs/admin/work_actor.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <exception>
#include <iterator>
#include <map>

#include "actors/jobs/run_tracker.hpp"
#include "actors/state/attempt_log.hpp"
#include "base/json/json.hpp"
#include "base/json/json_payload.hpp"
#include "base/text/characters.hpp"
#include "jobs/admin/batch_changes.hpp"
#include "jobs/admin/ended_jobs.hpp"
#include "jobs/admin/failed_jobs_step.hpp"
#include "jobs/admin/job_output.hpp"
#include "jobs/admin/job_views.hpp"
#include "jobs/admin/named_jobs.hpp"
#include "jobs/admin/stored_batches.hpp"
#include "jobs/batch/job_commands.hpp"
#include "jobs/batch/job_status.hpp"
#include "protocol/audit_log.hpp"
#include "protocol/permissions.hpp"

namespace troupe::node {

namespace {

using std::chrono::milliseconds;

constexpr std::uint32_t work_rows_default = 100;
constexpr std::uint32_t work_examples_max = 20;
constexpr std::size_t failure_groups_shown = 50;
constexpr std::uint32_t store_wait_default_ms = 3'000;
constexpr std::uint32_t work_wait_max_ms = 600'000;

[[noreturn]] void refuse_work(base::Errc code, const std::string& text) {
  throw actors::Refusal{base::Error{code, text}.text(), code};
}

/// `what` names the value in the refusal.
template <class T>
T told_by_store(base::Result<T> answer, std::string_view what) {
  if (!answer.ok()) {
    refuse_work(base::Errc::unavailable,
                fmt::format("the store has not told the {}: {}", what, answer.error().context));
  }
  return std::move(answer).value();
}

void check_scan(const ScanWork& request) {
  if (const std::string why = check_selection(request.filter, request.after); !why.empty()) {
    refuse_work(base::Errc::invalid_argument, why);
  }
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

/// As a text in base64, bytes would look like a command's other outputs.
std::string json_of_reply(const base::Bytes& reply) {
  const bool has_bytes = base::WireReader{reply}.peek() == base::WireReader::Kind::binary;
  return has_bytes ? R"({"reply_base64":)" + json_of_value(reply) + "}" : json_of_value(reply);
}

control::WorkDetails details_of_job(control::WorkRow row, control::JobStatus job) {
  control::WorkDetails details{.row = std::move(row),
                               .body = json_of_value(std::exchange(job.input, {})),
                               .reply = json_of_reply(std::exchange(job.reply, {}))};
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

/// Of a request that retries or cancels.
ScanWork change_in(const LimitedRequest& request) {
  if (const auto retry = request.as<control::RetryWork>()) {
    return change_of(*retry, WorkVerb::retry);
  }
  return change_of(request.as<control::CancelWork>().value_or(control::CancelWork{}),
                   WorkVerb::cancel);
}

/// The batch that an id names, in either of its forms. Empty for other work.
std::optional<std::string> batch_of_job(const std::string& id) {
  if (auto named = actors::BatchJobId::parse(id)) {
    return std::move(named->batch);
  }
  const std::optional<WorkId> listed = WorkId::parse(id);
  if (!listed || listed->part != WorkId::Part::outbox || !is_batch_name(listed->sender)) {
    return std::nullopt;
  }
  return batch_id_of(listed->sender);
}

/// A key with patterns may use only the jobs of the batches that it may submit (G13).
struct ForeignJob : std::exception {};

template <class Reply>
void send_own_reply(actors::ReplyTo<void>& reply, Reply value) {
  actors::ReplyTo<Reply>{actors::detail::right_of(reply)}.send(std::move(value));
}

}  // namespace

// The requests.

actors::Task<control::WorkPage> WorkActor::on(control::ListWork request) {
  ScanWork scan{.filter = std::move(request.filter),
                .after = std::move(request.after),
                .limit = request.limit == 0 ? work_rows_default
                                            : std::min(request.limit, control::work_rows_max),
                .with_totals = request.with_totals,
                .wait_ms = bounded_wait_ms(request.wait_ms, store_wait_default_ms),
                .sleeping_max = request.sleeping_max};
  ScanResult result = co_await gather_with_named_jobs(std::move(scan));
  result.page.failures.resize(std::min(result.page.failures.size(), failure_groups_shown));
  co_return std::move(result.page);
}

actors::Task<control::WorkDetails> WorkActor::on(control::ShowWork request) {
  co_return co_await show(std::move(request.id));
}

actors::Task<control::WorkDetails> WorkActor::on(control::OutlineWork request) {
  control::WorkDetails details = co_await show(std::move(request.id));
  details.body.clear();
  details.reply.clear();
  if (details.job) {
    hide_contents(*details.job);
  }
  co_return details;
}

actors::Task<control::JobOutput> WorkActor::on(control::ReadOutput request) {
  control::JobStatus job;
  std::optional<actors::Refusal> absence;
  try {
    control::WorkDetails details = co_await show(request.id);
    if (!details.job) {
      refuse_work(base::Errc::invalid_argument,
                  "only a job has output, and this is a " + details.row.kind);
    }
    job = std::move(*details.job);
  } catch (const actors::Refusal& refusal) {
    // A job of deliver() that succeeds is forgotten at once, but its runner still has its output.
    if (refusal.error().code != base::Errc::not_found || !request.to.empty()) {
      throw;
    }
    absence = refusal;
  }
  control::JobOutput output =
      co_await gather_output(desk_->view().peers, std::move(job), request, system().clock());
  if (absence && request.after.empty() && output.parts.empty()) {
    throw actors::Refusal{*absence};
  }
  co_return output;
}

ReadRunOutputs::Reply WorkActor::on(const ReadRunOutputs& request) {
  return system().core().runs().read_output(request.job, request.from);
}

actors::Task<control::EndedJobs> WorkActor::on(control::ListEndedJobs request) {
  const WorkDesk::View view = view_with_store();
  const StoredValues values =
      stored_values(bounded_wait_ms(request.wait_ms, store_wait_default_ms));
  EndedJobsPage page{values, wall_now(), std::move(request)};
  if (!view.has_store) {
    co_return control::EndedJobs{};
  }
  co_return co_await page.read(view.own_control);
}

actors::Task<control::FailedJobsSteered> WorkActor::on(control::SteerFailedJobs request) {
  FailedJobsStep step{system(), view_with_store(), std::move(request)};
  co_return co_await step.run();
}

actors::Task<control::BlockedBatches> WorkActor::on(control::ListBlockedBatches request) {
  if (!view_with_store().has_store) {
    co_return control::BlockedBatches{};
  }
  const StoredValues values = stored_values(store_wait_default_ms);
  co_return told_by_store(co_await list_blocked_batches(values, std::move(request)), "batches");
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
  const control::WorkFilter& filter = request.filter;
  const bool names_batches = is_batch_name(filter.sender_prefix()) &&
                             (filter == control::WorkFilter{.sender = filter.sender} ||
                              filter == control::WorkFilter{.batch = filter.batch});
  ScanWork scan = change_of(request, WorkVerb::cancel);
  if (!request.all || !names_batches) {
    co_return co_await change(std::move(scan), request.all);
  }
  (void)view_with_store();
  const std::uint64_t fence_number =
      random().next() ^ static_cast<std::uint64_t>(wall_now().time_since_epoch().count());
  co_return co_await cancel_whole_batches(system(), *desk_, std::move(scan), fence_number);
}

actors::Task<control::BatchList> WorkActor::on(control::ListBatches request) {
  if (!view_with_store().has_store) {
    co_return control::BatchList{};
  }
  const StoredValues store = stored_values(store_wait_default_ms);
  auto listing = request.is_overview ? overview_of_batches(store, request.prefix)
                                     : list_stored_batches(store, request);
  co_return told_by_store(co_await listing, "batches");
}

actors::Task<control::ScheduleList> WorkActor::on(control::ListSchedules request) {
  if (!view_with_store().has_store) {
    co_return control::ScheduleList{};
  }
  auto listing = list_stored_schedules(stored_values(store_wait_default_ms), std::move(request));
  co_return told_by_store(co_await listing, "schedules");
}

actors::Task<ScanResult> WorkActor::on(ScanWork request) {
  check_scan(request);
  co_return co_await scan_awake_senders(system(), awake_, std::move(request),
                                        desk_->view().has_store);
}

actors::Task<> WorkActor::on(LimitedRequest request, actors::ReplyTo<void> reply) {
  try {
    if (const auto shown = request.as<control::ShowWork>()) {
      send_own_reply(reply, co_await show_own(shown->id, request));
    } else if (const auto read = request.as<control::ReadOutput>()) {
      send_own_reply(reply, co_await read_own(*read, request));
    } else {
      send_own_reply(reply, co_await change_own(request));
    }
  } catch (const actors::Refusal& refusal) {
    reply.fail(refusal.error());
  } catch (const ForeignJob&) {
    actors::detail::right_of(reply).fail(desk_->view().audit->refuse(request));
  }
}

actors::Task<control::WorkDetails> WorkActor::show_own(std::string id,
                                                       const LimitedRequest& limits) {
  if (batch_of_job(id)) {
    control::WorkDetails details = co_await show(std::move(id));
    // A job that an actor has given to the same pool is that actor's.
    if (const control::WorkRow& row = details.row;
        row.kind == "job" && is_batch_name(row.sender) &&
        may_use_batches(limits, row.receiver, row.message)) {
      co_return details;
    }
  }
  throw ForeignJob{};
}

actors::Task<control::JobOutput> WorkActor::read_own(control::ReadOutput request,
                                                     const LimitedRequest& limits) {
  control::WorkDetails details = co_await show_own(request.id, limits);
  if (!details.job) {
    throw ForeignJob{};
  }
  // With these two, it gets no output of an expired batch that had the same id (G13).
  request.to = details.row.receiver;
  request.message = details.row.message;
  co_return co_await gather_output(desk_->view().peers, std::move(*details.job), request,
                                   system().clock());
}

actors::Task<control::WorkChanged> WorkActor::change_own(const LimitedRequest& limits) {
  ScanWork scan = change_in(limits);
  check_scan(scan);
  control::WorkFilter& filter = scan.filter;
  if (filter.ids.empty() || (!filter.kind.empty() && filter.kind != "job")) {
    throw ForeignJob{};
  }
  // The id of a reminder may look like that of a job, and the key could submit a batch to fit it.
  filter.kind = "job";
  std::map<std::string, bool> must_exist;  // by batch
  for (const std::string& id : filter.ids) {
    const std::optional<std::string> batch = batch_of_job(id);
    if (!batch) {
      throw ForeignJob{};
    }
    // serve_named_jobs() checks each "BATCH/INDEX" again. Nobody checks the other form.
    must_exist[*batch] |= WorkId::parse(id).has_value();
  }
  const StoredValues store = stored_values(scan.wait_ms);
  for (const auto& entry : must_exist) {
    base::Result<BatchFields> batch = base::Error{base::Errc::not_found, {}};
    if (desk_->view().has_store) {
      batch = co_await store.batch(entry.first);
    }
    if (batch.ok() || batch.error().code != base::Errc::not_found) {
      const BatchFields::Status status = told_by_store(std::move(batch), "batches").status;
      if (!may_use_batches(limits, status.to, status.message)) {
        throw ForeignJob{};
      }
    } else if (entry.second) {
      throw ForeignJob{};
    }
  }
  AuditLog::note_admitted({limits.key, limits.client}, control::actor_name, limits.type,
                          limits.body);
  co_return co_await change(std::move(scan), false, &limits);
}

actors::Task<control::WorkChanged> WorkActor::change(ScanWork request, bool allows_all,
                                                     const LimitedRequest* limits) {
  if (request.filter == control::WorkFilter{} && !allows_all) {
    refuse_work(base::Errc::invalid_argument,
                "the filter is empty; to change all work of the cluster, set 'all'");
  }
  check_scan(request);
  if (!request.filter.sender.empty() && desk_->view().peers.size() > 1 &&
      !system().core().release().is_at_least(base::Release::v0_7)) {
    refuse_work(base::Errc::unavailable,
                "a node of 0.6.0 takes each sender for a prefix: give ids, or finish the upgrade");
  }
  // A cancel by filter spares reminders unless it names them, because no retry restores them.
  if (request.verb == WorkVerb::cancel && request.filter.ids.empty() &&
      request.filter.kind.empty()) {
    request.filter.kind = "job";
  }
  control::WorkChanged changed;
  SelectedBatches resumed;
  ScanWork of_outboxes = request;
  if (request.verb == WorkVerb::cancel) {
    // Batches come first, or they would fill the places of cancelled jobs with further ones.
    changed = co_await change_batches(system(), *desk_, of_outboxes);
  } else {
    // Here they come last, or a job that returns to its outbox would count a second time.
    resumed = co_await select_busy_batches(system(), *desk_, request);
    of_outboxes.wait_ms -= resumed.batches.empty() && !resumed.failure ? 0 : request.wait_ms / 4;
  }
  ScanResult result = co_await gather_with_named_jobs(std::move(of_outboxes), limits);
  co_await steer_batches(system(), resumed, request, changed);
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

WorkDesk::View WorkActor::view_with_store() const {
  WorkDesk::View view = desk_->view();
  if (!view.store_failure.empty()) {
    refuse_work(base::Errc::unavailable, "the store cannot be opened: " + view.store_failure);
  }
  return view;
}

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
    const StoredValues store = stored_values(store_wait_default_ms);
    auto found = co_await find_named_job(store, *of_batch);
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
    if (auto open = co_await show_open(id, unknown)) {
      co_return std::move(*open);
    }
    if (has_store && of_sender->part == WorkId::Part::outbox) {
      const StoredValues values = stored_values(store_wait_default_ms);
      const auto found = co_await find_in_histories(values, of_sender->text());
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
  ScanResult result =
      co_await ScatterGather::run(system(), desk_->view(), listed_, std::move(scan));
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

actors::Task<ScanResult> WorkActor::gather_with_named_jobs(ScanWork request,
                                                           const LimitedRequest* limits) {
  check_scan(request);
  ScanResult named;
  const StoredValues store = stored_values(request.wait_ms);
  bool selects_more = true;
  if (desk_->view().has_store) {
    selects_more = co_await serve_named_jobs(store, limits, request, named);
  } else if (std::erase_if(request.filter.ids, [](const auto& id) { return !WorkId::parse(id); }) >
             0) {
    selects_more = !request.filter.ids.empty();  // without ids, it would select all
  }
  ScanResult result;
  result.page.total = request.with_totals ? 0 : -1;
  if (selects_more) {
    result = co_await ScatterGather::run(system(), desk_->view(), listed_, std::move(request));
  }
  result.matched += named.matched;
  result.changed += named.changed;
  result.kinds.add(named.kinds);
  result.page.total += result.page.total >= 0 ? static_cast<std::int64_t>(named.matched) : 0;
  std::ranges::move(named.page.rows, std::back_inserter(result.page.rows));
  std::ranges::move(named.page.unknown, std::back_inserter(result.page.unknown));
  co_return result;
}

}  // namespace troupe::node

template const troupe::actors::ActorType& troupe::actors::actor_type<troupe::node::WorkActor>();
