# The headers as a user's program sees them. This file is read when Troupe is configured, and again
# when it is installed.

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

# troupe_included_headers(VARIABLE FILE): the headers of the tree that the file includes.
function(troupe_included_headers variable path)
  file(STRINGS "${path}" included REGEX "^#include \"")
  list(TRANSFORM included REPLACE "^#include \"([^\"]+)\".*" "\\1")
  set(${variable} ${included} PARENT_SCOPE)
endfunction()

# troupe_reached_headers(VARIABLE SOURCE HEADER…): the headers, and all that they include.
function(troupe_reached_headers variable source)
  set(open ${ARGN})
  set(reached "")
  while(open)
    list(POP_FRONT open header)
    if(NOT header IN_LIST reached)
      list(APPEND reached ${header})
      troupe_included_headers(included "${source}/${header}")
      list(APPEND open ${included})
    endif()
  endwhile()
  set(${variable} ${reached} PARENT_SCOPE)
endfunction()

# troupe_write_public_headers(FOLDER SOURCE folder FACE_SOURCE folder FACES … [COPIED variable])
#
# Copies the faces, such as <troupe/actor.hpp>, and the headers that they reach. No other header is
# public. The variable gets the names of the reached ones.
#
# base/ids.hpp goes to FOLDER/troupe/base/ids.hpp, and so on. The copies include each other as
# <troupe/…>, so a user's own base/ never takes the place of Troupe's.
function(troupe_write_public_headers folder)
  cmake_parse_arguments(PARSE_ARGV 1 ARG "" "SOURCE;FACE_SOURCE;COPIED" "FACES")
  set(roots "")
  foreach(face IN LISTS ARG_FACES)
    troupe_included_headers(included "${ARG_FACE_SOURCE}/${face}")
    list(APPEND roots ${included})
  endforeach()
  troupe_reached_headers(headers "${ARG_SOURCE}" ${roots})
  foreach(header IN LISTS headers ARG_FACES)
    if(header IN_LIST ARG_FACES)
      file(READ "${ARG_FACE_SOURCE}/${header}" text)
    else()
      file(READ "${ARG_SOURCE}/${header}" text)
    endif()
    string(REGEX REPLACE "\n#include \"([^\"]+)\"" "\n#include <troupe/\\1>" text "${text}")
    troupe_write_if_changed("${folder}/troupe/${header}" "${text}")
  endforeach()
  if(ARG_COPIED)
    set(${ARG_COPIED} ${headers} PARENT_SCOPE)
  endif()
endfunction()
