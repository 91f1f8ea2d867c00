troupe_module(compat
  HEADERS link.hpp node.hpp pool.hpp retry.hpp supervisor.hpp topic.hpp troupe.hpp
  SOURCES link.cpp node.cpp pool.cpp supervisor.cpp topic.cpp
  TESTS compat.test.cpp
  LINKS troupe::node
  TEST_LINKS troupe::troupe troupe::testing)
if(TARGET compat-tests)
  target_compile_options(compat-tests PRIVATE -Wno-deprecated-declarations)
endif()

# A plugin finds the whole library in the program that loads it.
# This one goes before troupe_node, or CMake would name that twice, which GNU ld refuses.
get_target_property(trouped_links trouped LINK_LIBRARIES)
set_property(TARGET trouped PROPERTY LINK_LIBRARIES
  $<LINK_LIBRARY:WHOLE_ARCHIVE,troupe_compat> ${trouped_links})
