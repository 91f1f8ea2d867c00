#include "node/process/build_id.hpp"

#include <fmt/format.h>
#include <link.h>

#include <algorithm>
#include <cstring>
#include <span>
#include <string_view>

#include "base/wire/message.hpp"

namespace troupe::node {

namespace {

std::string_view segment_bytes(const dl_phdr_info& object, const ElfW(Phdr) & segment) {
  // NOLINTNEXTLINE(performance-no-int-to-ptr): the loader gives addresses as numbers
  return {reinterpret_cast<const char*>(object.dlpi_addr + segment.p_vaddr), segment.p_filesz};
}

/// Empty if the notes have no build ID. See "Notes (Nhdr)" in elf(5).
std::string id_in_notes(std::string_view notes, std::size_t alignment) {
  const auto aligned = [&](std::size_t size) {
    return std::min(notes.size(), (size + alignment - 1) / alignment * alignment);
  };
  std::string id;
  for (ElfW(Nhdr) note{}; id.empty() && notes.size() >= sizeof note;) {
    std::memcpy(&note, notes.data(), sizeof note);
    const std::size_t content = aligned(sizeof note + note.n_namesz);
    if (note.n_type == NT_GNU_BUILD_ID && notes.substr(sizeof note).starts_with("GNU")) {
      for (const char byte : notes.substr(content, 4)) {
        id += fmt::format("{:02x}", static_cast<unsigned char>(byte));
      }
    }
    notes.remove_prefix(aligned(content + note.n_descsz));
  }
  return id;
}

std::string id_of_object(const dl_phdr_info& object) {
  std::string_view code;
  for (const auto& segment : std::span{object.dlpi_phdr, object.dlpi_phnum}) {
    if (segment.p_type == PT_NOTE) {
      std::string id = id_in_notes(segment_bytes(object, segment), segment.p_align == 8 ? 8 : 4);
      if (!id.empty()) {
        return id;
      }
    } else if (segment.p_type == PT_LOAD && segment.p_flags == (PF_R | PF_X)) {
      code = segment_bytes(object, segment);
    }
  }
  return fmt::format("{:08x}", base::fnv1a(code));
}

}  // namespace

std::string build_id(const std::vector<std::string>& plugins) {
  struct Search {
    const std::vector<std::string>& plugins;
    std::string id;
  } search{plugins, {}};
  ::dl_iterate_phdr(
      [](dl_phdr_info* object, std::size_t, void* data) {
        Search& state = *static_cast<Search*>(data);
        const auto is_object = [object](const std::string& path) {
          return path == object->dlpi_name || "./" + path == object->dlpi_name;
        };
        if (state.id.empty()) {  // the program comes first
          state.id = id_of_object(*object);
        } else if (std::ranges::any_of(state.plugins, is_object)) {
          state.id += "+" + id_of_object(*object);
        }
        return 0;
      },
      &search);
  return search.id;
}

bool is_library_optimised() {
#ifdef __OPTIMIZE__
  return true;
#else
  return false;
#endif
}

}  // namespace troupe::node
