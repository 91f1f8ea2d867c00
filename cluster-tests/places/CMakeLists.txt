# The tables of location transparency; see README.md.
troupe_tests(places-tests
  SOURCES stage.cpp asks.test.cpp lives.test.cpp patterns.test.cpp references.test.cpp
          stashes.test.cpp timers.test.cpp watches.test.cpp clients.test.cpp differences.test.cpp
          trees.test.cpp values.test.cpp
  LINKS cluster_harness troupe::client)
target_compile_definitions(places-tests PRIVATE
  TROUPE_DIFFERENCES_PAGE="${PROJECT_SOURCE_DIR}/docs/differences.md")
