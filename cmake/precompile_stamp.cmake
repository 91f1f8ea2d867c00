# cmake -DFOLDER=… -DCONFIG=… -P precompile_stamp.cmake: touches FOLDER/stamp.hpp if a file behind a
# precompiled header has another date or size than in the last build. See precompile.cmake.
cmake_policy(VERSION 4.4)
unset(ENV{SOURCE_DATE_EPOCH})
set(settings "${FOLDER}/settings-${CONFIG}.cmake")
set(record "${FOLDER}/record-${CONFIG}.cmake")
include("${settings}")

function(hash_dates_and_sizes variable)
  set(text "")
  foreach(path IN LISTS ARGN)
    if(EXISTS "${path}")
      file(TIMESTAMP "${path}" date "%s" UTC)
      file(SIZE "${path}" size)
      string(APPEND text "${date} ${size}\n")
    endif()
  endforeach()
  string(SHA256 hash "${text}")
  set(${variable} ${hash} PARENT_SCOPE)
endfunction()

if(EXISTS "${record}" AND EXISTS "${FOLDER}/stamp.hpp")
  include("${record}")
  hash_dates_and_sizes(hash ${recorded_files})
  if(hash STREQUAL recorded_hash)
    return()
  endif()
endif()

# A changed header may include other files than before, so the compiler lists them anew.
if(NOT standard MATCHES "^2[1-9]$")
  set(standard 20)
endif()
separate_arguments(flags UNIX_COMMAND "${flags}")
list(FILTER folders INCLUDE REGEX .)
list(FILTER definitions INCLUDE REGEX .)
list(TRANSFORM folders PREPEND -I)
list(TRANSFORM definitions PREPEND -D)
# A mistake in a header is no failure here: the build reports it next.
execute_process(OUTPUT_QUIET ERROR_VARIABLE tree
  COMMAND "${compiler}" -std=c++${standard} ${flags} ${folders} ${definitions} -w -M -MG -H
    "${FOLDER}/includes.cpp")
string(REGEX MATCHALL "\n\\.+ [^\n]+" files "\n${tree}")
list(TRANSFORM files REPLACE "^\n\\.+ " "")
list(REMOVE_DUPLICATES files)
list(APPEND files "${compiler}" "${settings}" "${FOLDER}/includes.cpp")
hash_dates_and_sizes(hash ${files})
file(TOUCH "${FOLDER}/stamp.hpp")
file(WRITE "${record}" "set(recorded_hash ${hash})\nset(recorded_files [==[${files}]==])\n")
