#include <fmt/format.h>

#include <algorithm>

#include "cli/commands/commands.hpp"

namespace troupe::cli {

namespace {

/// A node reads its counts for too short a time if its machine stalls. A loss is in each reading.
constexpr int ledger_readings_max = 4;
constexpr base::Duration ledger_pause = std::chrono::milliseconds{50};

/// The reply has an empty row for each silent node. Any other node has counted the question.
Checked<control::LedgerReply> read_ledger(const Context& context) {
  auto ledger = ask_control(context.asking(), control::Ledger{.cluster_wide = true});
  if (ledger.ok()) {
    std::erase_if(ledger->nodes, [&](const control::LedgerRow& row) {
      const bool is_silent = !row.balanced && row.sent == 0 && row.delivered == 0;
      if (is_silent && std::ranges::count(ledger->unanswered, row.node) == 0) {
        ledger->unanswered.push_back(row.node);
      }
      return is_silent;
    });
  }
  return ledger;
}

bool is_balanced(const control::LedgerReply& ledger) {
  return std::ranges::all_of(ledger.nodes, &control::LedgerRow::balanced);
}

/// Each node keeps the first of its rows that is balanced.
void read_ledger_again(control::LedgerReply& ledger, const Context& context) {
  for (int reading = 1; reading < ledger_readings_max && !is_balanced(ledger); ++reading) {
    context.cluster.pause(ledger_pause);
    const control::LedgerReply later = read_ledger(context).value_or({});
    for (control::LedgerRow& row : ledger.nodes) {
      const auto again = std::ranges::find(later.nodes, row.node, &control::LedgerRow::node);
      if (!row.balanced && again != later.nodes.end()) {
        row = *again;
      }
    }
  }
}

std::vector<std::string> ledger_cells(const control::LedgerRow& row) {
  std::uint64_t dead = 0;
  std::string reasons;
  for (const control::ReasonCount& one : row.dead) {
    dead += one.count;
    if (one.count > 0) {
      reasons += fmt::format("{}{} {}", reasons.empty() ? "" : ", ", one.count, one.reason);
    }
  }
  return {row.node,
          std::to_string(row.sent),
          std::to_string(row.delivered),
          std::to_string(row.in_flight),
          std::to_string(dead),
          row.balanced ? "yes" : "NO",
          reasons};
}

}  // namespace

Done run_command(const LedgerCommand& /*unused*/, Context& context) {
  auto ledger = read_ledger(context);
  TROUPE_RETURN_IF_ERROR(ledger);
  read_ledger_again(*ledger, context);
  const bool balanced = is_balanced(*ledger);
  Report report;
  report.columns = {{"NODE"},       {"SENT", true}, {"DELIVERED", true}, {"IN-FLIGHT", true},
                    {"DEAD", true}, {"BALANCED"},   {"REASONS"}};
  for (const control::LedgerRow& row : ledger->nodes) {
    report.names.push_back(row.node);
    report.rows.push_back(ledger_cells(row));
  }
  report.headline = !balanced                    ? "the ledger does NOT balance"
                    : ledger->unanswered.empty() ? "every message is accounted for"
                                                 : "the counts of the nodes that answered add up";
  const Value fields = to_value(*ledger);
  report.value = Value::Object{{"nodes", *fields.find("nodes")},
                               {"balanced", balanced},
                               {"unanswered", *fields.find("unanswered")}};
  context.output.report(report);
  const ExitCode completeness = report_unanswered(ledger->unanswered, context.output);
  return balanced ? completeness : ExitCode::negative;
}

}  // namespace troupe::cli
