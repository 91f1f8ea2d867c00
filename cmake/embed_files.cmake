# cmake -DOUTPUT=SOURCE -DFILES="NAME=PATH;…" -DHEADER=… -DNAMESPACE=… -DFUNCTION=… -P embed_files.cmake
#
# Writes the C++ source of the FUNCTION that HEADER declares, with the bytes of each file.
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

#include \"${HEADER}\"

namespace ${NAMESPACE} {

${arrays}
std::span<const EmbeddedFile> ${FUNCTION}() {
  static constexpr std::array<EmbeddedFile, ${count}> files{{
${rows}  }};
  return files;
}

}  // namespace ${NAMESPACE}
")
