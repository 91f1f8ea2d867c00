#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "base/wire/wire.hpp"

namespace troupe::base {

/// The places where encoded bytes differ from the type that has read them. Not thread-safe.
///
/// Set WireReader::notes to collect them. They are valid as long as the bytes.
struct ReadNotes {
  struct Note {
    WireReader::Note kind;
    /// The end of the key, the plain value, or the header of the list or map that the note is
    /// about.
    const std::byte* at;
    std::string name{};
  };

  [[nodiscard]] bool has(WireReader::Note kind) const;

  std::vector<Note> all;
};

}  // namespace troupe::base
