#include <algorithm>

#include "cli/commands/commands.hpp"
#include "cli/commands/pending_text.hpp"
#include "cli/payload/exact_json.hpp"
#include "cli/payload/json.hpp"
#include "cli/payload/payload_source.hpp"

namespace troupe::cli {

namespace {

Problem with_advice_to_stop(Problem problem) {
  if (problem.why.ends_with(base::to_string(base::Errc::already_exists))) {
    problem.todo = "stop it first with 'troupe stop'";
  }
  return problem;
}

/// For --exact. `state set` leaves a StoredMap alone unless it is among the fields.
base::Bytes without_cut_fields(const control::StateReply& state) {
  base::WireReader in{state.fields, nullptr, exact_limits};
  std::uint32_t count = 0;
  if (state.cut_fields.empty() || !in.enter_map(count)) {
    return state.fields;
  }
  base::WireWriter out;
  out.map(count - state.cut_fields.size());
  for (std::string_view name; !in.at_end() && in.text(name);) {
    const base::ByteView value = take_value(in, state.fields);
    if (std::ranges::count(state.cut_fields, name) == 0) {
      out.text(name);
      out.raw(value);
    }
  }
  return out.take();
}

Done get_state(const StateCommand& command, Context& context) {
  const auto state = ask_control(context.asking(), control::ReadState{.name = command.name});
  if (!state.ok()) {
    return with_advice(state.error(), ExitCode::unknown,
                       "'troupe state ls' lists the stored states");
  }
  if (const auto fields = decode_value(state->fields); fields.ok() && !command.is_exact) {
    context.output.reply(*fields);
  } else if (const auto json =
                 to_exact_json(command.is_exact ? without_cut_fields(*state) : state->fields)) {
    context.output.text(*json + "\n");  // also for one that is nested deeper than a message
  } else {
    return Problem{ExitCode::internal, "the stored state cannot be read", "it is no MessagePack",
                   "'troupe store export' shows its bytes"};
  }
  context.output.flush();
  for (const std::string& field : state->cut_fields) {
    context.output.alert((command.is_exact ? "the large map '" + field + "' is left out"
                                           : "'" + field + "' has more items than these") +
                         "; 'troupe store export' shows all");
  }
  for (const control::DeliveryRow& row : state->pending.deliveries) {
    context.output.note("delivery: " + name_text(delivery_text(row)));
  }
  for (const control::ReminderRow& row : state->pending.reminders) {
    context.output.note("reminder: " + name_text(reminder_text(row)));
  }
  if (state->pending.has_more) {
    context.output.note("it has more deliveries or reminders than these");
  }
  return ExitCode::done;
}

/// Without its version, the actor would upgrade the new fields once more.
base::Bytes with_version_of(base::ByteView stored, const base::Bytes& fields) {
  constexpr std::string_view key = "$version";
  const base::ByteView version = find_field(stored, key);
  base::WireReader in{fields, nullptr, exact_limits};
  std::uint32_t count = 0;
  if (version.empty() || !find_field(fields, key).empty() || !in.enter_map(count)) {
    return fields;
  }
  base::WireWriter out;
  out.map(count + 1);
  out.text(key);
  out.raw(version);
  out.raw(base::ByteView{fields}.last(in.remaining_bytes()));
  return out.take();
}

/// What `state get` prints without --exact must not destroy a part of the state.
std::optional<Problem> find_loss(const control::StateReply& old, base::ByteView fields) {
  for (const std::string& field : old.cut_fields) {
    if (find_field(fields, field).size() > 1) {  // {} has one byte
      return Problem{ExitCode::payload, "the state was not set",
                     "'" + field + "' would lose the items that 'troupe state get' does not show",
                     "leave the field out to keep all of them, or set it to {} first"};
    }
  }
  constexpr std::string_view tag = R"({"$bytes":)";
  const std::string before = to_exact_json(old.fields).value_or("");
  const std::string after = to_exact_json(fields).value_or("");
  if (const std::size_t at = before.find(tag); at != before.npos && after.find(tag) == after.npos) {
    const std::size_t begin = at + tag.size();
    const std::string text = before.substr(begin, before.find('}', begin) - begin);
    if (after.find(text) != after.npos) {
      return Problem{ExitCode::payload, "the state was not set", "bytes would become a text",
                     "edit what 'troupe state get --exact' prints"};
    }
  }
  return std::nullopt;
}

Done set_state(const StateCommand& command, Context& context) {
  const auto text = read_payload(command.fields, context.input);
  if (!text.ok()) {
    return text.error();
  }
  auto fields = from_exact_json(*text);
  if (!fields.ok() || base::WireReader{*fields}.peek() != base::WireReader::Kind::map) {
    return Problem{ExitCode::payload, "the state was not set",
                   fields.ok() ? "the fields must be a JSON object" : fields.error().context,
                   "edit what 'troupe state get --exact' prints"};
  }
  const auto old = ask_control(context.asking(), control::ReadState{.name = command.name});
  if (old.ok()) {
    if (auto loss = find_loss(*old, *fields)) {
      return *loss;
    }
    fields = with_version_of(old->fields, *fields);
  } else if (is_passing(old.error())) {
    return old.error();
  }
  const auto set = ask_control(context.asking(), control::SetState{command.name, *fields});
  if (!set.ok()) {
    return with_advice_to_stop(set.error());
  }
  context.output.done("set the state of " + command.name, command.name, to_value(*set));
  return ExitCode::done;
}

}  // namespace

Done run_command(const StateCommand& command, Context& context) {
  switch (command.what) {
    case StateCommand::What::list: return list_states(command, context);
    case StateCommand::What::get: return get_state(command, context);
    case StateCommand::What::set: return set_state(command, context);
    case StateCommand::What::remove: {
      const auto erased = ask_control(context.asking(), control::EraseState{.name = command.name});
      if (!erased.ok()) {
        return with_advice_to_stop(erased.error());
      }
      context.output.done(
          "deleted the state of " + command.name +
              (erased->had_work ? ", and its unfinished work: waiting deliveries and reminders are dropped" : ""),
          command.name, to_value(*erased));
      if (erased->had_work && !context.output.shows_details()) {
        context.output.alert("the waiting deliveries and reminders of " + command.name +
                             " are dropped");
      }
      return ExitCode::done;
    }
  }
  return ExitCode::done;
}

}  // namespace troupe::cli
