#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/wire/wire.hpp"

namespace troupe::base {

/// The locations where encoded bytes differ from the type that has read them. Not thread-safe.
///
/// Set WireReader::notes to collect them. They are valid as long as the bytes.
struct ReadNotes {
  struct Note {
    WireReader::Note kind;
    /// The end of the key, the plain value, or the header of the list or map that the note is
    /// about.
    const std::byte* at;
    std::string name{};
    /// Of an unknown or missing field, unless the bytes have its struct as a list.
    std::string_view struct_name{};
    const detail::FieldKind* field_kind = nullptr;  ///< of such a missing field
    bool is_dropped = false;                        ///< an unknown field that `former_fields` lists
  };

  [[nodiscard]] bool has(WireReader::Note kind) const {
    return std::ranges::find(all, kind, &Note::kind) != all.end();
  }

  std::vector<Note> all;
};

}  // namespace troupe::base
