#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/wire/same_value.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/work_text.hpp"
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

/// The value of "address.city". Empty if there is none.
base::ByteView field_at_path(base::ByteView value, std::string_view path) {
  for (std::size_t begin = 0; begin <= path.size();) {
    const std::size_t end = std::min(path.find('.', begin), path.size());
    value = find_field(value, path.substr(begin, end - begin));
    begin = end + 1;
  }
  return value;
}

/// As `state get` prints it. What is too deep for that becomes a text with its exact JSON.
Value shown_value(base::ByteView field) {
  auto value = decode_value(field);
  return value.ok() ? std::move(*value) : Value{to_exact_json(field).value_or("")};
}

/// One --where.
struct FieldFilter {
  static Checked<FieldFilter> parse(const std::string& text) {
    const std::size_t sign = std::min(text.find_first_of("!=<>"), text.size());
    const std::string_view rest = std::string_view{text}.substr(sign);
    FieldFilter filter;
    filter.wants_equal = rest.starts_with('=');
    if (sign == 0 || rest.starts_with("==") || (!filter.wants_equal && !rest.starts_with("!="))) {
      return wrong_value("--where", "'" + text + "' is no condition",
                         "write it as silent=true, state!=paid or address.city=Oslo");
    }
    filter.path = text.substr(0, sign);
    filter.wanted_text = rest.substr(filter.wants_equal ? 1 : 2);
    filter.wanted = from_exact_json(filter.wanted_text).value_or({});
    return filter;
  }

  /// A state without the field never does.
  bool matches(base::ByteView value) {
    value = field_at_path(value, path);
    if (value.empty()) {
      return false;
    }
    has_met_field = true;
    std::string_view text;
    const bool is_equal = base::are_same_values(value, wanted) ||
                          (base::WireReader{value}.text(text) && text == wanted_text);
    return is_equal == wants_equal;
  }

  std::string path;
  std::string wanted_text;
  base::Bytes wanted;  ///< of the text, if that is JSON
  bool wants_equal = true;
  bool has_met_field = false;
};

/// One run of `troupe state ls`. Formats with a line for each name are printed as the pages come.
class StateListing {
 public:
  StateListing(const StateCommand& command, std::vector<FieldFilter> filters, Output& output)
      : command_(command), filters_(std::move(filters)), output_(output) {
    table_.columns = {{"NAME"}, {"BYTES", true}, {"CHANGES", true}, {"EPOCH", true, true}};
    for (const std::string& path : command.shown) {
      table_.columns.push_back({path == "*" ? "FIELDS" : name_text(path)});
    }
  }

  Done run(const Asking& asking) {
    control::States request{.prefix = command_.name,
                            .count_max = 1'000,
                            .with_fields = !filters_.empty() || !command_.shown.empty()};
    do {
      const auto page = ask_control(asking, request);
      if (!page) {
        return page.error();
      }
      for (const control::StateRow& row : page->states) {
        take(row);
      }
      request.after = page->next;
    } while (!request.after.empty() && !is_cut_);
    table_.value = std::move(values_);
    output_.report(table_);
    if (!say_what_is_left_out()) {
      return ExitCode::unknown;
    }
    return damaged_ == 0 ? ExitCode::done : ExitCode::partly_done;
  }

 private:
  void take(const control::StateRow& row) {
    if (!row.damage.empty()) {
      ++damaged_;
      output_.problem({ExitCode::partly_done, "'" + row.name + "' is left out", row.damage, {}});
      return;
    }
    ++scanned_;
    bool is_wanted = true;
    for (FieldFilter& filter : filters_) {
      is_wanted = filter.matches(row.fields) && is_wanted;
    }
    if (is_wanted && command_.limit > 0 && shown_ == command_.limit) {
      is_cut_ = true;
    } else if (is_wanted) {
      ++shown_;
      show(row);
    }
  }

  void show(const control::StateRow& row) {
    std::vector<std::string> cells{row.name, std::to_string(row.bytes), std::to_string(row.changes),
                                   std::to_string(row.epoch)};
    Value::Object fields;
    std::optional<Value> all_fields;
    for (const std::string& path : command_.shown) {
      const base::ByteView field = path == "*" ? row.fields : field_at_path(row.fields, path);
      if (field.empty()) {
        cells.emplace_back("-");
        continue;
      }
      Value shown = shown_value(field);
      cells.push_back(to_json(shown));
      const bool is_new = std::ranges::count(fields, path, &Value::Field::name) == 0;
      if (path == "*") {
        all_fields = std::move(shown);
      } else if (is_new) {
        fields.push_back({path, std::move(shown)});
      }
      met_paths_.insert(path);
    }
    const auto value = [&] {
      Value::Object object{
          {"name", row.name}, {"epoch", row.epoch}, {"changes", row.changes}, {"bytes", row.bytes}};
      if (!command_.shown.empty()) {
        object.push_back({"fields", all_fields.value_or(Value{fields})});
      }
      return object;
    };
    switch (output_.options().format) {
      case Format::name: output_.done({}, row.name, {}); break;
      case Format::jsonl: output_.reply(value()); break;
      case Format::json:
      case Format::yaml: values_.emplace_back(value()); break;
      case Format::table:
      case Format::wide: table_.rows.push_back(std::move(cells)); break;
    }
  }

  /// False if a field is unknown: after such a typo, an empty list means nothing.
  bool say_what_is_left_out() {
    bool knows_fields = true;
    if (is_cut_) {
      output_.note(
          fmt::format("these are the first {} states; leave out --limit to see more", shown_));
    }
    for (const FieldFilter& filter : filters_) {
      if (scanned_ > 0 && !filter.has_met_field) {
        output_.alert(fmt::format("none of {} states has a field '{}'; a StoredMap is not searched",
                                  scanned_, filter.path));
        knows_fields = false;
      }
    }
    for (const std::string& path : command_.shown) {
      if (shown_ > 0 && !met_paths_.contains(path)) {
        output_.alert(fmt::format("none of {} states has a field '{}'; a StoredMap is not shown",
                                  shown_, name_text(path)));
        knows_fields = false;
      }
    }
    return knows_fields;
  }

  const StateCommand& command_;
  std::vector<FieldFilter> filters_;
  Output& output_;
  Report table_;
  Value::List values_;
  std::set<std::string> met_paths_;  ///< of --fields
  std::uint64_t scanned_ = 0;
  std::uint64_t shown_ = 0;
  std::uint64_t damaged_ = 0;
  bool is_cut_ = false;
};

/// `troupe state ls`.
Done list_states(const StateCommand& command, Context& context) {
  std::vector<FieldFilter> filters;
  for (const std::string& text : command.where) {
    auto filter = FieldFilter::parse(text);
    if (!filter) {
      return filter.error();
    }
    filters.push_back(std::move(filter).value());
  }
  return StateListing{command, std::move(filters), context.output}.run(context.asking());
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
