# The headers as a user's program sees them. This file is read when Troupe is installed, and when it
# is a part of another project.

# Leaves a file with the same text alone, so that nothing is compiled again.
function(troupe_write_if_changed path text)
  set(old "")
  if(EXISTS "${path}")
    file(READ "${path}" old)
  endif()
  if(NOT old STREQUAL text)
    file(WRITE "${path}" "${text}")
  endif()
endfunction()

# troupe_write_public_headers(FOLDER SOURCE folder HEADERS … FACE_SOURCE folder FACES …)
#
# Copies base/ids.hpp to FOLDER/troupe/base/ids.hpp, and so on. The copies include each other as
# <troupe/…>, so a user's own base/ never takes the place of Troupe's. FOLDER/base/ids.hpp only
# forwards, for programs that use the short name; users' folders come before FOLDER, because it is a
# system folder to the compiler.
function(troupe_write_public_headers folder)
  cmake_parse_arguments(PARSE_ARGV 1 ARG "" "SOURCE;FACE_SOURCE" "HEADERS;FACES")
  foreach(header IN LISTS ARG_HEADERS ARG_FACES)
    if(header IN_LIST ARG_FACES)
      file(READ "${ARG_FACE_SOURCE}/${header}" text)
    else()
      file(READ "${ARG_SOURCE}/${header}" text)
      troupe_write_if_changed("${folder}/${header}" "#pragma once\n\n#include <troupe/${header}>\n")
    endif()
    string(REGEX MATCHALL "\n#include \"[^\"]+\"" lines "${text}")
    foreach(line IN LISTS lines)
      string(REGEX REPLACE ".*\"(.+)\"" "\\1" included "${line}")
      if(NOT included IN_LIST ARG_HEADERS)
        message(FATAL_ERROR "${header} is installed, but includes ${included}, which is not. "
          "Add that to the HEADERS of its troupe_module().")
      endif()
      string(REPLACE "${line}" "\n#include <troupe/${included}>" text "${text}")
    endforeach()
    troupe_write_if_changed("${folder}/troupe/${header}" "${text}")
  endforeach()
endfunction()
