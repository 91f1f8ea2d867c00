#include "actors/state/old_state.hpp"

#include "base/wire/read_notes.hpp"

namespace troupe::actors {

void OldState::read(std::string_view field, void* value, Decode decode, bool is_map) const {
  using Note = base::WireReader::Note;
  const base::Bytes bytes = find_(detail::state_name(field));
  base::ReadNotes notes;
  base::WireReader in{bytes, context_, detail::stored_limits};
  in.notes = &notes;
  std::string problem;
  if (bytes.empty()) {
    problem = is_map ? "" : "it is not stored";  // an empty StoredMap has no entries
  } else if (!decode(in, value)) {
    problem = in.error().context;
  } else if (notes.has(Note::number_as_time) && notes.has(Note::cut_time)) {
    // The number cannot have meant nanoseconds, and the next save would destroy it.
    problem = "it has a number without a unit. Read it with its old type, and convert that";
  } else if (notes.has(Note::cut_time)) {
    problem = "its unit or range would cut the time. Read it with its old type, and convert that";
  }
  if (!problem.empty()) {
    throw std::runtime_error{"on_upgrade() cannot read the field '" + std::string{field} +
                             "' of version " + std::to_string(version_) + ": " + problem};
  }
  drop(field);
}

}  // namespace troupe::actors
