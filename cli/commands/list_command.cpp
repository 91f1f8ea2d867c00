#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "cli/commands/commands.hpp"
#include "cli/payload/duration.hpp"

namespace troupe::cli {

namespace {

constexpr std::uint32_t names_in_page = 500;

/// What a walk through the pages has seen.
struct Listed {
  std::uint64_t count = 0;
  std::int64_t total = -1;
  bool has_more = false;
  std::set<std::string> unanswered;
};

Checked<Listed> for_each_name(const ListCommand& command, const Asking& asking,
                              const std::function<void(const control::NameRow&)>& take) {
  Listed listed;
  control::List request{.prefix = command.name, .limit = names_in_page};
  do {
    const auto page = ask_control(asking, request);
    TROUPE_RETURN_IF_ERROR(page);
    listed.total = std::max(listed.total, page->total);
    listed.unanswered.insert(page->unanswered.begin(), page->unanswered.end());
    for (const control::NameRow& row : page->names) {
      if (command.limit > 0 && listed.count == command.limit) {
        listed.has_more = true;
        return listed;
      }
      ++listed.count;
      take(row);
    }
    request.after = page->next;
  } while (!request.after.empty());
  return listed;
}

ExitCode say_what_is_left_out(const Listed& listed, Output& output) {
  if (listed.has_more) {
    const bool is_counted = std::cmp_greater(listed.total, listed.count);
    output.note(fmt::format("these are the first {}{} names; leave out --limit to see more",
                            listed.count, is_counted ? fmt::format(" of {}", listed.total) : ""));
  }
  if (output.options().is_terminal) {
    output.note("sleeping actors are not listed; 'troupe state ls' shows those with a state");
  }
  return report_unanswered({listed.unanswered.begin(), listed.unanswered.end()}, output);
}

/// The started names, and the actors below them that messages have started.
Done list_tree(const ListCommand& below, control::TreeReply tree, Context& context) {
  std::set<std::string> started;
  for (const auto& row : tree.names) {
    started.insert(row.name);
  }
  auto listed = for_each_name(below, context.asking(), [&](const control::NameRow& row) {
    if (!started.contains(row.name)) {
      tree.names.push_back({row.name, {}, row.state, row.node, -1, {}});
    }
  });
  TROUPE_RETURN_IF_ERROR(listed);
  std::ranges::sort(tree.names, {}, &control::TreeRow::name);
  if (below.limit > 0 && tree.names.size() > below.limit) {
    tree.names.resize(below.limit);
    listed->has_more = true;
  }
  listed->count = tree.names.size();
  listed->total = -1;
  listed->unanswered.insert(tree.unanswered.begin(), tree.unanswered.end());
  Report report;
  report.columns = {{"NAME"}, {"WANTED"}, {"STATE"}, {"NODE"}, {"SINCE"}, {"WHY"}};
  Value::List values;
  for (const auto& row : tree.names) {
    report.rows.push_back(
        {row.name, row.wanted, row.state, row.node,
         row.since_ms < 0 ? "" : duration_text(std::chrono::milliseconds{row.since_ms}), row.why});
    report.names.push_back(row.name);
    values.push_back(to_value(row));
  }
  report.value = std::move(values);
  context.output.report(report);
  return say_what_is_left_out(*listed, context.output);
}

/// Formats with a line for each name are printed as the pages come.
Done list_names(const ListCommand& command, Context& context) {
  const Format format = context.output.options().format;
  std::vector<control::NameRow> rows;
  Value::List values;
  const auto listed = for_each_name(command, context.asking(), [&](const control::NameRow& row) {
    switch (format) {
      case Format::name: context.output.done({}, row.name, {}); break;
      case Format::jsonl: context.output.reply(to_value(row)); break;
      case Format::json:
      case Format::yaml: values.push_back(to_value(row)); break;
      case Format::table:
      case Format::wide: rows.push_back(row); break;
    }
  });
  TROUPE_RETURN_IF_ERROR(listed);
  if (listed->count == 0 && listed->unanswered.empty() && !command.name.empty()) {
    return Problem{ExitCode::unknown, "no actor runs whose name begins with '" + command.name + "'",
                   "nothing was started there, and sleeping actors are not listed",
                   "'troupe state ls " + command.name + "' shows those with a state"};
  }
  context.output.report(name_report(rows, std::move(values)));
  return say_what_is_left_out(*listed, context.output);
}

}  // namespace

Done run_command(const ListCommand& command, Context& context) {
  const std::string root = command.name.substr(0, command.name.find_last_not_of('/') + 1);
  if (!root.empty()) {
    auto tree = ask_control(context.asking(), control::Tree{.name = root});
    if (tree.ok()) {
      return list_tree({root + "/", command.limit}, std::move(*tree), context);
    }
    if (tree.error().code != ExitCode::unknown) {
      return tree.error();
    }
  }
  return list_names(command, context);
}

}  // namespace troupe::cli
