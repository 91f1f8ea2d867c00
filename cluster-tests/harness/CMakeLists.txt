add_library(cluster_harness STATIC chaos.cpp external_worker.cpp seeds.cpp tally.cpp
  failover.cpp)
target_link_libraries(cluster_harness PUBLIC troupe::cluster_test_kit)
set_target_properties(cluster_harness PROPERTIES UNITY_BUILD "${TROUPE_UNITY}")
troupe_warnings(cluster_harness)
if(TROUPE_SANITIZE)
  target_compile_options(cluster_harness PRIVATE -O0)  # see troupe_tests()
endif()
