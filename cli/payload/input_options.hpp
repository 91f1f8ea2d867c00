#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace troupe::cli {

enum class InputFormat : std::uint8_t { detected, json, csv, tsv, lines, nul };

/// What the user has said about the input of --each-line.
struct InputOptions {
  InputFormat format = InputFormat::detected;
  std::string field{};  ///< NAME or NAME:TYPE, which each entry of a list fills
  std::string encoding = "UTF-8";
  std::size_t skipped_lines = 0;

  [[nodiscard]] bool is_list() const {
    return format == InputFormat::lines || format == InputFormat::nul;
  }
};

}  // namespace troupe::cli
