#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace troupe::base {

struct OutputText {
  std::string text{};
  std::size_t used_bytes = 0;
};

/// Makes what a process has printed harmless for a terminal. It drops colours and movements of the
/// cursor, ends a line at a carriage return, and escapes all else that is not printable.
///
/// Unless the output `is_whole`, a character or a sequence that may be unfinished stays unused. So
/// the text is the same wherever the output is cut.
[[nodiscard]] OutputText text_of_output(std::string_view output, bool is_whole);

}  // namespace troupe::base
