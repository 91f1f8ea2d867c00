# `troupe new` carries the files of project/ inside the program. Git and Docker would obey the two
# ignore files in this tree, so these get their dots only in the new project.
set(project_paths CMakeLists.txt Dockerfile README.md actors.hpp actors.test.cpp client.cpp
  docker-compose.yml dockerignore gitignore host_actors.hpp main.cpp prepare)
set(project_files)
foreach(file ${project_paths})
  string(REGEX REPLACE "^(.+ignore)$" ".\\1" name ${file})
  list(APPEND project_files ${name}=${CMAKE_CURRENT_LIST_DIR}/project/${file})
endforeach()
list(TRANSFORM project_paths PREPEND ${CMAKE_CURRENT_LIST_DIR}/project/)

set(embedded ${CMAKE_CURRENT_BINARY_DIR}/project_files.cpp)
set(embed ${PROJECT_SOURCE_DIR}/cmake/embed_files.cmake)
add_custom_command(OUTPUT ${embedded} DEPENDS ${embed} ${project_paths} VERBATIM
  COMMAND ${CMAKE_COMMAND} -DOUTPUT=${embedded} "-DFILES=${project_files}"
    -DHEADER=cli/new/project_files.hpp -DNAMESPACE=troupe::cli -DFUNCTION=project_files -P ${embed})
set_source_files_properties(${embedded} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_sources(troupe_cli PRIVATE ${embedded})
