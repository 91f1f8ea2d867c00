#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "actors/state/delivery.hpp"

namespace troupe::node {

/// Names a job, a delivery or a reminder in the whole cluster, and gives it a place in lists.
///
/// Its text is "film/7@3.18" or "film/7@Type/key". Characters that a shell or a terminal could
/// misread are written as in a URL.
struct WorkId {
  enum class Part : std::uint8_t {
    outbox,
    reminder,
    end,  ///< behind all work of the sender; only for a cursor
  };

  std::string sender{};
  Part part = Part::outbox;
  /// Not the entry's place, which a later entry may get again.
  actors::DeliverySerial serial{};
  std::string reminder{};  ///< its type, "/" and its key

  auto operator<=>(const WorkId&) const = default;

  [[nodiscard]] std::string text() const;
  [[nodiscard]] static std::optional<WorkId> parse(std::string_view text);
};

}  // namespace troupe::node
