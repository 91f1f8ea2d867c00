# How everything is compiled: language, sanitizers, and what makes building fast where it is there.
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # Troupe has none, and ccache cannot keep a scanned source
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)

# A new Clang may have an old standard library. <print> came with the ranges that Troupe uses.
include(CheckIncludeFileCXX)
check_include_file_cxx(print troupe_has_new_library)
if(NOT troupe_has_new_library)
  unset(troupe_has_new_library CACHE)
  message(FATAL_ERROR "The standard library of ${CMAKE_CXX_COMPILER} is too old for Troupe. "
    "Install GCC 16, as from conda-forge, and build in a new folder. "
    "Clang 22 will do where libstdc++ is 14 or newer, as on Debian 13.")
endif()

if(PROJECT_IS_TOP_LEVEL)
  if(NOT CMAKE_BUILD_TYPE)
    set(CMAKE_BUILD_TYPE Release)
  endif()
  find_program(TROUPE_CCACHE ccache)
  if(TROUPE_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
    set(CMAKE_CXX_COMPILER_LAUNCHER ${TROUPE_CCACHE})
  endif()
  find_program(TROUPE_MOLD mold)
  if(TROUPE_MOLD)
    add_link_options(-fuse-ld=mold)
  endif()
else()
  # Troupe's sources inherit the folders of the project around them, which may have a base/ too.
  include_directories(BEFORE ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR}/include)
endif()

# Without optimisation, a library has a hundred thousand small functions. Their names take time.
if(TROUPE_PRECOMPILE AND NOT TROUPE_SANITIZE AND CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  add_compile_options(-fno-unique-section-names -fno-addrsig)
  set(CMAKE_CXX_ARCHIVE_CREATE "<CMAKE_AR> qcs <TARGET> <OBJECTS>")
  set(CMAKE_CXX_ARCHIVE_FINISH "")  # ranlib would write the same index again
endif()

if(TROUPE_SANITIZE)
  add_compile_options(-fsanitize=${TROUPE_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${TROUPE_SANITIZE})
  # References ask whether their sink is still there (docs/decisions/references-outlive-their-system.md).
  add_compile_options(-fno-sanitize=vptr)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    # The same checks in three quarters of the time of a build. See ASAN_OPTIONS in ./bootstrap.
    if(TROUPE_SANITIZE MATCHES "address,undefined")
      add_compile_options(-fsanitize-trap=undefined
        -fsanitize-ignorelist=${CMAKE_CURRENT_LIST_DIR}/sanitizer_ignores.txt)
      add_compile_options(-fsanitize-address-use-after-return=never)
    endif()
  endif()
endif()
