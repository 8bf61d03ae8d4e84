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

list(SORT releases COMPARE NATURAL)
list(GET releases -1 newest)

# A manual declares names of its own that it never defines, so the linker only reports missing symbols, and the test
# fails for those of Weir. Only with its relocations does the program still list them.
function(link_manual manual)
  file(CONFIGURE OUTPUT empty_main.cc CONTENT "int main() {}\n")
  add_executable(${manual}_linked ${CMAKE_CURRENT_BINARY_DIR}/empty_main.cc)
  target_link_libraries(${manual}_linked PRIVATE ${manual})
  target_link_options(${manual}_linked PRIVATE -no-pie LINKER:--warn-unresolved-symbols,--emit-relocs)
  add_test(NAME ${manual}_linked COMMAND ${CMAKE_NM} --undefined-only $<TARGET_FILE:${manual}_linked>)
  set_tests_properties(${manual}_linked PROPERTIES FAIL_REGULAR_EXPRESSION " _Z[A-Z]*4weir")
endfunction()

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

  # Generating the code of the manuals would take more than half of the time, so only --full links the newest.
  get_target_property(type ${program} TYPE)
  if(type STREQUAL OBJECT_LIBRARY AND "$ENV{WEIR_TEST_FULL}" AND directory STREQUAL ${RELEASES_DIR}/${newest}/programs)
    link_manual(${program})
  elseif(type STREQUAL OBJECT_LIBRARY)
    target_compile_options(${program} PRIVATE -fsyntax-only)
  endif()

  # mold accepts static libraries in any order, so the default linker links each combination once.
  string(MAKE_C_IDENTIFIER "${libraries}" combination)
  if(WEIR_HAS_MOLD AND linked_${combination})
    target_link_options(${program} PRIVATE -fuse-ld=mold)
  endif()
  set(linked_${combination} TRUE)
endforeach()
