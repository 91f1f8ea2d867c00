# The tables of location transparency; see README.md.
set(tables behaviours.test.cpp trees.test.cpp values.test.cpp)
file(GLOB tables RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS ${tables})
if(tables)
  troupe_tests(places-tests SOURCES ${tables} LINKS cluster_harness troupe::client)
endif()
