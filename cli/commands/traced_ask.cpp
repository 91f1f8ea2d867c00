#include <unistd.h>

#include <algorithm>
#include <map>
#include <memory>
#include <set>

#include "base/random.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/figure_text.hpp"

namespace troupe::cli {

namespace {

/// Gives a trace to the requests for one actor.
class TracingCluster final : public Cluster {
 public:
  TracingCluster(Cluster& cluster, const MessageCommand& command, const base::TraceContext& trace)
      : cluster_(cluster), command_(command), trace_(trace) {}

  base::Result<Answer> request(const Request& request) override {
    Request traced = request;
    if (request.target == command_.actor && request.type == base::fnv1a(command_.message)) {
      traced.trace = trace_;
      has_sent_ = true;
    }
    return cluster_.request(traced);
  }
  std::shared_ptr<clients::Connection> connection() override { return cluster_.connection(); }
  void pause(base::Duration duration) override { cluster_.pause(duration); }
  [[nodiscard]] bool has_sent() const { return has_sent_; }

 private:
  Cluster& cluster_;
  const MessageCommand& command_;
  base::TraceContext trace_;
  bool has_sent_ = false;
};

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

Done ask_with_trace(MessageCommand command, Context& context) {
  const auto time = static_cast<std::uint64_t>(context.clock.wall_now().time_since_epoch().count());
  base::Random random{time ^ base::Random{static_cast<std::uint64_t>(::getpid())}.next()};
  const base::TraceContext trace{random.next() | 1U, random.next(), base::TraceContext::no_parent};
  command.is_traced = false;
  TracingCluster cluster{context.cluster, command, trace};
  Context tracing{cluster,       context.clock,    context.output,
                  context.input, context.settings, context.has_input};
  Done asked = run_command(command, tracing);
  context.output.flush();
  if (cluster.has_sent()) {
    // The exit code stays that of the ask, which must not be repeated for its trace.
    if (const auto spans = collect_spans(trace.trace_id(), context); spans.ok()) {
      context.output.for_notes().report(trace_report(trace.trace_id(), *spans));
      report_unanswered(spans->unanswered, context.output);
    } else {
      context.output.problem(spans.error(), "the trace");
    }
  }
  return asked;
}

}  // namespace troupe::cli
