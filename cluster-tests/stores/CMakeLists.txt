# Like the other tests of real processes, these run without sanitizers.
if(NOT TARGET trouped OR NOT TARGET troupe OR TROUPE_SANITIZE)
  return()
endif()

add_executable(class-changes class_changes.cpp)
target_link_libraries(class-changes PRIVATE troupe::troupe)
troupe_warnings(class-changes)

add_executable(storeless storeless.cpp)
target_link_libraries(storeless PRIVATE troupe::troupe)
troupe_warnings(storeless)

foreach(version old new)
  add_executable(rollout-${version} rollout.cpp)
  target_link_libraries(rollout-${version} PRIVATE troupe::troupe)
  troupe_warnings(rollout-${version})
endforeach()
target_compile_definitions(rollout-new PRIVATE NEW_VERSION)

# Debian's own Python, for which the packages of the client are.
foreach(name applications backup class_changes default_store deployment failover full_disk identity machines postgres_settings postgres_faults promotions rollout stages witness)
  add_test(NAME stores.${name}
    COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}.test.py)
  set_tests_properties(stores.${name} PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 600 ENVIRONMENT
    "PYTHONPATH=${PROJECT_SOURCE_DIR}/clients/python;TROUPE_BIN=$<TARGET_FILE_DIR:trouped>")
endforeach()
# troupe_store_script(NAME SCRIPT CLASSES [CONFIGURATIONS …])
function(troupe_store_script name script classes)
  add_test(NAME ${name} ${ARGN}
    COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${script}.test.py ${classes})
  set_tests_properties(${name} PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 1500 ENVIRONMENT
    "PYTHONPATH=${PROJECT_SOURCE_DIR}/clients/python;TROUPE_BIN=$<TARGET_FILE_DIR:trouped>")
endfunction()
troupe_store_script(stores.standbys standbys "Failovers;TwoServers;Aurora;Addresses")
# These take minutes, so only `ctest -C endurance` runs them.
foreach(name SickMachine SickNetwork)
  troupe_store_script(endurance.${name} sick_nodes ${name} CONFIGURATIONS endurance)
endforeach()
troupe_store_script(endurance.DeadSessions standbys DeadSessions CONFIGURATIONS endurance)
# It needs the packages patroni, python3-etcd and etcd-server: `ctest -C patroni -R patroni`.
troupe_store_script(stores.patroni patroni UnderPatroni CONFIGURATIONS patroni)
troupe_cluster_tests(BUSY stores.standbys stores.applications stores.deployment stores.failover stores.witness)
