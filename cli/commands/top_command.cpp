#include <fmt/format.h>

#include "cli/commands/batch_commands.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/start_text.hpp"
#include "cli/commands/work_commands.hpp"
#include "cli/commands/work_text.hpp"
#include "cli/payload/duration.hpp"

namespace troupe::cli {

namespace {

constexpr std::string_view clear_screen = "\033[H\033[2J";
constexpr base::Duration redraw_interval = std::chrono::seconds{1};

std::string share_text(double share) {
  return fmt::format("{:.0f}%", 100 * share);
}

std::string rate_text(double rate) {
  return rate > 0 && rate < 10 ? fmt::format("{:.1f}", rate) : fmt::format("{:.0f}", rate);
}

Report cluster_report(const control::StatusReply& status, const control::TopReply& top) {
  Report report;
  report.headline = fmt::format("{}   {}/{} nodes", status.cluster, count_up(status),
                                status.members.size() + status.lost.size());
  if (top.commit_ms >= 0) {
    report.headline += "   commits take " + ms_text(top.commit_ms);
  }
  report.remarks = troubles_of(status);
  return report;
}

/// The batches and jobs that wait for their start. They load no actor, so no table has them.
class WaitingWork {
 public:
  void add_to(Report& report, const control::StatusReply& status, const Context& context) {
    // The batches come from the store, which a redraw each second must not keep busy.
    if (const base::TimePoint now = context.clock.now(); now >= next_read_) {
      next_read_ = now + read_interval;
      batches_ = status.unanswered.empty()
                     ? list_batches({}, context.asking(), BatchChoice::overview).batches
                     : std::vector<control::BatchStatus>{};
      load_ = ask_control(context.asking(), control::WorkLoad{.here = !status.unanswered.empty()})
                  .value_or({});
    }
    append_new(report.remarks, waiting_batch_lines(batches_, context.clock.wall_now()));
    for (const control::ReceiverLoad& row : load_.receivers) {
      if (row.scheduled > 0) {
        report.remarks.push_back(fmt::format("{} has {} scheduled for later",
                                             name_text(row.receiver), jobs_text(row.scheduled)));
      }
      // Beside a silent node, these are only the senders of one node.
      if (row.is_pool && status.unanswered.empty() &&
          row.waiting + row.failing + row.behind_failure + row.failed > 0) {
        report.remarks.push_back("jobs of " + name_text(row.receiver) + ": " +
                                 job_counts_text(row));
      }
    }
    append_new(report.remarks, counts_remarks(load_.age_ms, load_.partial, load_.missing_index));
  }

 private:
  static constexpr base::Duration read_interval = std::chrono::seconds{5};

  base::TimePoint next_read_ = base::TimePoint::min();
  std::vector<control::BatchStatus> batches_;
  control::WorkLoadReply load_;
};

Report kinds_report(const control::TopReply& top) {
  Report report;
  report.columns = {{"KIND"},      {"ACTORS", true},   {"MSG/S", true}, {"BUSY", true},
                    {"P99", true}, {"FAILED/S", true}, {"LOST/S", true}};
  for (const control::KindLoad& row : top.kinds) {
    report.rows.push_back({row.kind, std::to_string(row.actors), rate_text(row.messages_per_second),
                           share_text(row.busy), ms_text(row.p99_ms),
                           rate_text(row.failures_per_second), rate_text(row.lost_per_second)});
  }
  report.remarks = {""};
  return report;
}

Report actors_report(const control::TopReply& top) {
  Report report;
  report.columns = {{"ACTOR"},      {"KIND", false, true}, {"NODE"},         {"BUSY", true},
                    {"MBOX", true}, {"WAITS", true},       {"FAILED", true}, {"NOTE"}};
  for (const control::ActorLoad& row : top.actors) {
    report.rows.push_back(
        {name_text(row.name), row.kind, row.node, share_text(row.busy), std::to_string(row.mailbox),
         ms_text(static_cast<double>(row.waiting_ms)), std::to_string(row.failures), row.note});
    report.names.push_back(row.name);
  }
  report.value = to_value(top);
  return report;
}

Done show_top(const TopCommand& command, WaitingWork& waiting, Context& context,
              std::string_view first) {
  Output& output = context.output;
  const auto top =
      ask_control(context.asking(), control::Top{command.by, command.kind, command.limit});
  TROUPE_RETURN_IF_ERROR(top);
  if (output.options().has_tables()) {
    const auto status = ask_control(context.asking(), control::Status{});
    TROUPE_RETURN_IF_ERROR(status);
    Report cluster = cluster_report(*status, *top);
    add_pool_rules(cluster, context);
    waiting.add_to(cluster, *status, context);
    output.text(first);
    output.report(cluster);
    output.report(kinds_report(*top));
  }
  Report actors = actors_report(*top);
  if (!output.options().has_tables()) {
    add_pool_rules(actors, context);
  }
  output.report(actors);
  output.flush();
  if (!command.kind.empty() && top->kinds.empty()) {
    output.note("no actor of the kind '" + command.kind + "' runs; 'troupe types' lists the kinds");
  }
  return report_unanswered(top->unanswered, output);
}

}  // namespace

Done run_command(const TopCommand& command, Context& context) {
  Output& output = context.output;
  const bool redraws =
      output.options().is_terminal && output.options().has_tables() && !command.once;
  WaitingWork waiting;
  Done first = show_top(command, waiting, context, redraws ? clear_screen : "");
  while (redraws && first.ok() && output.is_open()) {
    context.cluster.pause(redraw_interval);
    if (const Done next = show_top(command, waiting, context, clear_screen); !next.ok()) {
      output.text(clear_screen);
      output.problem(next.error());
    }
  }
  return first;
}

}  // namespace troupe::cli
