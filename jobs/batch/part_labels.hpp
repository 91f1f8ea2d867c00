#pragma once

#include <cstddef>
#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::node {

/// The replies to a batch's last parts, by their labels. So a part can name the one before it while
/// that reply is on its way; see control::SubmitBatch::label.
///
/// Not thread-safe. It is not stored, and forgets the oldest label: a client then sends `next`.
class PartLabels {
 public:
  static constexpr std::size_t labels_max = 64;
  static constexpr std::size_t label_bytes_max = 64;

  void note(const std::string& label, std::string next) {
    if (label.empty() || label.size() > label_bytes_max) {
      return;
    }
    if (parts_.size() == labels_max) {
      parts_.pop_back();
    }
    parts_.emplace_front(label, std::move(next));
  }

  [[nodiscard]] std::optional<std::string> next_of(std::string_view label) const {
    for (const auto& [known, next] : parts_) {
      if (known == label) {
        return next;
      }
    }
    return std::nullopt;
  }

 private:
  std::list<std::pair<std::string, std::string>> parts_;  ///< the latest first
};

}  // namespace troupe::node
