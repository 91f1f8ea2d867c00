#include <algorithm>
#include <cstdint>
#include <iterator>
#include <tuple>
#include <utility>

#include "base/text/time_text.hpp"
#include "cli/commands/batch_commands.hpp"
#include "cli/commands/work_advice.hpp"
#include "cli/commands/work_commands.hpp"

namespace troupe::cli {

namespace {

Done run_work_command(const WorkCommand& command, Context& context) {
  using What = WorkCommand::What;
  if (command.what == What::logs) {
    return print_job_output(command, context);
  }
  auto filter = work_filter_of(command, context.clock.wall_now());
  TROUPE_RETURN_IF_ERROR(filter);
  if (command.what == What::show && !command.batch.empty() && !command.filter.ids.empty()) {
    return Problem{ExitCode::usage, "--batch takes no id", "it means the whole batch",
                   "for one of its jobs, give only an id such as BATCH/7"};
  }
  if (command.is_behind_failure) {
    return list_blocked_batches(command, *filter, context);
  }
  if (command.what == What::list) {
    return command.is_ended || !command.filter.state.empty()
               ? list_ended_jobs(command, *filter, context)
               : list_open_work(command, std::move(*filter), context);
  }
  if (!command.filter.state.empty()) {
    return steer_failed_jobs(command, *filter, context);
  }
  if (command.what == What::accept && command.batch.empty()) {
    return Problem{ExitCode::usage,
                   "troupe work accept needs --batch, or --failed",
                   {},
                   "'troupe work ls --behind-failure' shows the batches that hold up others"};
  }
  if (!command.prefix.empty() && (*filter != control::WorkFilter{} || command.all)) {
    return Problem{ExitCode::usage, "--prefix takes no ids or filters", "it means whole batches",
                   "leave them out; --dry-run shows the batches"};
  }
  if (!command.prefix.empty()) {
    return cancel_by_prefix(command, context);
  }
  // With any further filter, --batch is one too.
  const bool steers_jobs = command.what == What::retry || command.what == What::cancel;
  if (!command.batch.empty() &&
      (!steers_jobs ||
       (*filter == control::WorkFilter{.batch = command.batch} && command.until.empty()))) {
    return steer_batch(command, context);
  }
  if (command.what != What::show) {
    return change_work(command, *filter, context);
  }
  if (command.filter.ids.empty()) {
    return Problem{ExitCode::usage,
                   "troupe work show needs an ID, or --batch",
                   {},
                   "'troupe work ls' shows the ids"};
  }
  return show_work(command.filter.ids.front(), context);
}

constexpr base::Duration work_timeout = std::chrono::seconds{30};

/// A duration counts back from now.
std::optional<base::WallTime> parse_moment(const std::string& text, base::WallTime now) {
  if (const auto ago = base::parse_duration(text)) {
    return *ago >= base::Duration{} ? std::optional{now - *ago} : std::nullopt;
  }
  return parse_wall_time(text);
}

/// In milliseconds first, because the time may be any.
std::int64_t ms_before(base::WallTime now, base::WallTime time) {
  constexpr std::chrono::milliseconds ms{1};
  return now.time_since_epoch() / ms - time.time_since_epoch() / ms;
}

}  // namespace

std::uint64_t rows_limit(const WorkCommand& command, const Output& output) {
  const std::uint64_t usual = output.options().has_tables() ? work_rows_in_table : UINT64_MAX;
  return command.limit > 0 ? command.limit : usual;
}

Done run_command(const WorkCommand& command, Context& context) {
  Done done = run_work_command(command, context);
  if (done.ok()) {
    return done;
  }
  if (!command.batch.empty()) {
    return with_advice_for_batch(done.error(), command.batch, context);
  }
  if (command.filter.ids.size() == 1) {
    return with_advice_for_id(done.error(), command.filter.ids.front(), context);
  }
  return done;
}

std::optional<base::WallTime> parse_wall_time(const std::string& text) {
  for (const char* const rest : {"", "Z", ":00Z", "T00:00:00Z"}) {
    if (const auto time = base::parse_time(text + rest)) {
      return time;
    }
  }
  // An offset may follow the minutes.
  constexpr std::size_t minutes_end = std::string_view{"2027-01-04T03:00"}.size();
  if (text.find_first_of("Zz+-", minutes_end) != minutes_end) {
    return std::nullopt;
  }
  return base::parse_time(std::string{text}.insert(minutes_end, ":00"));
}

Asking work_asking(const Context& context) {
  return context.asking(context.settings.timeout_or(work_timeout));
}

std::uint32_t work_wait_ms(const Context& context) {
  const auto ms = context.settings.timeout * 2 / 3 / std::chrono::milliseconds{1};
  return context.settings.timeout_given ? static_cast<std::uint32_t>(ms) : 0;
}

Checked<control::WorkFilter> work_filter_of(const WorkCommand& command, base::WallTime now) {
  control::WorkFilter filter = command.filter;
  if (command.batch.ends_with('*')) {
    filter.sender = control::batch_prefix + command.batch;
  } else {
    filter.batch = command.batch;
  }
  for (const auto& [option, text, ms] :
       {std::tuple{"--older-than", command.older_than, &filter.older_ms},
        {"--running-for", command.runs_for, &filter.running_ms},
        {"--quiet-for", command.quiet_for, &filter.quiet_ms}}) {
    *ms = base::parse_duration(text).value_or(base::Duration{}) / std::chrono::milliseconds{1};
    if (!text.empty() && *ms <= 0) {
      return wrong_value(option, "'" + text + "' is not a time of at least 1ms",
                         "write it as 30s, 10m, 2h or 1d");
    }
  }
  filter.since = parse_moment(command.since, now);
  filter.until = parse_moment(command.until, now);
  const bool is_since_wrong = !command.since.empty() && !filter.since;
  if (is_since_wrong || (!command.until.empty() && !filter.until)) {
    return wrong_value(
        is_since_wrong ? "--since" : "--until",
        "'" + (is_since_wrong ? command.since : command.until) + "' is not a time",
        "write 12h for so long ago, '2026-12-28 22:00' for UTC, or 2026-12-28T22:00:00+01:00");
  }
  if (filter.since.value_or(base::WallTime::min()) > filter.until.value_or(base::WallTime::max())) {
    return wrong_value("--since", "it is later than --until",
                       "--since 12h --until 8h means from 12 to 8 hours ago");
  }
  if (!command.is_ended && filter.state.empty()) {  // open work has an age instead of an end
    if (const auto since = std::exchange(filter.since, {})) {
      filter.newer_ms = std::max<std::int64_t>(ms_before(now, *since), 1);  // 0 would select all
    }
    const base::WallTime until = std::exchange(filter.until, {}).value_or(now);
    filter.older_ms = std::max(filter.older_ms, ms_before(now, until));
  }
  return filter;
}

bool has_receiver_and_message(const control::WorkFilter& filter, const std::string& receiver,
                              const std::string& message) {
  return control::is_wanted_name(filter.receiver, receiver) &&
         (filter.message.empty() || filter.message == message);
}

void append_new(std::vector<std::string>& all, const std::vector<std::string>& more) {
  std::ranges::copy_if(more, std::back_inserter(all),
                       [&](const std::string& one) { return std::ranges::count(all, one) == 0; });
}

ExitCode report_gaps(const std::vector<std::string>& unanswered,
                     const std::vector<std::string>& unknown, Output& output) {
  return std::max(report_unanswered(unanswered, output), report_unknown(unknown, output));
}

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

Value job_value(const control::JobStatus& job) {
  Value::Object fields = *to_value(job).object();
  std::erase_if(fields, [](const Value::Field& field) {
    return field.name == "input" || field.name == "reply";
  });
  std::ranges::find(fields, "code", &Value::Field::name)->value =
      job.reason == "refused" ? Value{std::string{base::to_string(job.code)}} : Value{};
  return fields;
}

}  // namespace troupe::cli
