# Troupe as a part of another project, by FetchContent or add_subdirectory.

# Only what the project links is built. `trouped` and `troupe` can still be asked for by name.
if(NOT TROUPE_TESTS AND NOT TROUPE_BENCH)
  set_property(DIRECTORY PROPERTY EXCLUDE_FROM_ALL ON)
endif()

# The project gets the headers of an installation.
include(public_headers)
get_property(face_headers GLOBAL PROPERTY TROUPE_FACE_HEADERS)
troupe_write_public_headers(${PROJECT_BINARY_DIR}/public
  SOURCE ${PROJECT_SOURCE_DIR} COPIED public_headers
  FACE_SOURCE ${PROJECT_BINARY_DIR}/include/troupe FACES ${face_headers})
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${public_headers})
target_include_directories(troupe_base SYSTEM INTERFACE $<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/public>)
