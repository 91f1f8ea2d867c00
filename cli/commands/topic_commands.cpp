#include <fmt/format.h>

#include <algorithm>

#include "cli/commands/following.hpp"
#include "cli/commands/receiver.hpp"
#include "cli/payload/duration.hpp"
#include "cli/payload/json.hpp"
#include "cli/payload/payload_source.hpp"

namespace troupe::cli {

namespace {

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
    if (!reply.ok()) {
      return reply.error();
    }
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
  if (!text.ok()) {
    return text.error();
  }
  const auto fields = parse_payload(*text, "the payload", "a message is a JSON object");
  if (!fields.ok()) {
    return fields.error();
  }
  const auto types = ask_control(context.asking(), control::Types{});
  auto body = types.ok() ? encode_published(*types, command.message, *fields)
                         : Checked<base::Bytes>{types.error()};
  if (!body.ok()) {
    return body.error();
  }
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

}  // namespace troupe::cli
