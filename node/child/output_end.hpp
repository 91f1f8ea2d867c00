#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace troupe::node {

/// The last bytes of an output. Not thread-safe. Holds at most twice `bytes_max`.
class OutputEnd {
 public:
  explicit OutputEnd(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  void add(std::string_view part);
  void clear() { text_.clear(); }

  [[nodiscard]] std::string_view text() const;

 private:
  std::size_t bytes_max_;
  std::string text_;
};

/// `what`, a colon and the last words of the output, on one line that fits into the reason of an
/// attempt. Only `what` if the output is blank.
[[nodiscard]] std::string with_last_words(const std::string& what, std::string_view output);

}  // namespace troupe::node
