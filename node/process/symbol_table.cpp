#include "node/process/symbol_table.hpp"

#include <cxxabi.h>
#include <elf.h>
#include <fcntl.h>
#include <link.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include <cstdlib>
#include <cstring>
#include <memory>
#include <span>

#include "base/descriptor.hpp"
#include "base/text/characters.hpp"

namespace troupe::node {

namespace {

/// The name of a template can fill a screen.
constexpr std::size_t function_name_bytes_max = 200;

/// Empty if they do not lie in the file.
template <class T>
std::span<const T> elf_entries(std::span<const std::byte> file, std::size_t offset,
                               std::size_t count) {
  if (offset > file.size() || offset % alignof(T) != 0 ||
      count > (file.size() - offset) / sizeof(T)) {
    return {};
  }
  return {reinterpret_cast<const T*>(file.data() + offset), count};
}

std::string readable_symbol(std::span<const char> from) {
  const std::string mangled{from.data(), ::strnlen(from.data(), from.size())};
  // Otherwise a C function `f` would become the type `float`.
  const std::unique_ptr<char, void (*)(void*)> readable{
      mangled.starts_with("_Z") ? abi::__cxa_demangle(mangled.c_str(), nullptr, nullptr, nullptr)
                                : nullptr,
      &std::free};
  return base::abridged(readable ? std::string{readable.get()} : mangled, function_name_bytes_max);
}

std::string function_in(std::span<const std::byte> file, std::uintptr_t address) {
  const auto head = elf_entries<ElfW(Ehdr)>(file, 0, 1);
  if (head.empty() || std::memcmp(head[0].e_ident, ELFMAG, SELFMAG) != 0) {
    return {};
  }
  const auto sections = elf_entries<ElfW(Shdr)>(file, head[0].e_shoff, head[0].e_shnum);
  for (const ElfW(Shdr) & table : sections) {
    if ((table.sh_type != SHT_SYMTAB && table.sh_type != SHT_DYNSYM) ||
        table.sh_link >= sections.size()) {
      continue;
    }
    const auto names =
        elf_entries<char>(file, sections[table.sh_link].sh_offset, sections[table.sh_link].sh_size);
    for (const ElfW(Sym) & symbol :
         elf_entries<ElfW(Sym)>(file, table.sh_offset, table.sh_size / sizeof(ElfW(Sym)))) {
      if (address - symbol.st_value < symbol.st_size && ELF64_ST_TYPE(symbol.st_info) == STT_FUNC &&
          symbol.st_name < names.size()) {
        return readable_symbol(names.subspan(symbol.st_name));
      }
    }
  }
  return {};
}

}  // namespace

std::string function_at(const char* path, std::uintptr_t address) {
  const base::Descriptor file{::open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)};
  struct stat about{};
  const auto bytes =
      static_cast<std::size_t>(::fstat(file.number(), &about) == 0 ? about.st_size : 0);
  void* const memory = ::mmap(nullptr, bytes, PROT_READ, MAP_PRIVATE, file.number(), 0);
  if (memory == MAP_FAILED) {
    return {};
  }
  std::string name = function_in({static_cast<const std::byte*>(memory), bytes}, address);
  ::munmap(memory, bytes);
  return name;
}

}  // namespace troupe::node
