# The programs of every release (tests/released), built as one project against an installed Weir. This directory does
# not find Weir, so each release gets only what its own find_package call provides.
cmake_minimum_required(VERSION 3.25)
project(released_programs LANGUAGES CXX)
enable_testing()

set(programs "")
file(GLOB releases CONFIGURE_DEPENDS RELATIVE ${RELEASES_DIR} ${RELEASES_DIR}/[0-9]*)
foreach(release IN LISTS releases)
  add_subdirectory(${RELEASES_DIR}/${release}/programs ${release})
  get_directory_property(targets DIRECTORY ${RELEASES_DIR}/${release}/programs BUILDSYSTEM_TARGETS)
  list(APPEND programs ${targets})
endforeach()

foreach(program IN LISTS programs)
  # A precompiled header would hide a missing include, except in a file that starts with the same headers.
  get_target_property(directory ${program} SOURCE_DIR)
  get_target_property(source ${program} SOURCES)
  get_target_property(libraries ${program} LINK_LIBRARIES)
  file(STRINGS ${directory}/${source} directives REGEX "^#" LIMIT_COUNT 2)
  if(directives MATCHES "^#include <weir/main.h>;#include <weir/state/json_serde.h>")
    if(header_owner)
      target_precompile_headers(${program} REUSE_FROM ${header_owner})
    else()
      set(header_owner ${program})
      set_property(TARGET ${program} APPEND PROPERTY LINK_LIBRARIES weir::precompiled)
      target_compile_options(${program} PRIVATE -Werror=invalid-pch)
    endif()
  endif()

  # Nothing links the object files of the manuals, and generating their code would take more than half of the time.
  get_target_property(type ${program} TYPE)
  if(type STREQUAL OBJECT_LIBRARY)
    target_compile_options(${program} PRIVATE -fsyntax-only)
  endif()

  # mold accepts static libraries in any order, so the default linker links each combination once.
  string(MAKE_C_IDENTIFIER "${libraries}" combination)
  if(WEIR_HAS_MOLD AND linked_${combination})
    target_link_options(${program} PRIVATE -fuse-ld=mold)
  endif()
  set(linked_${combination} TRUE)
endforeach()
