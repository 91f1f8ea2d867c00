# Tests with more than one node: simulated ones, and real processes.
foreach(folder harness sim places kit process all-features transactions gateway clients fuzz releases stores versions watching builds)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
    if(NOT folder MATCHES "^(harness|sim)$")
      set_property(DIRECTORY ${folder} APPEND PROPERTY LABELS long)  # for ./bootstrap test-long
    endif()
  endif()
endforeach()
