#pragma once

#include <string>

#include "actors/message/envelope.hpp"
#include "base/bytes.hpp"

namespace troupe::actors {

// A topic knows a type only by its name in TROUPE_MESSAGE, which `orders::Created` shares with
// `users::Created`. So a program that has such namesakes publishes the name in C++ too, as the
// first member of the message. All functions are thread-safe.

/// Whether this program can read another type of this name.
[[nodiscard]] bool has_namesake(const MessageType& type);

/// A copy of the message as a map by field name, with its mark. Precondition: it is an object.
[[nodiscard]] Envelope with_type_mark(const MessageBlock& message);

/// Why the body is no `type`. Empty unless it has the mark of a namesake.
[[nodiscard]] std::string why_of_other_type(base::ByteView body, const MessageType& type);

}  // namespace troupe::actors
