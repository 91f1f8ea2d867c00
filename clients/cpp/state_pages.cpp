#include "clients/cpp/state_pages.hpp"

#include <utility>

#include "actors/state/stored_value.hpp"
#include "actors/state/value_reader.hpp"
#include "base/log.hpp"
#include "base/wire/read_notes.hpp"
#include "clients/cpp/patient_ask.hpp"

namespace troupe::clients {

namespace {

/// Empty if all are optionals, which can show that they have no value.
std::string first_lacking_field(const base::ReadNotes& notes) {
  for (const base::ReadNotes::Note& note : notes.all) {
    const base::detail::FieldKind* const kind = note.field_kind;
    if (kind != nullptr && (kind->name != nullptr || !kind->describe().starts_with('?'))) {
      return note.name;
    }
  }
  return {};
}

}  // namespace

StatePages::StatePages(Session session, std::string_view pattern, std::string after)
    : session_(std::move(session)),
      failure_("cannot read the states of '" + std::string{pattern} + "'"),
      prefix_(pattern.substr(0, pattern.find('*'))),
      page_{.states = {}, .next = std::move(after)} {
  if (prefix_.size() + 1 != pattern.size()) {
    throw ClientError{failure_, base::Errc::invalid_argument,
                      "a pattern ends in its only *, such as account/*"};
  }
}

std::optional<node::control::StateRow> StatePages::next() {
  while (taken_ == page_.states.size()) {
    if (is_last_) {
      return std::nullopt;
    }
    const node::control::States request{
        .prefix = prefix_, .count_max = 1'000, .after = page_.next, .with_fields = true};
    page_ = ask_control(session_, request, failure_);
    taken_ = 0;
    is_last_ = page_.next.empty();
  }
  return std::move(page_.states[taken_++]);
}

void StatePages::report(const std::string& name, const std::string& problem) {
  if (!std::exchange(has_reported_, true)) {
    base::log(base::LogLevel::warn, "client",
              "the state of '{}' cannot be read: {}; see `problem` in each row of this scan", name,
              problem);
  }
}

std::string StatePages::read(const node::control::StateRow& row,
                             const std::function<bool(base::WireReader&)>& decode,
                             const std::function<void(base::WireWriter&)>& encode) {
  base::Bytes fields = row.fields;
  actors::FormerNames names;
  names.add_encoded(actors::take_field(fields, actors::FormerNames::stored_field));
  actors::ValueReader reader{nullptr, std::move(names), false};
  std::string lacking;
  bool is_written = false;
  const auto decode_and_inspect = [&](base::WireReader& in) {
    const bool ok = decode(in);
    if (!is_written) {
      lacking = first_lacking_field(*in.notes);
    }
    return ok;
  };
  const auto write = [&] {
    is_written = true;  // the reader goes on with these bytes, which lack nothing
    return actors::detail::stored_bytes(encode);
  };
  std::string problem = actors::read_or_refuse(
      reader, {.stored = fields, .field = {}, .decode = decode_and_inspect, .encode = write});
  // on_upgrade() would give such a field a value, which the scan cannot know.
  if (problem.empty() && !lacking.empty() && version_of(row) < row.hosted_version) {
    problem = fmt::format(
        "it has version {}, is not converted to {} yet, and lacks the field '{}'. To read such "
        "rows too, make that field a std::optional",
        version_of(row), row.hosted_version, lacking);
  }
  return problem;
}

int StatePages::version_of(const node::control::StateRow& row) {
  base::Bytes fields = row.fields;
  return base::from_wire<int>(actors::take_field(fields, "$version")).value_or(1);
}

}  // namespace troupe::clients
