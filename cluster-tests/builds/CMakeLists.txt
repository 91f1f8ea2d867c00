# foreign_builds.test.py compiles these against an installation. The targets tell the linter how.
foreach(name own_libraries plugin values)
  add_library(foreign-${name} OBJECT EXCLUDE_FROM_ALL ${name}.cpp)
  target_link_libraries(foreign-${name} PRIVATE troupe::troupe spdlog::spdlog troupe_asio)
endforeach()
