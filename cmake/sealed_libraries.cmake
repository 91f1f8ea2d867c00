# Troupe's archives hold the inline functions of the libraries that only Troupe uses. The linker
# would mix them with those of a program's own version, so Troupe compiles each library in a
# namespace of its own. See docs/decisions/private-libraries-are-renamed.md.

# troupe_seal(TARGET NAME…): in the target's sources, each of these global names becomes troupe_NAME.
function(troupe_seal target)
  if(TARGET ${target})
    foreach(name IN LISTS ARGN)
      target_compile_definitions(${target} PRIVATE ${name}=troupe_${name})
    endforeach()
  endif()
endfunction()

# spdlog_level() is Troupe's own, but returns a type of spdlog, and programs compile it too.
troupe_seal(troupe_base msgpack nlohmann spdlog spdlog_level)
troupe_seal(troupe_transport zmq)
troupe_seal(transport-tests zmq)  # they pass cppzmq's sockets to the library
troupe_seal(troupe_node toml)

# Boost computes some paths of includes with macros, which turn them into <troupe_boost/…>. A link
# of that name leads back. Without one folder of headers, Boost is a part of the project around
# Troupe, and so is the program's own copy.
set(troupe_boost_folders "")
if(TARGET Boost::headers)
  get_target_property(troupe_boost_folders Boost::headers INTERFACE_INCLUDE_DIRECTORIES)
endif()
find_path(troupe_boost_folder boost/config/user.hpp NO_CACHE NO_DEFAULT_PATH NO_CMAKE_FIND_ROOT_PATH
  PATHS ${TROUPE_BEAST_INCLUDE} ${troupe_boost_folders})
if(TARGET troupe_gateway AND troupe_boost_folder)
  file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/sealed)
  file(CREATE_LINK ${troupe_boost_folder}/boost ${PROJECT_BINARY_DIR}/sealed/troupe_boost SYMBOLIC)
  target_include_directories(troupe_gateway SYSTEM PRIVATE ${PROJECT_BINARY_DIR}/sealed)
  troupe_seal(troupe_gateway boost boost_move_adl_swap mpl_)
  # Boost.Asio has these outside its namespace. Their prefix differs between its versions.
  foreach(name detail_posix_thread_function signal_handler execution_execute_fn prefer_fn query_fn
      require_fn require_concept_fn handler_alloc_helpers handler_cont_helpers handler_invoke_helpers)
    troupe_seal(troupe_gateway asio_${name} boost_asio_${name})
  endforeach()
endif()
