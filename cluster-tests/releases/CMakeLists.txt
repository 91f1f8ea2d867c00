# The stores of each release, and the programs of the last one, against today's library.
if(NOT TARGET troupe_node OR TROUPE_SANITIZE)
  return()
endif()

find_package(Protobuf QUIET)

function(release_test name)
  add_test(NAME release.${name} COMMAND ${ARGN})
  set_tests_properties(release.${name} PROPERTIES LABELS releases TIMEOUT 300)
endfunction()

# pin_release(FOLDER HASH [VARIABLE=VALUE…]): tests the stores in the folder. HASH is the SHA-256 of
# its SHA256SUMS, and the variables are for open_store. The lists fixture_FOLDER_STORE have what a
# fixture takes behind its word `check`.
function(pin_release release hash)
  set(folder ${CMAKE_CURRENT_SOURCE_DIR}/${release})
  release_test(${release}.unchanged ${CMAKE_CURRENT_SOURCE_DIR}/check_unchanged ${folder} ${hash})

  set(libraries troupe::troupe)
  file(STRINGS ${folder}/fixture.cpp needs_protobuf REGEX "^#include <troupe/protobuf.hpp>")
  if(needs_protobuf AND NOT TARGET protobuf::libprotobuf)
    release_test(${release}.stores ${CMAKE_COMMAND} -E echo "skipped: protobuf is not installed")
    set_tests_properties(release.${release}.stores PROPERTIES SKIP_REGULAR_EXPRESSION skipped)
    return()
  elseif(needs_protobuf)
    list(APPEND libraries troupe_json protobuf::libprotobuf)
  endif()
  set(fixture release-${release}-fixture)
  add_executable(${fixture} ${folder}/fixture.cpp)
  target_link_libraries(${fixture} PRIVATE ${libraries})
  add_dependencies(release-fixtures ${fixture})

  set(stores folder postgres)
  if(EXISTS ${folder}/export.jsonl OR EXISTS ${folder}/export.jsonl.gz)
    list(APPEND stores export)
  endif()
  foreach(store ${stores})
    release_test(${release}.${store} ${CMAKE_CURRENT_SOURCE_DIR}/open_store ${store} ${folder}
      $<TARGET_FILE:${fixture}> $<TARGET_FILE:troupe> ${fixture_${release}_${store}})
    set_tests_properties(release.${release}.${store} PROPERTIES ENVIRONMENT "${ARGN}")
  endforeach()
  set_tests_properties(release.${release}.postgres PROPERTIES SKIP_RETURN_CODE 77)
endfunction()

add_custom_target(release-fixtures)

pin_release(887ebdd a91238236908e6567ead1aafeddfbc425b6f0d1dea73fe8073a2b49f42a5f430)

set(fixture_bb915d7_export imported)
pin_release(bb915d7 ca6639b475fe2efaabbd8e3dc1cd971e9881630c31d563557a5181d02622f88f)

# These fixtures call their node's gateway. Each has a port of its own, so that they can run at once.
set(fixture_40a0e1f_folder answers --http 127.0.0.1:23931)
set(fixture_40a0e1f_postgres jobs --http 127.0.0.1:23932)
set(fixture_40a0e1f_export jobs --http 127.0.0.1:23933)
pin_release(40a0e1f ac8c3e8870174f4f22a32cf1ad4b3c965a3734be6a0f5cf0bf0852edf60b22eb)

pin_release(dc6bdce 15f442d9d653683f03749724a2365e8a5fed07eda5b1a1c31ced760983c6aa7b)
pin_release(63890d6 86eeb4448f40d474753df3b3c5d22c3306fe2cc04e886551287c5441490dc3aa
  SECOND_TASK=again)
pin_release(d4872a0 ffb6d7b20a82f7aa061437f27257775e6a868b4ce1d5e46361bbc0451f93deb2
  SECOND_TASK=again CHECKS_STATES=1)
# The first reader has the name of the node whose self() is stored.
pin_release(21748b19 14a9a9957dab9e3c1c85a835ab5e37a8c32068592c114521e93fb8ca6fd0f9cd
  SECOND_TASK=again CHECKS_STATES=1 FIRST_NODE=w1 COMPRESSED_STATE=archive/1)

release_test(programs ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/programs.test.py
  ${PROJECT_BINARY_DIR} ${CMAKE_CXX_COMPILER})
set_tests_properties(release.programs PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 1200 RESOURCE_LOCK build)

# For `./bootstrap roll`.
add_executable(roll-node roll_node.cpp)
target_link_libraries(roll-node PRIVATE troupe::troupe)
troupe_warnings(roll-node)
troupe_cluster_tests(BUSY release.programs)
