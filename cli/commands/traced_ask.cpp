#include <unistd.h>

#include <algorithm>
#include <map>
#include <set>

#include "base/random.hpp"
#include "cli/commands/commands.hpp"
#include "cli/payload/duration.hpp"

namespace troupe::cli {

namespace {

/// Handlers may go on after the reply. So it asks until no more spans come.
Checked<control::SpansReply> collect_spans(const std::string& trace, Context& context) {
  constexpr int polls_max = 8;
  std::size_t known = 0;
  for (int poll = 1;; ++poll) {
    auto reply = ask_control(context.asking(), control::Spans{trace});
    if (!reply.ok() || poll == polls_max || (poll > 1 && reply->spans.size() == known)) {
      return reply;
    }
    known = reply->spans.size();
    context.cluster.pause(std::chrono::milliseconds{250});
  }
}

/// A span whose parent has not ended is a root.
void add_tree_rows(const std::vector<control::SpanRow>& spans, Report& report) {
  std::set<std::string> ids;
  std::ranges::transform(spans, std::inserter(ids, ids.end()), &control::SpanRow::id);
  std::map<std::string, std::vector<const control::SpanRow*>> children;
  for (const control::SpanRow& span : spans) {
    children[ids.contains(span.parent) ? span.parent : ""].push_back(&span);
  }
  const std::function<void(const std::string&, std::size_t)> add = [&](const auto& id, auto depth) {
    for (const control::SpanRow* span : std::exchange(children[id], {})) {
      report.rows.push_back({std::string(2 * depth, ' ') + name_text(span->actor), span->message,
                             span->node, ms_text(span->mailbox_ms), ms_text(span->handler_ms),
                             ms_text(span->store_ms), name_text(span->job), span->failure});
      add(span->id, depth + 1);
    }
  };
  add("", 0);
}

Report trace_report(const std::string& trace, const control::SpansReply& reply) {
  const bool lacks_jobs =
      std::ranges::all_of(reply.spans, [](auto& span) { return span.job.empty(); });
  Report report;
  report.headline = "trace " + trace;
  report.columns = {{"ACTOR"},
                    {"MESSAGE"},
                    {"NODE"},
                    {"MAILBOX", true},
                    {"HANDLER", true},
                    {"STORE", true},
                    {"JOB", false, lacks_jobs},
                    {"FAILURE"}};
  add_tree_rows(reply.spans, report);
  if (reply.has_more || reply.spans.empty()) {
    report.remarks = {reply.has_more ? "the trace has more handlers" : "no handler has ended"};
  }
  report.names = {trace};
  report.value = Value::Object{{"trace", trace}, {"spans", *to_value(reply).find("spans")}};
  return report;
}

}  // namespace

base::TraceContext new_trace(const base::Clock& clock) {
  const auto time = static_cast<std::uint64_t>(clock.wall_now().time_since_epoch().count());
  base::Random random{time ^ base::Random{static_cast<std::uint64_t>(::getpid())}.next()};
  return {random.next() | 1U, random.next(), base::TraceContext::no_parent};
}

void print_trace(const std::string& trace, Context& context) {
  context.output.flush();
  if (const auto spans = collect_spans(trace, context); spans.ok()) {
    context.output.for_notes().report(trace_report(trace, *spans));
    report_unanswered(spans->unanswered, context.output);
  } else {
    context.output.problem(at_place("the trace", spans.error()));
  }
}

}  // namespace troupe::cli
