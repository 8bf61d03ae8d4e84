# The programs in tests/released, built as one project against an installed Weir: those of the manual of 0.7, and those
# that continue the stored applications of a release. This directory does not find Weir, so each release gets only what
# its own find_package call provides.
cmake_minimum_required(VERSION 4.4)
project(released_programs LANGUAGES CXX)
enable_testing()

file(GLOB folders CONFIGURE_DEPENDS RELATIVE ${RELEASES_DIR} ${RELEASES_DIR}/*/programs)
foreach(folder IN LISTS folders)
  add_subdirectory(${RELEASES_DIR}/${folder} ${folder})
endforeach()

# A precompiled header would hide a missing include, except in these programs, which start with the same headers.
set_property(TARGET statistics_0_5 APPEND PROPERTY LINK_LIBRARIES weir::precompiled)
target_compile_options(statistics_0_5 PRIVATE -Werror=invalid-pch)
foreach(program shapes_0_6 shapes_0_7)
  target_precompile_headers(${program} REUSE_FROM statistics_0_5)
endforeach()

# Generating the manual's code would take more than half of the time, so only --full links it.
if(NOT "$ENV{WEIR_TEST_FULL}")
  target_compile_options(manual_0_7 PRIVATE -fsyntax-only)
  return()
endif()

# The manual has several main functions, and declares names of its own that it never defines. It is therefore linked as
# a module, and the test fails only if the loader misses a library or a symbol of Weir.
set_target_properties(manual_0_7 PROPERTIES POSITION_INDEPENDENT_CODE ON)
add_library(manual_module MODULE)
target_link_libraries(manual_module PRIVATE manual_0_7)
target_link_options(manual_module PRIVATE LINKER:--allow-multiple-definition)
add_test(NAME manual_0_7_links COMMAND ldd -r $<TARGET_FILE:manual_module>)
set_tests_properties(manual_0_7_links PROPERTIES FAIL_REGULAR_EXPRESSION "not found;undefined symbol: _Z[A-Z]*4weir")
