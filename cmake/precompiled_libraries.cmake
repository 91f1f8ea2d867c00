# In the presets `demo` and `quick`, the libraries share two precompiled headers.
set(CMAKE_PCH_PROLOGUE "")  # as with tests, so that `quick` can keep what `demo` has built
set(standard <fmt/format.h> <algorithm> <atomic> <chrono> <condition_variable> <deque> <filesystem>
  <fstream> <functional> <map> <mutex> <optional> <set> <span> <thread> <unordered_map> <variant>)

# troupe_share_header(NAME HEADERS … MODULES …)
function(troupe_share_header name)
  cmake_parse_arguments(ARG "" "" "HEADERS;MODULES" ${ARGN})
  set(target precompiled-${name})
  file(CONFIGURE OUTPUT ${target}.cpp CONTENT "")
  add_library(${target} OBJECT EXCLUDE_FROM_ALL ${PROJECT_BINARY_DIR}/${target}.cpp)
  troupe_precompile_headers(${target} ${ARG_HEADERS})
  target_include_directories(${target} PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(${target} PRIVATE fmt::fmt)
  set_target_properties(${target} PROPERTIES CXX_COMPILER_LAUNCHER "")
  foreach(module ${ARG_MODULES})
    target_precompile_headers(troupe_${module} REUSE_FROM ${target})
    # ccache cannot see all changes behind a precompiled header.
    set_target_properties(troupe_${module} PROPERTIES CXX_COMPILER_LAUNCHER "")
  endforeach()
endfunction()

set(lower base transport registry store)
set(upper node protocol jobs gateway client cli)
set(headers actors/actor_system.hpp)
if(TROUPE_ONLY_TESTS MATCHES "\\.cpp$")
  list(APPEND upper actors)
else()
  # Each unit would instantiate the containers in these again. But an edit of one compiles them all.
  list(APPEND lower actors)
  list(APPEND headers actors/api/actor.hpp actors/system/observer.hpp base/json/json.hpp
    jobs/admin/work_actor.hpp jobs/batch/batch_actor.hpp jobs/external/job_queue.hpp
    jobs/schedule/schedule_actor.hpp node/control/control_actor.hpp node/node_core.hpp)
endif()
list(TRANSFORM headers PREPEND ${PROJECT_SOURCE_DIR}/)
troupe_share_header(standard HEADERS ${standard} MODULES ${lower})
troupe_share_header(actors HEADERS ${standard} ${headers} MODULES ${upper})
