// `troupe events` and `troupe sub`, which follow the cluster, and `troupe pub`.

#include <fmt/format.h>

#include <algorithm>

#include "base/text/time_text.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/receiver.hpp"
#include "cli/payload/duration.hpp"
#include "cli/payload/json.hpp"
#include "cli/payload/payload_source.hpp"

namespace troupe::cli {

namespace {

/// Asks for what comes after `request.after`, and moves that on. Once a node has answered, it tries
/// again while none can be reached, but not after `until`.
template <class Request>
Checked<typename Request::Reply> ask_for_more(Request& request, Context& context,
                                              base::TimePoint until = base::time_never) {
  constexpr std::chrono::milliseconds wait{2'000};
  request.wait_ms = request.after.empty() ? 0 : wait.count();
  if (until != base::time_never) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - context.clock.now());
    request.wait_ms = std::clamp<std::int64_t>(left.count(), 0, request.wait_ms);
  }
  Asking asking = context.asking();
  asking.timeout += std::chrono::milliseconds{request.wait_ms};
  for (bool is_first = true;; is_first = false) {
    auto reply = ask_control(asking, request);
    if (reply.ok()) {
      request.after = reply->next;
      return reply;
    }
    if (request.after.empty() || context.clock.now() >= until || !is_passing(reply.error())) {
      return reply;
    }
    if (is_first) {
      context.output.note("the node does not answer (" + reply.error().why + "); trying again");
    }
    context.cluster.pause(wait / 4);
  }
}

void print_heard(const control::HeardMessage& heard, Output& output) {
  const Value fields = decode_reply(heard.body).value_or(Value{});
  Report report;
  report.headline = heard.message + " " + to_json(fields);
  report.names = {heard.message};
  report.value = Value::Object{{"message", heard.message}, {"fields", fields}};
  output.report(report);
}

/// Checks the fields if a kind of the cluster has such a message. Several may have one of its name.
Checked<base::Bytes> encode_published(const control::TypesReply& types, const std::string& message,
                                      const Value& fields) {
  std::optional<Problem> misfit;
  std::optional<base::Bytes> encoded;
  for (const control::KindRow& kind : types.kinds) {
    if (std::ranges::count(kind.messages, message, &control::MessageRow::name) > 0) {
      auto body = encode_compact(kind.structs, message, fields);
      if (body.ok()) {
        base::Bytes bytes = std::move(*body).full();
        if (!encoded) {
          encoded = std::move(bytes);
        } else if (!kind.enums.empty() && bytes != *encoded) {
          return Problem{ExitCode::payload, "several messages are named " + message,
                         "they read these fields differently",
                         "give each enumerator by its number"};
        }
        continue;
      }
      misfit = Problem{ExitCode::payload, body.error().context,
                       message + " is " + describe_struct(kind.structs, message),
                       "nothing was published"};
    }
  }
  if (encoded) {
    return std::move(*encoded);
  }
  if (misfit) {
    return *misfit;
  }
  return encode_untyped(fields);
}

/// A group that grows all the time gets one line in this time.
constexpr base::Duration follow_interval = std::chrono::seconds{1};

Report events_report(const control::EventsReply& reply, base::WallTime now) {
  const auto age = [now_ms = now.time_since_epoch() / std::chrono::milliseconds{1}](auto unix_ms) {
    return uptime_text(std::max<std::int64_t>(now_ms - unix_ms, 0));
  };
  const bool lacks_jobs =
      std::ranges::all_of(reply.events, [](auto& row) { return row.job.empty(); });
  Report report;
  report.columns = {{"LAST", true}, {"FIRST", true, true},      {"COUNT", true}, {"WHAT"},
                    {"ACTOR"},      {"KIND", false, true},      {"MESSAGE"},     {"SENDER"},
                    {"NODE"},       {"JOB", false, lacks_jobs}, {"TEXT"}};
  for (const control::EventRow& row : reply.events) {
    report.rows.push_back({age(row.last_unix_ms), age(row.first_unix_ms), std::to_string(row.count),
                           row.what, name_text(row.actor), row.kind, row.message,
                           name_text(row.sender), row.node, name_text(row.job), row.text});
    if (!row.actor.empty() && std::ranges::count(report.names, row.actor) == 0) {
      report.names.push_back(row.actor);
    }
  }
  report.value = *to_value(reply).find("events");
  return report;
}

std::string event_line(const control::EventRow& row) {
  const auto part = [](const char* lead, const std::string& text) {
    return text.empty() ? "" : lead + name_text(text);
  };
  return fmt::format(
      "{} {} {}{}{}{}{} ({}x): {}",
      base::exact_text(base::WallTime{std::chrono::seconds{row.last_unix_ms / 1'000}}), row.node,
      row.what, part(" ", row.actor), part(" ", row.message), part(" from ", row.sender),
      part(" job ", row.job), row.count, row.text);
}

}  // namespace

Done run_command(const SubCommand& command, Context& context) {
  Output& output = context.output;
  control::Listen request{.topic = command.topic};
  if (command.topic.find('*') != std::string::npos) {
    output.note("* is no wildcard: only the topic with exactly this name is heard");
  }
  // TROUPE_TIMEOUT does not limit the wait for a message.
  const bool is_limited = context.settings.has_timeout_flag && command.count > 0;
  if (context.settings.has_timeout_flag && !is_limited) {
    output.note("without --count, --timeout limits only the wait for a node");
  }
  std::uint64_t printed = 0;
  ExitCode end = ExitCode::done;
  base::TimePoint until = base::time_never;
  for (bool is_first = true; output.is_open(); is_first = false) {
    if (context.clock.now() >= until) {
      return Problem{ExitCode::try_again,
                     "no message came in " + duration_text(context.settings.timeout),
                     fmt::format("{} of {} have come", printed, command.count),
                     "wait longer with --timeout, or leave it out"};
    }
    const auto reply = ask_for_more(request, context, until);
    TROUPE_RETURN_IF_ERROR(reply);
    if (is_first) {
      output.note("listening to " + command.topic);
    }
    if (reply->missed != 0) {
      end = ExitCode::partly_done;
      output.alert(reply->missed < 0 ? "messages may have been missed"
                                     : "messages missed: " + std::to_string(reply->missed));
    }
    for (const control::HeardMessage& heard : reply->messages) {
      print_heard(heard, output);
      if (++printed == command.count) {
        return end;
      }
    }
    output.flush();
    if (is_limited && (is_first || !reply->messages.empty())) {
      until = context.clock.now() + context.settings.timeout;
    }
  }
  return end;
}

Done run_command(const PubCommand& command, Context& context) {
  const auto text = read_payload(command.payload, context.input);
  TROUPE_RETURN_IF_ERROR(text);
  const auto fields = parse_payload(*text, "the payload", "a message is a JSON object");
  TROUPE_RETURN_IF_ERROR(fields);
  const auto types = ask_control(context.asking(), control::Types{});
  auto body = types.ok() ? encode_published(*types, command.message, *fields)
                         : Checked<base::Bytes>{types.error()};
  TROUPE_RETURN_IF_ERROR(body);
  Structs structs;
  for (const control::KindRow& kind : types->kinds) {
    structs.insert(structs.end(), kind.structs.begin(), kind.structs.end());
  }
  if (!command.payload && needs_payload(structs, command.message, context)) {
    return problem_of_missing_payload(command.message);
  }
  const auto published = ask_control(
      context.asking(), control::Publish{command.topic, command.message, std::move(*body)});
  if (!published.ok()) {
    return published.error().may_have_run ? unsafe_to_repeat(published.error()) : published.error();
  }
  context.output.done("published " + command.message + " to " + command.topic, command.topic,
                      to_value(*published));
  return ExitCode::done;
}

Done run_command(const EventsCommand& command, Context& context) {
  control::Events request{.actor = command.actor};
  std::vector<std::string> unanswered;
  while (context.output.is_open()) {
    auto reply = ask_for_more(request, context);
    TROUPE_RETURN_IF_ERROR(reply);
    if (!command.follows) {
      context.output.report(events_report(*reply, context.clock.wall_now()));
      return report_unanswered(reply->unanswered, context.output);
    }
    std::ranges::stable_sort(reply->events, {}, &control::EventRow::last_unix_ms);
    Report report = events_report(*reply, context.clock.wall_now());
    report.columns.clear();
    std::ranges::transform(reply->events, std::back_inserter(report.remarks), event_line);
    if (!reply->events.empty()) {
      context.output.report(report);
      context.output.flush();
      context.cluster.pause(follow_interval);
    }
    if (std::exchange(unanswered, reply->unanswered) != reply->unanswered) {
      report_unanswered(unanswered, context.output);
    }
  }
  return ExitCode::done;
}

}  // namespace troupe::cli
