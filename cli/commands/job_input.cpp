#include "cli/commands/job_input.hpp"

#include <fmt/format.h>

#include <cerrno>
#include <fstream>
#include <sstream>
#include <system_error>
#include <utility>

#include "base/text/suggest.hpp"
#include "base/text/time_text.hpp"
#include "cli/commands/batch_asker.hpp"
#include "cli/commands/work_advice.hpp"
#include "cli/commands/work_commands.hpp"
#include "cli/payload/payload_reader.hpp"
#include "cli/payload/payload_source.hpp"
#include "cli/store/progress_bar.hpp"

namespace troupe::cli {

namespace {

constexpr const char* pass_a_path =
    "keep the data in a file or an object store, and pass its path or URL";

/// A pool that has not started yet is only among the kinds.
std::string similar_kind(const std::string& pool, const Context& context) {
  const auto types = ask_control(context.asking(), control::Types{}).value_or({});
  return base::did_you_mean(pool, names_in(types.kinds, &control::KindRow::kind));
}

/// For a message that the pool lacks, so that the advice names none that could not be a job.
control::KindRow with_only_jobs(const control::KindRow& kind) {
  control::KindRow jobs = kind;
  std::erase_if(jobs.messages, [](const auto& message) { return !message.is_idempotent; });
  return jobs.messages.empty() ? kind : jobs;
}

Checked<base::CompactValue> encode_job(const Receiver& pool, const Checked<Value>& payload) {
  TROUPE_RETURN_IF_ERROR(payload);
  if (!pool.is_described && payload->object() == nullptr) {
    return Problem{ExitCode::payload, "the payload is no JSON object",
                   "a message has fields with names", R"(write it like {"number": 7})"};
  }
  auto body = encode_for(pool, *payload, "correct it");
  TROUPE_RETURN_IF_ERROR(body);
  if (body->bytes.size() > control::batch_value_bytes_max) {
    return Problem{ExitCode::payload, "the message is too large", "a message has at most 16 MiB",
                   pass_a_path};
  }
  if (pool.is_described) {
    body->leave_types_to_receiver();
  }
  return std::move(*body);
}

Checked<void> read_jobs(std::istream& input, const InputTerms& terms, const Receiver& pool,
                        const JobTaker& taker) {
  PayloadReader lines{input, terms};
  for (;;) {
    auto line = taker.flush ? lines.next(PayloadReader::Wait::no) : std::nullopt;
    if (!line) {
      TROUPE_RETURN_IF_ERROR(taker.flush ? taker.flush() : Checked<void>{});
      line = lines.next(PayloadReader::Wait::yes);
    }
    if (!line) {
      break;
    }
    auto body = encode_job(pool, *line);
    if (!body.ok()) {
      return at_place(lines.place(), body.error());
    }
    TROUPE_RETURN_IF_ERROR(taker.add(std::move(*body)));
  }
  if (input.bad()) {
    return Problem{ExitCode::input_file, fmt::format("cannot read line {}", lines.lines_read() + 1),
                   std::generic_category().message(errno),
                   "give a file or a pipe with one JSON object on each line"};
  }
  return {};
}

/// An input that can be read twice is checked first, so that a bad line leaves no half of a batch.
Checked<void> read_job_lines(std::istream& input, const SubmitCommand& command,
                             const Receiver& pool, const JobTaker& taker, const Context& context) {
  ProgressBar bar{context.output.terminal(), context.clock};
  InputTerms terms = input_terms(pool, command.payload.value_or("-"), context.output);
  terms.options = command.input;
  terms.note = [&](const std::string& text) {
    bar.clear();
    context.output.note(text);
  };
  terms.note_loss = [&](const std::string& text) {
    bar.clear();
    context.output.alert(text);
  };
  std::uint64_t count = 0;
  const std::istream::pos_type start = input.tellg();
  const bool is_file = start != std::istream::pos_type{-1};
  if (is_file) {
    const auto check = [&](const base::CompactValue& /*unused*/) {
      bar.show(++count, "lines checked");
      return Checked<void>{};
    };
    auto checked = read_jobs(input, terms, pool, {check});
    bar.clear();
    TROUPE_RETURN_IF_ERROR(checked);
    bar.expect(std::exchange(count, 0));
    terms.note = terms.note_loss = {};
    input.clear();
    input.seekg(start);
  }
  const auto add = [&](base::CompactValue job) {
    bar.show(++count, "jobs submitted");
    return taker.add(std::move(job));
  };
  // The jobs of a slow pipe begin as they come.
  auto read = read_jobs(input, terms, pool, {add, is_file ? nullptr : taker.flush});
  bar.clear();
  return read;
}

/// Whether a whole JSON value fills the first line, and more follows.
bool has_json_lines(std::string_view text) {
  const std::size_t end = text.find('\n', text.find('{'));
  return text.find_first_not_of(" \t\r\n", end) != std::string_view::npos &&
         parse_payload_line(text.substr(0, end), {}).ok();
}

/// An empty text leaves `time` as it is.
template <class Time>
Checked<void> read_time_option(const char* option, const std::string& text, Time& time) {
  if (const auto parsed = base::parse_duration(text); parsed && *parsed >= base::Duration{}) {
    time = *parsed;
  } else if (!text.empty()) {
    return wrong_value(option, "'" + text + "' is not a time",
                       "write it as 500ms, 30s, 10m, 2h or 7d");
  }
  return {};
}

}  // namespace

Checked<control::JobOptions> job_options_of(const SubmitCommand& command) {
  control::JobOptions options = command.options;
  for (const Checked<void>& read :
       {read_time_option("--backoff", command.backoff, options.backoff),
        read_time_option("--attempt-timeout", command.attempt_timeout, options.timeout),
        read_time_option("--retention", command.retention, options.retention),
        read_time_option("--start-within", command.start_within, options.start_within)}) {
    TROUPE_RETURN_IF_ERROR(read);
  }
  // On the wire 0 means no limit, which is the opposite of a time that has run out.
  if (options.start_within == base::Duration{}) {
    return wrong_value("--start-within", "no job can begin in no time",
                       "give a time above 0, or leave the option out for no limit");
  }
  return options;
}

Checked<control::PlanBatch> terms_of_batch(const SubmitCommand& command) {
  control::BatchPlan plan{.start_at = parse_wall_time(command.start_at), .after = command.after};
  control::SubmitBatch part{.to = command.pool, .message = command.message};
  const auto delay = read_time_option("--delay", command.delay, plan.delay);
  const auto options = delay.ok() ? job_options_of(command) : delay.error();
  TROUPE_RETURN_IF_ERROR(options);
  control::set_job_options(part, plan, *options);
  if (!command.start_at.empty() && !plan.start_at) {
    return wrong_value("--start-at", "'" + command.start_at + "' is not a date with a time",
                       "write '2027-01-04 03:00' for UTC, or 2027-01-04T03:00+01:00. For a time "
                       "from now, use --delay");
  }
  for (const std::string& id : plan.after) {
    if (const auto checked = BatchAsker::check_id(id); !checked.ok()) {
      return at_place("--after", checked.error());
    }
  }
  return control::PlanBatch{command.pool, command.message, std::move(plan), std::move(part)};
}

Checked<void> check_job_input(const SubmitCommand& command, const std::string& words) {
  if (!command.payload && !command.each_line) {
    return Problem{ExitCode::usage, words + " needs a payload, or --each-line",
                   "it reads its input only when it is told to",
                   "add --each-line for one job for each line of the input, - for one job from "
                   "the input, or '{}' for one job with default fields"};
  }
  return check_input_options(command.input);
}

Checked<Receiver> find_pool(const SubmitCommand& command, const Context& context) {
  const auto kind = find_kind(command.pool, context);
  if (!kind.ok()) {
    Problem problem = kind.error();
    if (problem.code != ExitCode::unknown) {
      return problem;
    }
    if (command.allows_unhosted) {
      return Receiver{};
    }
    const std::string hint = problem.todo.starts_with("did you mean")
                                 ? problem.todo
                                 : similar_kind(command.pool, context);
    return Problem{
        ExitCode::unknown, "no node hosts '" + command.pool + "'",
        "its jobs would wait until a node or a worker has this name",
        hint + (hint.empty() ? "if" : " If") + " its workers start later, add --allow-unhosted"};
  }
  auto pool = receiver_in(*kind, command.pool, command.message);
  if (!pool.ok()) {
    return receiver_in(with_only_jobs(*kind), command.pool, command.message);
  }
  if (pool->is_described && !pool->message.is_idempotent) {
    return Problem{ExitCode::payload, "'" + command.message + "' cannot be a job",
                   "a job may run again, and this message is not idempotent",
                   "give it 'static constexpr bool idempotent = true', or use 'troupe ask'"};
  }
  return pool;
}

Checked<void> read_job_input(const SubmitCommand& command, const Receiver& pool,
                             const JobTaker& taker, const Context& context) {
  if (context.settings.has_timeout_flag && command.attempt_timeout.empty()) {
    context.output.note(
        "--timeout is how long this command waits for a node; the time limit of a job is "
        "--attempt-timeout");
  }
  const std::string source = command.payload.value_or("-");
  if (command.each_line && source == "-") {
    return read_job_lines(context.input, command, pool, taker, context);
  }
  if (command.each_line && source.starts_with('@')) {
    if (std::ifstream file{source.substr(1), std::ios::binary}; file.is_open()) {
      return read_job_lines(file, command, pool, taker, context);
    }
  }
  const auto text = read_payload(command.payload, context.input);
  TROUPE_RETURN_IF_ERROR(text);
  if (command.each_line) {
    std::istringstream given{*text};
    return read_job_lines(given, command, pool, taker, context);
  }
  auto body = encode_job(pool, parse_payload(*text, "the payload", pool.fits));
  if (!body.ok() && has_json_lines(*text)) {
    return Problem{ExitCode::payload, "the payload has several lines of JSON",
                   "without --each-line, it is one job", "add --each-line for one job a line"};
  }
  TROUPE_RETURN_IF_ERROR(body);
  return taker.add(std::move(*body));
}

}  // namespace troupe::cli
