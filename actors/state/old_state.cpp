#include "actors/state/old_state.hpp"

#include "actors/state/value_reader.hpp"

namespace troupe::actors {

void OldState::read(std::string_view field, void* value, base::detail::ReadValue decode,
                    base::detail::WriteValue encode, bool is_map) const {
  const base::Bytes bytes = find_(detail::state_name(field));
  std::string problem = is_map ? "" : "it is not stored";  // an empty StoredMap has no entries
  if (!bytes.empty()) {
    const auto write = [&](base::WireWriter& out) { encode(out, value); };
    ValueReader reader{context_, {}, false};
    problem = read_or_refuse(reader, {.stored = bytes,
                                      .field = detail::state_name(field),
                                      .decode = [&](auto& in) { return decode(in, value); },
                                      .encode = [&] { return detail::stored_bytes(write); }});
    problem += problem.empty() ? "" : ". Read it with its old type, and convert that";
  }
  if (!problem.empty()) {
    throw std::runtime_error{"on_upgrade() cannot read the field '" + std::string{field} +
                             "' of version " + std::to_string(version_) + ": " + problem};
  }
  drop(field);
}

}  // namespace troupe::actors
