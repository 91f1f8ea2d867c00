#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <thread>
#include <utility>

#include "base/text/characters.hpp"
#include "base/text/time_text.hpp"
#include "cli/commands/batch_commands.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/work_text.hpp"
#include "cli/payload/wire_json.hpp"

namespace troupe::cli {

namespace {

using What = WorkCommand::What;

constexpr std::uint64_t rows_in_table = 20;
constexpr std::size_t batches_in_table = 10;
constexpr std::uint64_t batches_read_for_table = 20'000;
constexpr std::size_t failures_in_table = 10;
constexpr std::size_t longest_in_table = 10;
constexpr base::Duration work_timeout = std::chrono::seconds{30};

Problem wrong_work_option(std::string_view option, std::string why, std::string todo) {
  return {ExitCode::usage, fmt::format("wrong value for {}", option), std::move(why),
          std::move(todo)};
}

Checked<control::WorkFilter> filter_of(const WorkCommand& command) {
  control::WorkFilter filter{command.ids,     command.kind,    command.receiver, command.sender,
                             command.key,     command.message, command.failure,  command.waiting,
                             command.running, command.failing, command.overdue};
  struct Time {
    const char* option;
    const std::string& text;
    std::int64_t& ms;
  };
  for (const Time& time : {Time{"--older-than", command.older_than, filter.older_ms},
                           Time{"--running-for", command.runs_for, filter.running_ms},
                           Time{"--quiet-for", command.quiet_for, filter.quiet_ms}}) {
    time.ms =
        base::parse_duration(time.text).value_or(base::Duration{}) / std::chrono::milliseconds{1};
    if (!time.text.empty() && time.ms <= 0) {
      return wrong_work_option(time.option, "'" + time.text + "' is not a time of at least 1ms",
                               "write it as 30s, 10m, 2h or 1d");
    }
  }
  return filter;
}

/// The node has to give up before this program does, or a partial answer would be lost.
struct WorkAsking {
  explicit WorkAsking(const Context& context) : asking(context.asking()) {
    if (context.settings.timeout_given) {
      wait_ms = static_cast<std::uint32_t>(asking.timeout * 2 / 3 / std::chrono::milliseconds{1});
    } else {
      asking.timeout = work_timeout;
    }
  }

  Asking asking;
  std::uint32_t wait_ms = 0;
};

void append_new(std::vector<std::string>& all, const std::vector<std::string>& more) {
  std::ranges::copy_if(more, std::back_inserter(all),
                       [&](const std::string& one) { return std::ranges::count(all, one) == 0; });
}

ExitCode report_gaps(const std::vector<std::string>& unanswered,
                     const std::vector<std::string>& unknown, Output& output) {
  return std::max(report_unanswered(unanswered, output), report_unknown(unknown, output));
}

/// Much faster than to_value(), which encodes and decodes.
Value::Object fields_of(const control::WorkRow& row) {
  const auto names = control::WorkRow::troupe_field_names();
  Value::Object fields;
  fields.reserve(names.size());
  const auto add = [&]<class Field>(const Field& field) {
    using Wide = std::conditional_t<std::is_same_v<Field, std::uint32_t>, std::int64_t, Field>;
    fields.push_back({std::string{names[fields.size()]}, Wide{field}});
  };
  row.troupe_fields()([&](const auto&... all) { (add(all), ...); });
  return fields;
}

// ls.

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

/// Takes the pages of a list: it keeps their rows, or prints them if the format has a line for
/// each.
class WorkPageTaker {
 public:
  explicit WorkPageTaker(Output& output) : output_(output) {}

  /// The page without its rows.
  Checked<control::WorkPage> take(Checked<base::Bytes> body) {
    if (output_.options().format == Format::jsonl) {
      return take_as_json(std::move(body));
    }
    auto page = reply_in<control::WorkPage>(body);
    if (!page.ok()) {
      return page;
    }
    count += page->rows.size();
    for (control::WorkRow& row : std::exchange(page->rows, {})) {
      output_.options().format == Format::name ? output_.done({}, row.id, {})
                                               : rows.push_back(std::move(row));
    }
    return page;
  }

