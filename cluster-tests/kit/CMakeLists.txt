# The test kit beside real nodes.
troupe_tests(kit-tests
  SOURCES agreement.test.cpp changed_enums.test.cpp renamed_messages.test.cpp roll.test.cpp
    stops.test.cpp waits.test.cpp
  LINKS troupe_cluster_test_kit)
