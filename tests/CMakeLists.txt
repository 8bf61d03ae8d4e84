find_package(GTest REQUIRED)
include(GoogleTest)

add_library(weir_test_options INTERFACE)
target_include_directories(weir_test_options INTERFACE ${PROJECT_SOURCE_DIR})
target_link_libraries(weir_test_options INTERFACE GTest::gmock GTest::gtest fmt::fmt)
# What is locked in a test is plain to see; the analysis is for the libraries.
target_compile_options(weir_test_options INTERFACE ${WEIR_TEST_OPTIONS} $<$<CXX_COMPILER_ID:Clang>:-Wno-thread-safety>)
# Relative to the project's root, where support/test_main.cc goes before any test.
file(RELATIVE_PATH bin_dir ${PROJECT_SOURCE_DIR} ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
target_compile_definitions(weir_test_options INTERFACE WEIR_TEST_DATA="tests/data" WEIR_BIN_DIR="${bin_dir}")

# main() and GoogleTest's precompiled headers, shared by every test program.
add_library(weir_test_main STATIC support/test_main.cc)
set_source_files_properties(support/test_main.cc PROPERTIES
  COMPILE_DEFINITIONS WEIR_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
target_link_libraries(weir_test_main PRIVATE weir_warnings weir_test_options)
target_precompile_headers(weir_test_main PRIVATE
  <cmake/precompiled.h> <gtest/gtest.h> <gmock/gmock.h> <nlohmann/json.hpp>)

if("runtime" IN_LIST WEIR_TEST_PARTS)
  weir_tests(runtime DEPENDS weir::runtime weir::runtime_testing)
endif()
if("log" IN_LIST WEIR_TEST_PARTS)
  weir_tests(log DEPENDS weir::log weir::runtime_testing)
endif()
if("state" IN_LIST WEIR_TEST_PARTS)
  weir_tests(state DEPENDS weir::state weir::runtime_testing LABELS rocksdb)
endif()
if("operators" IN_LIST WEIR_TEST_PARTS)
  weir_tests(operators DEPENDS weir::operators weir::testing weir::log LABELS rocksdb)
endif()
if(WEIR_BUILD_APPS AND "apps" IN_LIST WEIR_TEST_PARTS)
  add_subdirectory(apps)
endif()
if(WEIR_BUILD_APPS AND "compat" IN_LIST WEIR_TEST_PARTS)
  add_subdirectory(compat)
endif()

# An installation for the tests that build other projects. Those lack the flags of an instrumented build.
if(WEIR_TEST_PARTS MATCHES "package|released" AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize|--coverage")
  set(weir_test_prefix ${CMAKE_CURRENT_BINARY_DIR}/prefix)
  add_test(NAME install.clean COMMAND ${CMAKE_COMMAND} -E rm -rf ${weir_test_prefix})
  add_test(NAME install.prefix COMMAND ${CMAKE_COMMAND} --install ${PROJECT_BINARY_DIR} --prefix ${weir_test_prefix})
  set_tests_properties(install.clean install.prefix PROPERTIES FIXTURES_SETUP installed)
  set_tests_properties(install.prefix PROPERTIES DEPENDS install.clean)
endif()
foreach(part crash scripts package released readme)
  if(part IN_LIST WEIR_TEST_PARTS)
    add_subdirectory(${part})
  endif()
endforeach()
