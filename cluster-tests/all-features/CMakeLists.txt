add_library(all_features STATIC application.cpp audit.cpp chimes.cpp client.cpp films.cpp history.cpp
  lookout.cpp mills.cpp mishaps.cpp orders.cpp scenario.cpp tabs.cpp albums.cpp chronicle.cpp serials.cpp
  visits.cpp crawls.cpp leaflets.cpp lounges.cpp ballads.cpp atlases.cpp purses.cpp)
target_link_libraries(all_features PUBLIC troupe::node cluster_harness)
set_target_properties(all_features PROPERTIES UNITY_BUILD "${TROUPE_UNITY}")
troupe_warnings(all_features)
if(TROUPE_SANITIZE)
  target_compile_options(all_features PRIVATE -O0)
endif()

troupe_tests(all-features-tests SOURCES simulated.test.cpp census.cpp tenants.cpp
  LINKS all_features cluster_harness)

if(TARGET process-harness)
  add_executable(all-features-node node_main.cpp)
  target_link_libraries(all-features-node PRIVATE all_features)
  troupe_warnings(all-features-node)
  troupe_tests(all-features-process-tests
    SOURCES processes.test.cpp ${PROJECT_SOURCE_DIR}/store/testing/postgres_server.cpp
    LINKS all_features cluster_harness process-harness)
  target_compile_definitions(all-features-process-tests PRIVATE
    TROUPE_TEST_NODE="$<TARGET_FILE:all-features-node>")
  add_dependencies(all-features-process-tests all-features-node)
endif()
