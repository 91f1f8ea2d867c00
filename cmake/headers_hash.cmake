# Writes <troupe/headers_hash.hpp>: the hash of all headers that a plugin can be compiled with. A
# node refuses a plugin with another hash. CMake runs again when one of these headers changes.
include(public_headers)

function(troupe_hash_headers variable)
  troupe_reached_headers(headers ${PROJECT_SOURCE_DIR} ${ARGN})
  set(hashes "")
  foreach(header IN LISTS headers)
    set(path ${PROJECT_SOURCE_DIR}/${header})
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${path})
    file(SHA256 ${path} hash)
    string(APPEND hashes ${hash})
  endforeach()
  string(SHA256 hash ${hashes})
  string(SUBSTRING ${hash} 0 16 hash)
  set(${variable} ${hash} PARENT_SCOPE)
endfunction()

troupe_hash_headers(headers_hash node/troupe.hpp node/asio.hpp node/program.hpp)
troupe_face_header(troupe_troupe headers_hash base/version.hpp
  "\n#define TROUPE_HEADERS_HASH \"${headers_hash}\"\n")
if(PROJECT_IS_TOP_LEVEL)
  target_include_directories(troupe_node PUBLIC $<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/include>)
else()
  target_include_directories(troupe_node PRIVATE ${PROJECT_BINARY_DIR}/include)
endif()
