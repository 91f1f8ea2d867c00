# The target quick-tests builds what the tests without the label `long` need: the targets that
# lack this label, as do their folders. A folder gives its label to its tests and to the folders inside it.
function(troupe_quick_targets folder)
  get_property(labels DIRECTORY ${folder} PROPERTY LABELS)
  if("long" IN_LIST labels)
    return()
  endif()
  get_property(targets DIRECTORY ${folder} PROPERTY BUILDSYSTEM_TARGETS)
  foreach(target ${targets})
    get_target_property(type ${target} TYPE)
    get_target_property(is_excluded ${target} EXCLUDE_FROM_ALL)
    get_target_property(labels ${target} LABELS)
    if(type MATCHES "^(EXECUTABLE|STATIC_LIBRARY|MODULE_LIBRARY)$" AND NOT is_excluded
        AND NOT "long" IN_LIST labels)
      add_dependencies(quick-tests ${target})
    endif()
  endforeach()
  get_property(folders DIRECTORY ${folder} PROPERTY SUBDIRECTORIES)
  foreach(inner ${folders})
    troupe_quick_targets(${inner})
  endforeach()
endfunction()

add_custom_target(quick-tests)
troupe_quick_targets(${PROJECT_SOURCE_DIR})

# The target chosen-tests builds the programs with the files of TROUPE_ONLY_TESTS, and
# chosen-tests.txt names them.
if(TROUPE_ONLY_TESTS MATCHES "\\.cpp$")
  get_property(found GLOBAL PROPERTY TROUPE_CHOSEN_FILES)
  foreach(path ${TROUPE_ONLY_TESTS})
    if(NOT path IN_LIST found)
      message(FATAL_ERROR "No troupe_module() or troupe_tests() lists ${path}. Add it to the "
        "CMakeLists.txt of its folder. If it is a program of its own, use ./bootstrap test -R NAME.")
    endif()
  endforeach()
  get_property(programs GLOBAL PROPERTY TROUPE_CHOSEN_PROGRAMS)
  add_custom_target(chosen-tests)
  add_dependencies(chosen-tests ${programs})
  list(JOIN programs "\n" programs)
  file(WRITE ${PROJECT_BINARY_DIR}/chosen-tests.txt "${programs}\n")
endif()