  std::vector<control::WorkRow> rows;
  std::uint64_t count = 0;

 private:
  /// Another thread makes JSON straight from the bytes, while this one fetches the next page.
  Checked<control::WorkPage> take_as_json(Checked<base::Bytes> body) {
    auto end = reply_in<WorkPageEnd>(body);
    if (!end.ok()) {
      return end.error();
    }
    base::WireReader in{*body};
    count += enter_work_rows(in);
    printer_ = {};  // waits for the page before
    printer_ = std::jthread{[this, page = std::move(*body)] { print_json_rows(page, output_); }};
    return control::WorkPage{
        .next = end->next, .unanswered = end->unanswered, .unknown = end->unknown};
  }

  Output& output_;
  std::jthread printer_;
};

/// The totals of the first page, with the rows of all that were not printed.
Checked<control::WorkPage> read_pages(control::ListWork request, std::uint64_t limit,
                                      Context& context) {
  const Format format = context.output.options().format;
  const WorkAsking work{context};
  request.wait_ms = work.wait_ms;
  request.with_totals = format != Format::name && format != Format::jsonl;
  control::WorkPage all;
  WorkPageTaker taker{context.output};
  for (bool is_first = true; is_first || (!all.next.empty() && taker.count < limit);
       is_first = false) {
    request.limit = static_cast<std::uint32_t>(
        std::min<std::uint64_t>(limit - taker.count, control::work_rows_max));
    const auto page = taker.take(ask_control_body(work.asking, request));
    if (!page.ok()) {
      return page.error();
    }
    if (is_first) {
      all = *page;
    }
    append_new(all.unanswered, page->unanswered);
    append_new(all.unknown, page->unknown);
    request.after = all.next = page->next;
    request.with_totals = false;
  }
  all.rows = std::move(taker.rows);
  return all;
}

/// Empty if the format has no place for batches, or if the list is about single jobs.
std::optional<ListedBatches> batches_of(const control::ListWork& request, const Context& context) {
  const OutputOptions& options = context.output.options();
  const control::WorkFilter& filter = request.filter;
  const control::WorkFilter wide{.kind = filter.kind.empty() ? "" : "job",
                                 .receiver = filter.receiver,
                                 .sender = filter.sender,
                                 .message = filter.message};
  if (filter != wide || !request.after.empty() || options.format == Format::name ||
      options.format == Format::jsonl) {
    return std::nullopt;
  }
  return list_batches(filter, WorkAsking{context}.asking,
                      options.has_tables() ? batches_read_for_table : ~std::uint64_t{0});
}

void print_batches(std::vector<control::BatchStatus> batches, const Context& context) {
  const std::size_t count = batches.size();
  const bool is_cut = count > batches_in_table && context.output.options().format != Format::wide;
  batches.resize(is_cut ? batches_in_table : count);
  Report report = batches_report(batches, context.clock.wall_now());
  if (is_cut) {
    report.remarks = {fmt::format("and {} more; -o wide shows them", count - batches.size())};
  }
  context.output.report(report);
}

/// Row by row, because all of them may be more than one message can hold.
Value page_value(control::WorkPage page, const std::optional<ListedBatches>& listed) {
  Value::List rows;
  rows.reserve(page.rows.size());
  for (const control::WorkRow& row : std::exchange(page.rows, {})) {
    rows.emplace_back(fields_of(row));
  }
  Value::Object fields = *to_value(page).object();
  std::ranges::find(fields, "rows", &Value::Field::name)->value = std::move(rows);
  Value::List batches;
  for (std::size_t at = 0; listed && at < listed->batches.size(); ++at) {
    batches.push_back(to_value(listed->batches[at]));
  }
  const bool is_known = listed && listed->unknown.empty();
  fields.push_back({"batches", is_known ? Value{std::move(batches)} : Value{}});
  return fields;
}

void print_tables(control::WorkPage page, Output& output) {
  const auto print = [&](const Report& report) {
    output.text("\n");
    output.report(report);
  };
  output.report(work_totals_report(page.receivers));
  if (!page.failures.empty()) {
    const std::size_t shown = output.options().format == Format::wide
                                  ? page.failures.size()
                                  : std::min(page.failures.size(), failures_in_table);
    const bool has_more = shown < page.failures.size();
    page.failures.resize(shown);
    Report report = work_failures_report(page.failures);
    report.headline = has_more ? "The most frequent last failures:" : "Last failures:";
    print(report);
  }
  const bool is_cut = !page.next.empty();
  if (is_cut && !page.longest.empty()) {
    page.longest.resize(std::min(page.longest.size(), longest_in_table));
    Report report = work_rows_report(page.longest);
    report.headline = "Running longest:";
    print(report);
  }
  Report report = work_rows_report(page.rows);
  report.headline = is_cut ? fmt::format("The first {} of {}:", page.rows.size(), page.total) : "";
  print(report);
}

Done list_work(const WorkCommand& command, control::WorkFilter filter, Context& context) {
  Output& output = context.output;
  const bool has_tables = output.options().has_tables();
  const std::uint64_t limit = command.limit > 0 ? command.limit
                              : has_tables      ? rows_in_table
                                                : ~std::uint64_t{0};
  const control::ListWork request{std::move(filter), command.after};
  auto page = read_pages(request, limit, context);
  if (!page.ok()) {
    return page.error();
  }
  const std::optional<ListedBatches> listed = batches_of(request, context);
  if (listed && !listed->unknown.empty()) {
    page->unknown.push_back(listed->unknown);
  }
  const bool has_work = page->total > 0 || !page->rows.empty();
  if (has_tables && listed && !listed->batches.empty()) {
    print_batches(listed->batches, context);
    output.text(has_work ? "\n" : "");
    output.flush();
  }
  const bool is_complete = page->unanswered.empty() && page->unknown.empty();
  if (has_tables && has_work) {
    print_tables(*page, output);
  } else if (has_tables) {
    output.note(is_complete ? "no job, delivery or reminder matches"
                            : "no match is known, but there may be some");
  } else if (output.options().format == Format::json || output.options().format == Format::yaml) {
    output.report({.value = page_value(*page, listed)});
  }
  output.flush();
  if (!page->next.empty()) {
    output.note("for the next page, add --after " + page->next);
  }
  return report_gaps(page->unanswered, page->unknown, output);
}

// show.

Done show_work(const std::string& id, Context& context) {
  const auto details = ask_control(WorkAsking{context}.asking, control::ShowWork{id});
  if (!details.ok()) {
    Problem problem = details.error();
    if (problem.code == ExitCode::unknown) {
      problem.todo = "'troupe work ls' shows the work that is left";
    } else if (problem.why == "the node answered unavailable") {
      problem.code = ExitCode::try_again;
      problem.todo = "'troupe status' shows the nodes; then run the command again";
    }
    return problem;
  }
  Report report = work_details_report(*details);
  Value::Object fields = fields_of(details->row);
  fields.push_back({"body", parse_json(details->body).value_or({})});
  report.value = std::move(fields);
  context.output.report(report);
  return ExitCode::done;
}

// retry and cancel.

std::string change_sentence(const WorkCommand& command, const control::WorkChanged& result) {
  const bool cancels = command.what == What::cancel;
  const char* verb = command.is_dry_run ? (cancels ? "would cancel" : "would retry")
                                        : (cancels ? "cancelled" : "retried");
  std::string text = fmt::format("{} {} of {} that {}", verb, result.changed, result.matched,
                                 result.matched == 1 ? "matches" : "match");
  if (!result.unanswered.empty() || !result.unknown.empty()) {
    text += ", and maybe more";
  }
  if (!result.batches.empty()) {
    text +=
        fmt::format("; this ends the whole {} {}", result.batches.size() == 1 ? "batch" : "batches",
                    base::abridged(fmt::format("{}", fmt::join(result.batches, ", "))));
  }
  if (result.changed < result.matched) {
    text += cancels ? "; the others were cancelled before"
                    : "; the others do not pause: they run, or wait for their turn or time";
  }
  return text;
}

template <class Request>
Done change_work(const WorkCommand& command, control::WorkFilter filter, Context& context) {
  if (filter == control::WorkFilter{} && !command.all) {
    return Problem{ExitCode::usage, "no work is selected", "there is neither an id nor a filter",
                   "add a filter such as --failing, or --all for all work of the cluster"};
  }
  const WorkAsking work{context};
  const auto result = ask_control(
      work.asking, Request{std::move(filter), command.all, command.is_dry_run, work.wait_ms});
  if (!result.ok()) {
    return result.error();
  }
  Output& output = context.output;
  if (!command.ids.empty() && result->matched == 0 && result->unanswered.empty() &&
      result->unknown.empty()) {
    return Problem{ExitCode::unknown, "no work with such an id matches", "it may have ended",
                   "'troupe work ls' shows the work that is left"};
  }
  if (output.options().format == Format::name) {
    output.note("-o name has no ids here; 'troupe work ls -o name' with the same filter has them");
  } else {
    output.done(change_sentence(command, *result), {}, to_value(*result));
  }
  if (command.is_dry_run && output.options().has_tables() && !result->examples.empty()) {
    Report report = work_rows_report(result->examples);
    if (result->changed > result->examples.size()) {
      report.remarks = {fmt::format("and {} more", result->changed - result->examples.size())};
    }
    output.report(report);
  }
  return report_gaps(result->unanswered, result->unknown, output);
}

/// Tells a user who has given the id of a batch in place of a job's.
Problem with_batch_advice(Problem problem, const WorkCommand& command, const Context& context) {
  if (command.ids.size() != 1 || !command.batch.empty() ||
      (problem.code != ExitCode::usage && problem.code != ExitCode::unknown)) {
    return problem;
  }
  const std::string& id = command.ids.front();
  const auto found = ask_control(context.asking(), control::ListBatches{.prefix = id, .limit = 1});
  if (!found.ok() || found->batches.empty() || found->batches.front().id != id) {
    return problem;
  }
  return {ExitCode::usage, "'" + id + "' is the id of a batch",
          "without --batch, an id names one job, delivery or reminder",
          "write --batch=" + shell_word(id) + " instead"};
}

Done run_work_command(const WorkCommand& command, Context& context) {
  auto filter = filter_of(command);
  if (!filter.ok()) {
    return filter.error();
  }
  if (command.what == What::list) {
    if (!command.batch.empty()) {
      filter->sender = control::batch_prefix + command.batch;
    }
    return list_work(command, std::move(*filter), context);
  }
  if (!command.batch.empty() && (*filter != control::WorkFilter{} || command.all)) {
    return Problem{ExitCode::usage, "--batch takes no ids or filters", "it means the whole batch",
                   "for some of its jobs, use --key or --sender system/batch/ID instead"};
  }
  if (!command.batch.empty()) {
    return steer_batch(command, context);
  }
  if (command.what == What::show && command.ids.empty()) {
    return Problem{ExitCode::usage,
                   "troupe work show needs an ID, or --batch",
                   {},
                   "'troupe work ls' shows the ids"};
  }
  if (command.what == What::show) {
    return show_work(command.ids.front(), context);
  }
  return command.what == What::retry
             ? change_work<control::RetryWork>(command, std::move(*filter), context)
             : change_work<control::CancelWork>(command, std::move(*filter), context);
}

}  // namespace

Done run_command(const WorkCommand& command, Context& context) {
  Done done = run_work_command(command, context);
  if (!done.ok()) {
    return with_batch_advice(done.error(), command, context);
  }
  return done;
}

}  // namespace troupe::cli
