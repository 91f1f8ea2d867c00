#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/process_death.hpp"

namespace troupe::node {

/// A base::ProcessDeath that a signal handler can fill in, and write to a file as it is. The file
/// lies beside the lock of the process, in case the process cannot reach the store any more.
struct DeathNote {
  static constexpr const char* file_ending = ".death";

  struct Text {
    std::uint8_t size = 0;
    std::array<char, 255> letters{};

    void set(std::string_view text) {
      size = static_cast<std::uint8_t>(std::min(text.size(), letters.size()));
      std::copy_n(text.begin(), size, letters.begin());
    }
    [[nodiscard]] std::string_view view() const { return {letters.data(), size}; }
  };

  Text process;
  Text cause;
  Text actor;
  Text child;
  Text message;
  std::uint32_t fingerprint = 0;
  std::uint32_t is_own = 0;

  [[nodiscard]] base::ProcessDeath death() const {
    return {.process = std::string{process.view()},
            .cause = std::string{cause.view()},
            .actor = std::string{actor.view()},
            .child = std::string{child.view()},
            .message = std::string{message.view()},
            .fingerprint = fingerprint,
            .is_own = is_own != 0};
  }
};

}  // namespace troupe::node
