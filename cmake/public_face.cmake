# What a user links: troupe::troupe, where <troupe/troupe.hpp> is node/troupe.hpp, and
# <troupe/actor.hpp>, for files that only define actors, is actors/api/actor.hpp; for tests
# troupe::testing, where <troupe/testing.hpp> is actors/testing/testing.hpp; for handlers that await
# Asio's operations troupe::asio, where <troupe/asio.hpp> is node/asio.hpp. troupe::client has
# <troupe/client.hpp>, which is clients/cpp/client.hpp. troupe::troupe includes it, for
# JobContext::client(). <troupe/program.hpp> is node/program.hpp. The forwarding headers
# make the same includes work in this tree, from add_subdirectory and from an installed copy.
if(NOT TARGET troupe_node OR TARGET troupe_troupe)
  return()
endif()

# Makes <troupe/NAME.hpp> the same as HEADER for those who link the target. A further argument
# is text that follows. Qt's keywords are macros, and `slots` is the name of a public field. So the
# macros are hidden while Troupe's headers are read.
function(troupe_face_header target name header)
  set(hide "")
  set(restore "")
  foreach(keyword slots signals emit foreach forever)
    string(APPEND hide "#pragma push_macro(\"${keyword}\")\n#undef ${keyword}\n")
    string(APPEND restore "#pragma pop_macro(\"${keyword}\")\n")
  endforeach()
  file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/include/troupe/${name}.hpp
    CONTENT "#pragma once\n\n${hide}\n#include \"${header}\"\n\n${restore}${ARGN}")
  set_property(GLOBAL APPEND PROPERTY TROUPE_FACE_HEADERS ${name}.hpp)
  if(PROJECT_IS_TOP_LEVEL)
    target_include_directories(${target} INTERFACE $<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/include>)
  endif()
endfunction()

function(troupe_face target name header)
  add_library(${target} INTERFACE)
  add_library(troupe::${name} ALIAS ${target})
  set_target_properties(${target} PROPERTIES EXPORT_NAME ${name})
  set_property(GLOBAL APPEND PROPERTY TROUPE_FACES ${target})
  troupe_face_header(${target} ${name} ${header})
  target_link_libraries(${target} INTERFACE ${ARGN})
endfunction()

troupe_face(troupe_troupe troupe node/troupe.hpp troupe::node troupe::client)
foreach(name codec json protobuf)
  troupe_face_header(troupe_troupe ${name} actors/codec/${name}.hpp)
endforeach()
troupe_face_header(troupe_troupe actor actors/api/actor.hpp)
troupe_face_header(troupe_troupe program node/program.hpp)
troupe_face_header(troupe_client client clients/cpp/client.hpp)
troupe_face_header(troupe_client log_hook base/log_hook.hpp)
troupe_face_header(troupe_client spdlog base/log_to_spdlog.hpp)
troupe_face_header(troupe_troupe boost_asio actors/patterns/asio_boost.hpp)
include(headers_hash)
troupe_face(troupe_asio_face asio node/asio.hpp troupe::node troupe_asio)
troupe_face(troupe_testing testing actors/testing/testing.hpp troupe::test_kit
  troupe::cluster_test_kit)
troupe_face_header(troupe_testing cluster_testing node/testing/cluster.hpp
  "#include <troupe/troupe.hpp>\n")
