#pragma once

#include <array>

#include "base/bytes.hpp"
#include "base/wire/whole_floats.hpp"

// Builds write some values with different bytes. The version of msgpack-cxx makes 2.0 a float or an
// integer, and the machine makes the char '\xE4' -28 or 228. Each build keeps its form, because
// nodes of earlier releases compare bytes. So whatever compares or hashes encoded values asks here.

namespace troupe::base {

/// Whether two encoded values differ at most in the forms of their numbers. 2 equals 2.0, and 0
/// equals -0.0. The order within a map counts. Broken parts are compared as bytes.
[[nodiscard]] bool are_same_values(ByteView a, ByteView b);
/// Bytes that are equal for the same values, as a key or for a hash in memory.
[[nodiscard]] Bytes comparable_form(ByteView value);

/// The message as a build with the other sign of char writes it. Bytes do not tell a char from an
/// integer, so this changes only those in `char_spans`.
[[nodiscard]] CompactValue with_other_char_sign(const CompactValue& message);

/// For stored hashes: the message as it is, with floats, and in its shortest form.
[[nodiscard]] std::array<Bytes, 3> released_forms(const CompactValue& message);
/// The last of these, which does not depend on msgpack-cxx. Empty if the message has it already.
[[nodiscard]] Bytes shorter_form(ByteView message);

}  // namespace troupe::base
