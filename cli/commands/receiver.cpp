#include "cli/commands/receiver.hpp"

#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "base/text/suggest.hpp"
#include "cli/payload/text_decoder.hpp"

namespace troupe::cli {

namespace {

/// Every pool takes Resize{workers} besides the messages of its workers.
bool is_pool(const control::KindRow& kind) {
  return !field_type(kind.structs, "Resize", "workers").empty();
}

Problem unknown_message(const control::KindRow& kind, const std::string& actor,
                        const std::string& wanted) {
  const auto names = names_in(kind.messages, &control::MessageRow::name);
  const std::string list = fmt::to_string(fmt::join(names, ", "));
  const std::string hint = base::did_you_mean(wanted, names);
  return {ExitCode::unknown, "'" + actor + "' does not understand '" + wanted + "'",
          "its kind, " + kind.kind + ", takes " + (list.empty() ? "nothing" : list),
          hint.empty() ? "'troupe types " + kind.kind + "' shows the fields of each" : hint};
}

/// Suggests a similar name, unless the node did so.
Problem unknown_actor(Problem problem, const std::string& actor, const Asking& asking) {
  if (problem.code != ExitCode::unknown || problem.todo.starts_with("did you mean")) {
    return problem;
  }
  const auto list = ask_control(asking, control::List{}).value_or({});
  const auto names = names_in(list.names, &control::NameRow::name);
  return with_advice(problem, ExitCode::unknown, base::did_you_mean(actor, names));
}

}  // namespace

Checked<control::KindRow> find_kind(const std::string& actor, const Context& context) {
  auto described = ask_control(context.asking(), control::Describe{.name = actor});
  if (described.ok()) {
    return std::move(described->kind);
  }
  if (actor.starts_with("system/") && described.error().code == ExitCode::unknown) {
    return control::KindRow{};
  }
  return unknown_actor(described.error(), actor, context.asking());
}

Checked<Receiver> receiver_in(const control::KindRow& kind, const std::string& actor,
                              const std::string& message) {
  if (kind.messages.empty()) {
    return Receiver{};
  }
  const auto row = std::ranges::find(kind.messages, message, &control::MessageRow::name);
  if (row == kind.messages.end()) {
    return unknown_message(kind, actor, message);
  }
  return Receiver{true,
                  kind.structs,
                  *row,
                  kind.kind.ends_with("/*"),
                  message + " takes " + describe_struct(kind.structs, message),
                  is_pool(kind)};
}

Checked<base::CompactValue> encode_for(const Receiver& receiver, const Value& payload,
                                       const char* todo) {
  if (!receiver.is_described) {
    return encode_compact(payload);
  }
  auto body = encode_compact(receiver.structs, receiver.message.name, payload);
  if (!body.ok()) {
    const bool is_bug = body.error().code == base::Errc::internal;
    return Problem{is_bug ? ExitCode::internal : ExitCode::payload, body.error().context,
                   receiver.fits, is_bug ? "report this with the actor's kind" : todo};
  }
  return std::move(*body);
}

bool needs_payload(const Structs& structs, const std::string& message, const Context& context) {
  const auto schema = std::ranges::find(structs, message, &base::StructSchema::name);
  return schema == structs.end() ? context.has_input : !schema->fields.empty();
}

Checked<void> check_input_options(const InputOptions& options) {
  if (!options.field.empty() && !options.is_list()) {
    return Problem{ExitCode::usage, "--input-field needs --input-format lines or nul",
                   "JSON and tables name their fields themselves", "add that, or leave it out"};
  }
  if (!TextDecoder::knows(options.encoding)) {
    return wrong_value("--input-encoding",
                       "'" + options.encoding + "' is no encoding of this system",
                       "write it like windows-1250; 'iconv -l' lists all");
  }
  if (options.format == InputFormat::nul && options.encoding != InputOptions{}.encoding) {
    return Problem{ExitCode::usage, "--input-encoding does not go with --input-format nul",
                   "a file is found only by the very bytes of its name", "leave it out"};
  }
  return {};
}

InputTerms input_terms(const Receiver& receiver, const std::string& source, Output& output) {
  InputTerms terms{.file = source.starts_with('@') ? source.substr(1) : "",
                   .fits = receiver.fits,
                   .note = [&output](const std::string& text) { output.note(text); },
                   .note_loss = [&output](const std::string& text) { output.alert(text); }};
  for (const base::StructSchema& schema : receiver.structs) {
    if (schema.name == receiver.message.name) {
      terms.fields = schema.fields;
    }
  }
  return terms;
}

}  // namespace troupe::cli
