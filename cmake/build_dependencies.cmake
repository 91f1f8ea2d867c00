# All libraries that building Troupe needs. Those below are headers only, and no installed header
# includes them: link them as $<BUILD_INTERFACE:…>.
include(${CMAKE_CURRENT_LIST_DIR}/dependencies.cmake)

# cppzmq's package stops with an error if it finds neither libzmq's package nor pkg-config.
find_package(PkgConfig QUIET)
set(cppzmq_package "")
if(TARGET troupe_libzmq AND (ZeroMQ_DIR OR PKG_CONFIG_FOUND))
  set(cppzmq_package cppzmq)
endif()
troupe_dependency(troupe_zmq PACKAGES ${cppzmq_package} TARGETS cppzmq
  HEADER zmq.hpp DEBIAN cppzmq-dev LINKS troupe_libzmq)
troupe_dependency(troupe_cli11 PACKAGES CLI11 TARGETS CLI11::CLI11
  HEADER CLI/CLI.hpp DEBIAN libcli11-dev)
troupe_dependency(troupe_json PACKAGES nlohmann_json TARGETS nlohmann_json::nlohmann_json
  HEADER nlohmann/json.hpp DEBIAN nlohmann-json3-dev)
troupe_dependency(troupe_beast PACKAGES Boost TARGETS Boost::headers
  HEADER boost/beast/version.hpp DEBIAN libboost-dev)
# msgpack-cxx's package stops with an error without Boost's, although the library does not need it.
set(msgpack_package "")
if(Boost_DIR)
  set(msgpack_package msgpack-cxx)
endif()
troupe_dependency(troupe_msgpack PACKAGES ${msgpack_package} TARGETS msgpack-cxx
  HEADER msgpack/pack.hpp DEBIAN libmsgpack-cxx-dev DEFINITIONS MSGPACK_NO_BOOST)

if(troupe_missing)
  troupe_advice_on_missing(advice)
  message(FATAL_ERROR "${advice}")
endif()
