#pragma once

#include <cstddef>
#include <utility>

#include "base/wire/whole_floats.hpp"
#include "protocol/batch_protocol.hpp"

// The messages of a SubmitBatch, each with what the part says about its numbers.

namespace troupe::node::control {

inline void add_to_part(SubmitBatch& part, base::CompactValue message) {
  // A message near the limit of a record has no room for more.
  if (!message.whole_floats.empty() && message.full_bytes() <= base::full_message_bytes_max) {
    part.whole_floats.resize(part.messages.size());
    part.whole_floats.push_back(message.whole_floats);
  }
  constexpr std::size_t offset_bytes = 5;
  if (!message.char_spans.empty() &&
      message.full_bytes() + offset_bytes * message.char_spans.size() <=
          base::full_message_bytes_max) {
    part.char_spans.resize(part.messages.size());
    part.char_spans.push_back(std::move(message.char_spans));
  }
  part.messages.push_back(std::move(message.bytes));
}

/// Replaces the messages of `part` with those of `source`, which then has none.
inline void move_messages(SubmitBatch& source, SubmitBatch& part) {
  part.messages = std::exchange(source.messages, {});
  part.whole_floats = std::exchange(source.whole_floats, {});
  part.char_spans = std::exchange(source.char_spans, {});
}

[[nodiscard]] inline base::CompactValue message_at(const SubmitBatch& part, std::size_t at) {
  base::CompactValue message{part.messages[at]};
  if (at < part.whole_floats.size()) {
    message.whole_floats = part.whole_floats[at];
  }
  if (at < part.char_spans.size()) {
    message.char_spans = part.char_spans[at];
  }
  return message;
}

/// Whether each job gets the bytes that `messages` has.
[[nodiscard]] inline bool has_full_messages(const SubmitBatch& part) {
  return part.whole_floats.empty();
}

}  // namespace troupe::node::control
