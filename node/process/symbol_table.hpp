#pragma once

#include <cstdint>
#include <string>

namespace troupe::node {

/// The name of the function at an address of an ELF file: demangled, and cut if it is long. Empty
/// if there is none, or the file cannot be read. dladdr() knows only the names that a program
/// exports, which are usually none.
[[nodiscard]] std::string function_at(const char* path, std::uintptr_t address);

}  // namespace troupe::node
