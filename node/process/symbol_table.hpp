#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

namespace troupe::node {

/// The names of the functions in an ELF file. dladdr() knows only those that a program exports,
/// which are usually none. Thread-safe.
class SymbolTable {
 public:
  /// A file that cannot be read has no names.
  explicit SymbolTable(const char* path);
  ~SymbolTable();
  SymbolTable(const SymbolTable&) = delete;
  SymbolTable& operator=(const SymbolTable&) = delete;

  /// Demangled, and cut if it is long. Empty if no function has this address of the file.
  [[nodiscard]] std::string function_at(std::uintptr_t address) const;

 private:
  std::span<std::byte> file_;
};

}  // namespace troupe::node
