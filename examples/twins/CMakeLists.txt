# Left out where protobuf or Eigen is missing.
find_package(Protobuf QUIET)
find_package(Eigen3 QUIET NO_MODULE)
if(NOT TARGET protobuf::libprotobuf-lite OR NOT EXISTS "${Protobuf_PROTOC_EXECUTABLE}"
    OR NOT TARGET Eigen3::Eigen)
  return()
endif()

protobuf_generate_cpp(generated_sources generated_headers telemetry.proto)
add_library(example-telemetry STATIC ${generated_sources} ${generated_headers})
target_include_directories(example-telemetry SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(example-telemetry PUBLIC protobuf::libprotobuf-lite)

add_executable(example-twins main.cpp twins.cpp ${generated_headers})
set_target_properties(example-twins PROPERTIES OUTPUT_NAME twins UNITY_BUILD "${TROUPE_UNITY}"
  RUNTIME_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/examples)
target_link_libraries(example-twins PRIVATE troupe::troupe example-telemetry Eigen3::Eigen
  spdlog::spdlog troupe_json troupe_sqlite)
troupe_warnings(example-twins)
if(TARGET troupe)
  example_test(twins ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/twins.test.py
    $<TARGET_FILE:example-twins> $<TARGET_FILE:troupe>)
endif()
troupe_cluster_tests()
