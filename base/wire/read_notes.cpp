#include "base/wire/read_notes.hpp"

#include <algorithm>

namespace troupe::base {

bool ReadNotes::has(WireReader::Note kind) const {
  return std::ranges::find(all, kind, &Note::kind) != all.end();
}

}  // namespace troupe::base
