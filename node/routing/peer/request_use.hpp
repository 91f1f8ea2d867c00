#pragma once

#include <cstdint>
#include <string_view>

namespace troupe::node {

/// What a client's request is for. It decides what a drain does with it.
enum class RequestUse : std::uint8_t {
  message,  ///< to a user's actor or topic
  command,  ///< to a service, where it may change something, such as a submit
  read,     ///< changes nothing, and an operator needs it to the end
  wait,     ///< changes nothing, and its client always has one open
  work,     ///< see control::Work
  stream,   ///< see control::ReadStream
  drain,    ///< its answer comes after the drain
};

[[nodiscard]] RequestUse use_of_request(std::string_view name, std::uint32_t type);

}  // namespace troupe::node
