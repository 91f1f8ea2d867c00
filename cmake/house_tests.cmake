# Tests of the house itself: layers, documents, headers, and the installed package.
function(house_test name)
  add_test(NAME ${name} COMMAND ${ARGN} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES LABELS house TIMEOUT 300)
endfunction()

house_test(layering
  ${Python3_EXECUTABLE} cmake/check_layers.py cmake/layers.txt ${PROJECT_SOURCE_DIR})
house_test(layering-check ${Python3_EXECUTABLE} cmake/check_layers.test.py)
house_test(docs ${Python3_EXECUTABLE} cmake/check_docs.py ${PROJECT_SOURCE_DIR})
house_test(docs-check ${Python3_EXECUTABLE} cmake/check_docs.test.py)
house_test(lint-selection ${Python3_EXECUTABLE} -B .ci/lint.test.py Selection)
house_test(skips-check ${Python3_EXECUTABLE} .ci/check_skips.test.py)
house_test(ci-steps ${Python3_EXECUTABLE} -B .ci/run.test.py)
set_tests_properties(ci-steps PROPERTIES LABELS "house;long")
house_test(version ${Python3_EXECUTABLE} -B cmake/version.test.py)
house_test(quick-selection ${Python3_EXECUTABLE} -B cmake/quick_tests.test.py)
house_test(bootstrap ${Python3_EXECUTABLE} -B cmake/bootstrap.test.py)
house_test(precompile ${Python3_EXECUTABLE} -B cmake/precompile.test.py)
set_tests_properties(precompile PROPERTIES LABELS "house;long")

get_property(archives GLOBAL PROPERTY TROUPE_LIBRARIES)
list(TRANSFORM archives REPLACE ".+" "$<TARGET_FILE:\\0>")
house_test(foreign-symbols ${Python3_EXECUTABLE} cmake/check_symbols.py ${archives})

# Each header alone is a translation unit of this target.
house_test(headers
  ${CMAKE_COMMAND} --build ${PROJECT_BINARY_DIR} --target all_verify_interface_header_sets)
set_tests_properties(headers PROPERTIES RESOURCE_LOCK build LABELS "house;long" TIMEOUT 1200)

house_test(compose-context cluster-tests/compose/check_context)

# What a user sees first: the walk-through, and the containers (skipped where no engine answers).
if(TARGET trouped AND TARGET troupe)
  house_test(demo examples/demo $<TARGET_FILE_DIR:trouped>)
  set_tests_properties(demo PROPERTIES ${troupe_waiting_cluster})
  house_test(completion ${Python3_EXECUTABLE} cmake/check_completion.py $<TARGET_FILE_DIR:troupe>)
  house_test(compose cluster-tests/compose/run)
  set_tests_properties(compose PROPERTIES LABELS "compose;long" SKIP_RETURN_CODE 77 TIMEOUT 1800
    RESOURCE_LOCK docker)
endif()

# What a user does with the library: install it, find it, link it.
if(TARGET troupe_troupe)
  house_test(package ${CMAKE_COMMAND} -DSOURCE=${PROJECT_SOURCE_DIR} -DBUILD=${PROJECT_BINARY_DIR}
    -DWORK=${PROJECT_BINARY_DIR}/package_test -DCXX=${CMAKE_CXX_COMPILER}
    -DPYTHON=${Python3_EXECUTABLE} -P cmake/package_test/run.cmake)
  set_tests_properties(package PROPERTIES RESOURCE_LOCK build LABELS "house;long" TIMEOUT 600)
endif()

# The same from Debian packages, in a clean container (skipped where no engine answers).
house_test(debian-packages cmake/package_test/in_container)
# The README's commands and FetchContent, in such a container.
house_test(readme-commands cmake/package_test/from_checkout)
set_tests_properties(debian-packages readme-commands PROPERTIES LABELS "compose;long"
  SKIP_RETURN_CODE 77 TIMEOUT 1800 RESOURCE_LOCK docker)
