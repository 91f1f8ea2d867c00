# The tables of location transparency; see README.md.
troupe_tests(places-tests
  SOURCES stage.cpp asks.test.cpp lives.test.cpp patterns.test.cpp references.test.cpp
          stashes.test.cpp timers.test.cpp watches.test.cpp clients.test.cpp differences.test.cpp
          trees.test.cpp values.test.cpp alignment.test.cpp
          streams.test.cpp flows.test.cpp
  LINKS cluster_harness troupe::client troupe_json)
target_compile_definitions(places-tests PRIVATE
  TROUPE_DIFFERENCES_PAGE="${PROJECT_SOURCE_DIR}/docs/differences.md")

# The system's protobuf is built without sanitizers, and its headers differ with them.
find_package(Protobuf QUIET)
if(TARGET protobuf::libprotobuf AND NOT TROUPE_SANITIZE)
  troupe_tests(protobuf-tests SOURCES protobuf.test.cpp
    LINKS cluster_harness troupe::client protobuf::libprotobuf)
  # A program of its own, because its codecs replace Troupe's in the whole program.
  troupe_tests(own-codecs-tests SOURCES own_codecs.test.cpp
    LINKS troupe::actors troupe_json protobuf::libprotobuf)
endif()
