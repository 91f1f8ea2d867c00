# cmake -DOUTPUT=SOURCE -DFILES="NAME=PATH;…" -P embed_files.cmake
#
# Writes the C++ source of dashboard_files(), with the bytes of each file.
set(arrays "")
set(rows "")
set(count 0)
foreach(entry ${FILES})
  string(REGEX MATCH "^([^=]+)=(.+)$" entry "${entry}")
  string(APPEND rows "      {\"${CMAKE_MATCH_1}\", {file${count}, sizeof file${count} - 1}},\n")
  file(READ "${CMAKE_MATCH_2}" bytes HEX)
  string(REGEX REPLACE "(..)" "\\\\x\\1" bytes "${bytes}")
  string(APPEND arrays "static constexpr char file${count}[] = \"${bytes}\";\n")
  math(EXPR count "${count} + 1")
endforeach()
file(WRITE ${OUTPUT} "#include <array>

#include \"node/gateway/pages.hpp\"

namespace troupe::node::gateway {

${arrays}
std::span<const EmbeddedFile> dashboard_files() {
  static constexpr std::array<EmbeddedFile, ${count}> files{{
${rows}  }};
  return files;
}

}  // namespace troupe::node::gateway
")
