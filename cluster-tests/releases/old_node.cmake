# `./bootstrap roll` gives this file, with roll_node.cpp beside it, to the build of an earlier release.
# The target comes last, so that it has that build's options.
set(old_node_source ${CMAKE_CURRENT_LIST_DIR}/roll_node.cpp)
cmake_language(DEFER CALL add_executable old-node EXCLUDE_FROM_ALL ${old_node_source})
cmake_language(DEFER CALL target_link_libraries old-node PRIVATE troupe::troupe)
