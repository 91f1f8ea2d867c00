#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "cli/problem.hpp"

namespace troupe::cli {

/// Cuts JSON that spans lines into the elements of its outer arrays, and the objects outside them.
/// It does not check what is inside such a value. Not thread-safe. Holds one line and one value.
class JsonSplitter {
 public:
  /// Call it once next() is empty.
  void add(std::string line, std::size_t number);
  /// The text of the next whole value. Nothing can be read after a problem.
  [[nodiscard]] std::optional<Checked<std::string>> next();
  /// The problem, if the input must not end here.
  [[nodiscard]] std::optional<Problem> problem_of_end() const;
  /// The line on which the last value or problem began.
  [[nodiscard]] std::size_t number() const { return begun_; }

 private:
  enum class Position : std::uint8_t { outside, before_first, before_element, after_element };

  /// Whether the character is a bracket, comma or blank between values. Moves on if so.
  bool skip_between(char c);
  /// Whether the value is whole.
  bool take(char c);

  std::string line_;
  std::size_t at_ = 0;  ///< in `line_`
  std::size_t number_ = 0;
  std::size_t begun_ = 0;
  Position position_ = Position::outside;
  std::string value_;
  std::size_t depth_ = 0;
  bool is_in_text_ = false;
  bool is_escaped_ = false;
};

}  // namespace troupe::cli
