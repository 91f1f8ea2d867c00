# troupe_precompile_headers(TARGET HEADER…): like target_precompile_headers(TARGET PRIVATE HEADER…),
# but the header is also compiled again after an upgrade of packages. This file is installed, for
# find_package(troupe).
#
# A package's files carry its own date, which may be older than the build. So the build tool keeps
# the precompiled header, and Clang then refuses it. Therefore it includes an empty stamp, which
# precompile_stamp.cmake touches when the date or size of any other file in it has changed.
function(troupe_precompile_headers target)
  if(CMAKE_DISABLE_PRECOMPILE_HEADERS)
    return()
  endif()
  set(folder "${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/${target}-stamp.dir")
  set(includes "")
  foreach(header IN LISTS ARGN)
    if(NOT header MATCHES "^[<\"]")
      get_filename_component(header "${header}" ABSOLUTE)
      set(header "\"${header}\"")
    endif()
    string(APPEND includes "#include ${header}\n")
  endforeach()
  file(CONFIGURE OUTPUT "${folder}/includes.cpp" CONTENT "@includes@" @ONLY)
  if(NOT EXISTS "${folder}/stamp.hpp")
    file(TOUCH "${folder}/stamp.hpp")  # for editors, which read the sources before any build
  endif()

  string(TOUPPER "${CMAKE_BUILD_TYPE}" type)
  set(flags "${CMAKE_CXX_COMPILER_ARG1} ${CMAKE_CXX_FLAGS} ${CMAKE_CXX_FLAGS_${type}}")
  if(CMAKE_SYSROOT)
    string(APPEND flags " \"--sysroot=${CMAKE_SYSROOT}\"")
  endif()
  file(GENERATE OUTPUT "${folder}/settings-$<CONFIG>.cmake" CONTENT "
set(compiler [==[${CMAKE_CXX_COMPILER}]==])
set(flags [==[${flags}]==])
set(standard [==[$<TARGET_PROPERTY:${target},CXX_STANDARD>]==])
set(folders [==[$<TARGET_PROPERTY:${target},INCLUDE_DIRECTORIES>]==])
set(definitions [==[$<TARGET_PROPERTY:${target},COMPILE_DEFINITIONS>]==])
" CONDITION $<COMPILE_LANGUAGE:CXX>)
  add_custom_target(${target}-stamp BYPRODUCTS "${folder}/stamp.hpp" VERBATIM
    COMMENT "Checking the precompiled header of ${target}"
    COMMAND "${CMAKE_COMMAND}" "-DFOLDER=${folder}" -DCONFIG=$<CONFIG>
      -P "${CMAKE_CURRENT_FUNCTION_LIST_DIR}/precompile_stamp.cmake")
  add_dependencies(${target} ${target}-stamp)
  target_precompile_headers(${target} PRIVATE "${folder}/stamp.hpp" ${ARGN})
endfunction()
