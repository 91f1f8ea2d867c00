#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <thread>
#include <utility>

#include "base/thread_name.hpp"
#include "cli/commands/batch_commands.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/history_text.hpp"
#include "cli/commands/schedule_text.hpp"
#include "cli/commands/work_advice.hpp"
#include "cli/commands/work_commands.hpp"
#include "cli/commands/work_text.hpp"
#include "cli/payload/wire_json.hpp"

// `troupe work ls` for the work that has not ended.

namespace troupe::cli {

namespace {

constexpr std::size_t batches_in_table = 10;
constexpr std::size_t failures_in_table = 10;
constexpr std::size_t longest_in_table = 10;
/// So many states take a store about a tenth of a second.
constexpr std::uint32_t sleeping_in_overview = 2'000;

/// A WorkPage without its rows.
struct WorkPageEnd {
  std::string next{};
  std::vector<std::string> unanswered{};
  std::vector<std::string> unknown{};
  TROUPE_MESSAGE(WorkPageEnd, next, unanswered, unknown)
};

/// Moves the reader to the first row of a WorkPage, and returns how many there are.
std::uint32_t enter_work_rows(base::WireReader& in) {
  std::uint32_t count = 0;
  std::string_view name;
  bool is_read = in.enter_map(count) && in.text(name);
  while (is_read && name != "rows") {
    is_read = in.skip() && in.text(name);
  }
  return is_read && in.enter_array(count) ? count : 0;
}

void print_json_rows(base::ByteView page, Output& output) {
  base::name_this_thread("printer");
  base::WireReader in{page};
  std::string lines;
  for (std::uint32_t left = enter_work_rows(in); left > 0; --left) {
    const base::ByteView rest = page.last(in.remaining_bytes());
    if (in.skip() && append_json(lines, rest.first(rest.size() - in.remaining_bytes())).ok()) {
      lines += '\n';
    }
  }
  output.text(lines);
}

/// Leaves the rows in their bytes.
Checked<control::WorkPage> page_without_rows(const Checked<base::Bytes>& body) {
  const auto end = reply_in<WorkPageEnd>(body);
  TROUPE_RETURN_IF_ERROR(end);
  return control::WorkPage{
      .next = end->next, .unanswered = end->unanswered, .unknown = end->unknown};
}

/// The totals of the first page, with the rows of all that were not printed.
Checked<control::WorkPage> read_pages(control::ListWork request, std::uint64_t limit,
                                      Context& context) {
  const Format format = context.output.options().format;
  request.wait_ms = work_wait_ms(context);
  request.with_totals = format != Format::name && format != Format::jsonl;
  control::WorkPage all;
  std::vector<control::WorkRow> rows;
  std::uint64_t count = 0;
  std::jthread printer;
  for (bool is_first = true; is_first || (!all.next.empty() && count < limit); is_first = false) {
    request.limit =
        static_cast<std::uint32_t>(std::min<std::uint64_t>(limit - count, control::work_rows_max));
    auto body = ask_control_body(work_asking(context), request);
    auto page =
        format == Format::jsonl ? page_without_rows(body) : reply_in<control::WorkPage>(body);
    TROUPE_RETURN_IF_ERROR(page);
    if (format == Format::jsonl) {
      base::WireReader in{*body};
      count += enter_work_rows(in);
      // Another thread makes JSON straight from the bytes, while this one fetches the next page.
      printer = {};  // waits for the page before
      printer = std::jthread{print_json_rows, std::move(*body), std::ref(context.output)};
    }
    for (control::WorkRow& row : std::exchange(page->rows, {})) {
      ++count;
      if (format == Format::name) {
        context.output.done({}, row.id, {});
      } else {
        rows.push_back(std::move(row));
      }
    }
    if (is_first) {
      all = *page;
    }
    append_new(all.unanswered, page->unanswered);
    append_new(all.unknown, page->unknown);
    request.after = all.next = page->next;
    request.with_totals = false;
  }
  all.rows = std::move(rows);
  return all;
}

/// What a list has besides its rows. Each part is empty if the format has no place for it, or if
/// the list is about single jobs.
struct WorkSurroundings {
  std::optional<ListedBatches> batches;
  std::optional<control::EndedJobs> failed;
  std::vector<std::string> schedules{};  ///< a sentence for each whose last run needs a person
};

/// Adds to `unknown` what it could not learn.
WorkSurroundings surroundings_of(const control::ListWork& request,
                                 std::vector<std::string>& unknown, const Context& context) {
  const OutputOptions& options = context.output.options();
  const control::WorkFilter& filter = request.filter;
  const control::WorkFilter wide{.kind = filter.kind.empty() ? "" : "job",
                                 .receiver = filter.receiver,
                                 .sender = filter.sender,
                                 .message = filter.message,
                                 .batch = filter.batch};
  if (filter != wide || !request.after.empty() || options.format == Format::name ||
      options.format == Format::jsonl) {
    return {};
  }
  ListedBatches batches =
      list_batches(filter, work_asking(context),
                   options.has_tables() ? BatchChoice::overview : BatchChoice::all);
  if (!batches.unknown.empty()) {
    unknown.push_back(batches.unknown);
  }
  control::ListEndedJobs failed_ones{
      .filter = filter,
      .limit = filter.batch.empty() ? 1 : static_cast<std::uint32_t>(work_rows_in_table),
      .with_totals = true};
  failed_ones.filter.kind.clear();
  failed_ones.filter.state = "failed";
  auto failed = ask_work(context, failed_ones);
  if (!failed.ok()) {
    // The list of open work is complete for a key that may not read the history.
    if (const ExitCode code = failed.error().code;
        code != ExitCode::not_allowed && code != ExitCode::unknown) {
      unknown.push_back("the failed jobs are unknown: " + failed.error().what);
    }
    return {std::move(batches), std::nullopt};
  }
  append_new(unknown, failed->unknown);
  if (filter.batch.empty()) {
    failed->jobs.clear();
    failed->next.clear();
  }
  return {std::move(batches), std::move(*failed)};
}

/// Row by row, because all of them may be more than one message can hold.
Value page_value(control::WorkPage page, const WorkSurroundings& around) {
  Value::List rows;
  rows.reserve(page.rows.size());
  for (const control::WorkRow& row : std::exchange(page.rows, {})) {
    rows.emplace_back(fields_of(row));
  }
  Value::Object fields = *to_value(page).object();
  std::ranges::find(fields, "rows", &Value::Field::name)->value = std::move(rows);
  const std::optional<ListedBatches>& listed = around.batches;
  const bool is_known = listed && listed->unknown.empty();
  fields.push_back({"batches", is_known ? Value{to_values(listed->batches)} : Value{}});
  fields.push_back({"failed", around.failed ? ended_jobs_value(*around.failed) : Value{}});
  return fields;
}

/// Shortens the rows to what a table that is not wide shows. Returns how many it has removed.
template <class Row>
std::size_t cut_for_table(std::vector<Row>& rows, std::size_t count_max, const Context& context) {
  if (context.output.options().format == Format::wide || rows.size() <= count_max) {
    return 0;
  }
  const std::size_t removed = rows.size() - count_max;
  rows.resize(count_max);
  return removed;
}

void add_batch_table(ListedBatches listed, const Context& context, std::vector<Report>& tables) {
  if (listed.batches.empty() && listed.omitted.empty()) {
    return;
  }
  const std::size_t more = cut_for_table(listed.batches, batches_in_table, context);
  Report report =
      listed.batches.empty() ? Report{} : batches_report(listed.batches, context.clock.wall_now());
  if (more > 0) {
    report.remarks.push_back(fmt::format("and {} more; -o wide shows them", more));
  }
  if (!listed.omitted.empty()) {
    report.remarks.push_back(listed.omitted + "; -o json lists all");
  }
  tables.push_back(std::move(report));
}

void add_failed_tables(const control::EndedJobs& failed, const Context& context,
                       std::vector<Report>& tables) {
  const base::WallTime now = context.clock.wall_now();
  if (has_job_failures(failed.failures)) {
    tables.push_back(job_failures_report(failed.failures, now, context.output.options().format));
  }
  if (!failed.jobs.empty()) {
    tables.push_back(ended_jobs_report(failed.jobs, now));
    if (!failed.next.empty()) {
      tables.back().remarks = {"and maybe more; add --failed"};
    }
  } else if (!failed.next.empty()) {
    tables.push_back({.remarks = {"the search for failed jobs has not ended; add --failed"}});
  }
}

void add_open_tables(control::WorkPage page, const Context& context, std::vector<Report>& tables) {
  const auto add = [&](std::string headline, Report report) {
    report.headline = std::move(headline);
    tables.push_back(std::move(report));
  };
  add({}, work_totals_report(page.receivers));
  if (!page.failures.empty()) {
    const bool has_more = cut_for_table(page.failures, failures_in_table, context) > 0;
    add(has_more ? "The most frequent last failures:" : "Last failures:",
        work_failures_report(page.failures));
  }
  const bool is_cut = !page.next.empty();
  if (is_cut && !page.longest.empty()) {
    page.longest.resize(std::min(page.longest.size(), longest_in_table));
    add("Running longest:", work_rows_report(page.longest));
  }
  // The jobs of a batch that has not started are in the sums, but have no rows.
  if (page.rows.empty()) {
    return;
  }
  add(is_cut ? fmt::format("{} {} of {}{}:", page.is_partial ? "Some" : "The first",
                           page.rows.size(), page.is_partial ? "at least " : "", page.total)
             : "",
      work_rows_report(page.rows));
}

void print_work_tables(const control::WorkPage& page, const WorkSurroundings& around,
                       const Context& context) {
  std::vector<Report> tables;
  if (!page.rules.empty()) {
    tables.emplace_back();
    for (const control::PoolRule& rule : page.rules) {
      tables.back().remarks.push_back(pool_rule_text(rule, context.clock.wall_now()));
    }
  }
  if (!around.schedules.empty()) {
    tables.push_back({.remarks = around.schedules});
  }
  if (around.batches) {
    add_batch_table(*around.batches, context, tables);
  }
  if (around.failed) {
    add_failed_tables(*around.failed, context, tables);
  }
  if (page.total > 0 || !page.rows.empty() || !page.receivers.empty()) {
    add_open_tables(page, context, tables);
  }
  for (const Report& table : tables) {
    context.output.text(&table == &tables.front() ? "" : "\n");
    context.output.report(table);
  }
}

/// Nodes order rows by the ids of senders, but a table shows the job of a batch as BATCH/INDEX.
Checked<std::string> cursor_behind(const std::string& after, const Context& context) {
  const std::size_t slash = after.rfind('/');
  if (slash == std::string::npos || !has_batch(after.substr(0, slash), context)) {
    return after;
  }
  control::ListWork request{.limit = control::work_rows_max};
  request.filter.batch = after.substr(0, slash);
  do {
    const auto page = ask_work(context, request);
    TROUPE_RETURN_IF_ERROR(page);
    const auto row = std::ranges::find(page->rows, after, &control::WorkRow::job);
    if (row != page->rows.end()) {
      return row->id;
    }
    request.after = page->next;
  } while (!request.after.empty());
  if (after.find('@') != std::string::npos) {
    return after;
  }
  return Problem{ExitCode::unknown, "the job '" + after + "' has no place in the list",
                 "it may have ended", "use the --after that the page before has printed"};
}

/// Whether the filter selects just the jobs of one pool, and more of them than an overview reads.
bool selects_large_pool(const control::WorkFilter& filter, const Context& context) {
  if (filter.receiver.empty() || filter != control::WorkFilter{.receiver = filter.receiver}) {
    return false;
  }
  const auto load = ask_control(context.asking(), control::WorkLoad{.receiver = filter.receiver});
  return load.ok() && load->partial.empty() &&
         std::ranges::any_of(load->receivers, [&](const control::ReceiverLoad& row) {
           return row.is_pool && row.receiver == filter.receiver &&
                  row.waiting + row.failing + row.paused + row.scheduled + row.blocked >
                      sleeping_in_overview;
         });
}

Checked<control::ListWork> list_request_of(const WorkCommand& command, control::WorkFilter filter,
                                           const Context& context) {
  auto after = cursor_behind(command.after, context);
  TROUPE_RETURN_IF_ERROR(after);
  const bool is_overview = context.output.options().has_tables() && command.limit == 0 &&
                           after->empty() &&
                           (filter == control::WorkFilter{} || selects_large_pool(filter, context));
  return control::ListWork{.filter = std::move(filter),
                           .after = std::move(*after),
                           .sleeping_max = is_overview ? sleeping_in_overview : 0};
}

/// For tables, because a script has no use for advice, and should not wait for it.
void note_what_is_missing(const WorkCommand& command, const control::WorkPage& page,
                          const WorkSurroundings& around, const Context& context) {
  if (page.total <= 0 && page.rows.empty()) {
    const bool is_complete = page.unanswered.empty() && page.unknown.empty() && !page.is_partial;
    context.output.note(is_complete ? "no open job, delivery or reminder matches"
                                    : "no match is known, but there may be some");
    if (!around.batches || around.batches->batches.empty()) {
      note_similar_names(command, context);
    }
  }
  if (!around.batches && command.after.empty()) {
    note_ended_matches(command, context);
  }
}

}  // namespace

Done list_open_work(const WorkCommand& command, control::WorkFilter filter, Context& context) {
  Output& output = context.output;
  const bool has_tables = output.options().has_tables();
  const std::uint64_t limit = rows_limit(command, output);
  const auto request = list_request_of(command, std::move(filter), context);
  auto page = request.ok() ? read_pages(*request, limit, context) : request.error();
  TROUPE_RETURN_IF_ERROR(page);
  if (command.only_open) {
    std::erase_if(page->receivers, [](const control::WorkTotal& of) {
      return of.waiting + of.running + of.failing + of.scheduled + of.blocked == 0;
    });
  }
  WorkSurroundings around = surroundings_of(*request, page->unknown, context);
  if (has_tables && around.batches && request->filter.sender_prefix().empty()) {
    around.schedules = troubled_schedule_lines(request->filter, context);
  }
  if (has_tables) {
    print_work_tables(*page, around, context);
    output.flush();
    note_what_is_missing(command, *page, around, context);
  } else if (output.options().format == Format::json || output.options().format == Format::yaml) {
    output.report({.value = page_value(*page, around)});
  }
  output.flush();
  // For a single id, the empty list says it.
  if (command.filter.ids.size() > 1) {
    warn_of_ids(ids_without_match(request->filter, context), output);
  }
  for (const std::string& remark :
       counts_remarks(page->age_ms, page->partial, page->missing_index)) {
    output.note(remark);
  }
  // A next page would pass over the senders that a partial one has not read.
  if (page->is_partial) {
    output.alert(fmt::format(
        "{} come from a sample of the senders. For all of them, add --limit {}",
        page->has_true_totals ? "the sums count all jobs; rows, last failures and other sums"
                              : "the rows and sums are partial: they",
        work_rows_in_table));
  } else if (!page->next.empty()) {
    output.note("for the next page, add --after " + page->next);
  }
  return report_gaps(page->unanswered, page->unknown, output);
}

}  // namespace troupe::cli
