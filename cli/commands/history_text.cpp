#include "cli/commands/history_text.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <sstream>
#include <string>

#include "base/text/characters.hpp"
#include "cli/commands/work_text.hpp"
#include "cli/payload/duration.hpp"

namespace troupe::cli {

namespace {

constexpr std::size_t job_failures_in_table = 10;
constexpr std::size_t why_bytes_in_list = 100;

std::string ran_text(const std::optional<base::WallTime>& began, base::WallTime ended) {
  if (!began) {
    return {};
  }
  const std::int64_t ms =
      std::max<std::int64_t>((ended - *began) / std::chrono::milliseconds{1}, 0);
  return ms == 0 ? "<1ms" : ms < 60'000 ? ms_text(static_cast<double>(ms)) : uptime_text(ms);
}

/// As after a retry of jobs that had failed without an attempt.
bool is_emptied_failure_group(const control::JobFailures& group) {
  return group.jobs == 0 && group.attempts == 0;
}

/// Each of them once, in the order of the attempts.
std::string attempt_nodes_text(const control::JobStatus& job) {
  std::vector<std::string> nodes;
  for (const control::JobAttempt& attempt : job.attempts) {
    if (!attempt.node.empty() && std::ranges::count(nodes, attempt.node) == 0) {
      nodes.push_back(attempt.node);
    }
  }
  return fmt::format("{}", fmt::join(nodes, ","));
}

/// Also of a job that has succeeded in the end.
std::string last_job_failure(const control::JobStatus& job) {
  if (job.state != "succeeded") {
    return job.why;
  }
  std::string text;
  for (const control::JobAttempt& attempt : job.attempts) {
    if (attempt.outcome != "succeeded") {
      text = fmt::format("attempt {}: {}", attempt.number,
                         attempt.why.empty() ? attempt.outcome : attempt.why);
    }
  }
  return text;
}

void add_attempt_output(const control::JobAttempt& attempt, Report& report) {
  if (attempt.output.empty()) {
    return;
  }
  report.remarks.emplace_back();
  report.remarks.push_back(fmt::format("The end of the output of attempt {}{}:", attempt.number,
                                       attempt.is_before_retry ? ", before the retry" : ""));
  std::istringstream lines{attempt.output};
  for (std::string line; std::getline(lines, line);) {
    report.remarks.push_back("  | " + line);  // so that no line can pass for one of ours
  }
}

/// Whether an operator has retried the job between this attempt and the next one that is kept.
bool is_last_before_retry(const std::vector<control::JobAttempt>& attempts, std::size_t at) {
  return attempts[at].is_before_retry &&
         (at + 1 == attempts.size() || !attempts[at + 1].is_before_retry ||
          attempts[at + 1].number < attempts[at].number ||
          (attempts[at + 1].number == 1 && attempts[at].number == 1));
}

}  // namespace

bool has_job_failures(const std::vector<control::JobFailures>& groups) {
  return !std::ranges::all_of(groups, is_emptied_failure_group);
}

Report job_failures_report(std::vector<control::JobFailures> groups, base::WallTime now,
                           Format format) {
  std::erase_if(groups, is_emptied_failure_group);
  std::stable_partition(groups.begin(), groups.end(),
                        [](const auto& group) { return group.jobs > 0; });
  Report report;
  report.headline = "Failed jobs and attempts:";
  report.columns = {{"JOBS", true}, {"ATTEMPTS", true}, {"RECEIVER"},
                    {"MESSAGE"},    {"NODES"},          {"LAST"},
                    {"SUCH AS"},    {"FAILURE"},        {"ITS FAILURE", false, true}};
  for (const control::JobFailures& group : groups) {
    if (report.rows.size() == job_failures_in_table && format != Format::wide) {
      report.remarks = {
          fmt::format("and {} more; -o wide shows them", groups.size() - report.rows.size())};
      break;
    }
    const bool is_only_counted = group.job.empty() && group.attempts == 0;
    report.rows.push_back(
        {std::to_string(group.jobs), is_only_counted ? "?" : std::to_string(group.attempts),
         name_text(group.to), group.message, is_only_counted ? "" : failure_nodes_text(group.nodes),
         is_only_counted ? "" : time_between_text(group.last, now) + " ago", name_text(group.job),
         group.text, group.example});
  }
  return report;
}

Report ended_jobs_report(const std::vector<control::JobStatus>& jobs, base::WallTime now) {
  Report report;
  report.columns = {{"ID"},    {"RECEIVER"},  {"MESSAGE"},         {"KEY", false, true},
                    {"STATE"}, {"ENDED"},     {"AT", false, true}, {"ATTEMPTS", true},
                    {"NODES"}, {"RAN", true}, {"LAST FAILURE"}};
  for (const control::JobStatus& job : jobs) {
    const std::string ran =
        job.attempts.empty() ? "" : ran_text(job.attempts.back().began, job.attempts.back().ended);
    report.rows.push_back({name_text(job.id), name_text(job.to), job.message, name_text(job.key),
                           job.state, job.ended ? time_between_text(*job.ended, now) + " ago" : "",
                           moment_text(job.ended), attempts_text(job.attempt, job.attempts_max),
                           attempt_nodes_text(job), ran,
                           base::abridged(last_job_failure(job), why_bytes_in_list)});
  }
  return report;
}

Report attempts_report(const control::JobStatus& job, base::WallTime now) {
  Report report;
  report.columns = {{"ATTEMPT", true}, {"BEGAN"}, {"NODE"}, {"RAN", true}, {"OUTCOME"}, {"WHY"}};
  const auto mark = [&report](const char* outcome, const std::string& why) {
    report.rows.push_back({{}, {}, {}, {}, outcome, why});
  };
  for (std::size_t at = 0; at < job.attempts.size(); ++at) {
    const control::JobAttempt& attempt = job.attempts[at];
    report.rows.push_back(
        {std::to_string(attempt.number),
         attempt.began ? moment_text(attempt.began) : "before " + moment_text(attempt.ended),
         attempt.node, ran_text(attempt.began, attempt.ended), attempt.outcome, attempt.why});
    add_attempt_output(attempt, report);
    if (at == 0 && job.omitted_attempts > 0) {
      mark("omitted", fmt::format("{} more; a job keeps its first and its last attempts",
                                  job.omitted_attempts));
    }
    if (is_last_before_retry(job.attempts, at)) {
      mark("retried", "the job was given new attempts");
    }
  }
  if (job.state == "running") {
    report.rows.push_back({std::to_string(job.attempt), moment_text(job.began), job.node,
                           ran_text(job.began, now), "running", ""});
  }
  return report;
}

Report schedule_runs_report(const std::vector<control::JobAttempt>& runs) {
  Report report;
  report.headline = "Last runs:";
  report.columns = {{"DUE"},     {"BEGAN"}, {"NODE"}, {"RAN", true}, {"ATTEMPTS", true},
                    {"OUTCOME"}, {"WHY"}};
  for (const control::JobAttempt& run : runs) {
    report.rows.push_back({run.is_run_by_operator ? "on request" : moment_text(run.due),
                           moment_text(run.began.value_or(run.ended)), run.node,
                           ran_text(run.began, run.ended), std::to_string(run.number), run.outcome,
                           run.why});
  }
  return report;
}

}  // namespace troupe::cli
