#pragma once

#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <vector>

#include "base/errors.hpp"

namespace troupe::base::json {

/// A field's type, read from its text as in base::FieldSchema: "list<optional<int32>>".
struct TypeText {
  enum class Kind {
    boolean, integer, floating, text, bytes, duration, time, ref, list, optional, map, structure
  };
  Kind kind = Kind::structure;
  std::string name;                                              ///< of a structure
  std::int64_t min = std::numeric_limits<std::int64_t>::min();   ///< of an integer
  std::uint64_t max = std::numeric_limits<std::int64_t>::max();  ///< of an integer
  double float_max = std::numeric_limits<double>::max();         ///< of a float, in size
  std::vector<TypeText> inner;  ///< one element of list, optional and map, else none
};

/// malformed: no type, or nested deeper than 16.
[[nodiscard]] base::Result<TypeText> parse_type(std::string_view text);

/// The text that parse_type() reads.
[[nodiscard]] std::string to_string(const TypeText& type);

}  // namespace troupe::base::json
