# How tests are compiled and registered.

set(weir_full_parts 16)  # of scripts/test --full

# weir_part_of_test(VARIABLE NAME): the part depends only on the name, so adding a test moves no other one. The shards
# NAME.0, NAME.1 and so on are in consecutive parts.
function(weir_part_of_test variable name)
  set(shard 0)
  if(name MATCHES "^(.+)\\.([0-9]+)$")
    set(name ${CMAKE_MATCH_1})
    set(shard ${CMAKE_MATCH_2})
  endif()
  string(MD5 hash ${name})
  string(SUBSTRING ${hash} 0 6 hash)
  math(EXPR part "(0x${hash} + ${shard}) % ${weir_full_parts} + 1")
  set(${variable} ${part} PARENT_SCOPE)
endfunction()

# weir_add_test(NAME LABEL.NAME COMMAND ...): add_test, for a test that prints its CPU time for scripts/test_report.py.
# Its labels are LABEL and part-N.
function(weir_add_test)
  cmake_parse_arguments(arg "" "NAME;WORKING_DIRECTORY" "COMMAND" ${ARGN})
  if(NOT arg_WORKING_DIRECTORY)
    set(arg_WORKING_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
  endif()
  add_test(NAME ${arg_NAME} COMMAND ${PROJECT_SOURCE_DIR}/tests/support/timed ${arg_COMMAND}
           WORKING_DIRECTORY ${arg_WORKING_DIRECTORY})
  string(REGEX MATCH "^[^.]+" label ${arg_NAME})
  weir_part_of_test(part ${arg_NAME})
  set_tests_properties(${arg_NAME} PROPERTIES LABELS "${label};part-${part}")
  # The long repetitions exceed the usual timeouts. The call is deferred, because the caller sets those afterwards.
  if("$ENV{WEIR_TEST_FULL}")
    cmake_language(EVAL CODE "cmake_language(DEFER CALL set_tests_properties ${arg_NAME} PROPERTIES TIMEOUT 14400)")
  endif()
endfunction()

# weir_python_test(LABEL.NAME ARGUMENT... [FOLDER folder] [TIMEOUT seconds] [SKIP regex] [LAUNCHER command...]
#                  [ENVIRONMENT entry...]): runs python -m unittest in the current folder, or in FOLDER below it. The
# test counts as skipped if its output matches SKIP.
function(weir_python_test name)
  cmake_parse_arguments(arg "" "FOLDER;TIMEOUT;SKIP" "LAUNCHER;ENVIRONMENT" ${ARGN})
  if(NOT arg_TIMEOUT)
    set(arg_TIMEOUT 600)
  endif()
  weir_add_test(NAME ${name} COMMAND ${arg_LAUNCHER} ${WEIR_PYTHON} -B -m unittest ${arg_UNPARSED_ARGUMENTS}
                WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/${arg_FOLDER})
  set(environment WEIR_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY} WEIR_TEST_DATA=${PROJECT_SOURCE_DIR}/tests/data
                  ${arg_ENVIRONMENT})
  # virtual_time exits with 77 on a system that does not support it.
  set_tests_properties(${name} PROPERTIES TIMEOUT ${arg_TIMEOUT} ENVIRONMENT "${environment}" SKIP_RETURN_CODE 77)
  set_property(TEST ${name} PROPERTY SKIP_REGULAR_EXPRESSION ${arg_SKIP})
endfunction()

# weir_test_header(TARGET HEADER LIBRARY...): a precompiled header for tests. clang also compiles its inline functions
# and templates once, into this library, instead of into each test.
function(weir_test_header target header)
  set(source ${PROJECT_SOURCE_DIR}/cmake/precompiled.cc)
  add_library(${target} STATIC EXCLUDE_FROM_ALL ${source})
  target_link_libraries(${target} PUBLIC ${ARGN} PRIVATE weir_warnings weir_test_options)
  target_precompile_headers(${target} PRIVATE <cmake/precompiled.h> ${header})
  if(CMAKE_CXX_COMPILER_ID STREQUAL Clang)
    target_compile_options(${target} PRIVATE -fpch-codegen -ffunction-sections -fdata-sections)
    set_property(SOURCE ${source} PROPERTY COMPILE_OPTIONS -Xclang -building-pch-with-obj)
    # Some of those functions refer to symbols that no library exports.
    target_link_options(${target} INTERFACE LINKER:--gc-sections)
  endif()
endfunction()

# weir_test_code(TARGET): compiled as tests are, with their options and precompiled headers. Call it last.
function(weir_test_code target)
  target_link_libraries(${target} PRIVATE weir_warnings weir_test_options)
  weir_compile_in_groups(${target})
  if(WEIR_SANITIZE AND (target IN_LIST weir_instrumented_tests OR "$ENV{WEIR_TEST_FULL}"))
    target_compile_options(${target} PRIVATE ${weir_sanitizer_options})
  elseif(WEIR_PRECOMPILE)  # the headers are not instrumented
    get_target_property(libraries ${target} LINK_LIBRARIES)
    set(header weir_test_header)
    if(libraries MATCHES "weir::(operators|testing|weir|main);")
      set(header weir_pipeline_test_header)
    endif()
    target_link_libraries(${target} PRIVATE ${header})
    target_precompile_headers(${target} REUSE_FROM ${header})
  endif()
endfunction()

# weir_tests(FOLDER DEPENDS target... [EXCLUDE file...]): one test program from every *_test.cc below tests/FOLDER.
function(weir_tests folder)
  cmake_parse_arguments(arg "" "" "DEPENDS;EXCLUDE" ${ARGN})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/${folder}/*.cc)
  list(REMOVE_ITEM sources ${arg_EXCLUDE} "")
  if(WEIR_TEST_MENTIONS)
    foreach(source IN LISTS sources)
      file(STRINGS ${source} found REGEX "${WEIR_TEST_MENTIONS}" LIMIT_COUNT 1)
      if(source MATCHES "_test\\.cc$" AND NOT found)
        list(REMOVE_ITEM sources ${source})
      endif()
    endforeach()
  endif()
  if(NOT sources)
    return()
  endif()
  string(REPLACE "/" "_" program ${folder}_tests)
  add_executable(${program} ${sources})
  target_link_libraries(${program} PRIVATE ${arg_DEPENDS} weir_test_main)
  weir_test_code(${program})
  weir_register_tests(${program} TIMEOUT 1200)
endfunction()

# weir_register_tests(PROGRAM TIMEOUT seconds): each case of a test program is a test of
# ctest; with WEIR_TEST_SHARDS a process runs a share of the cases (a sanitizer's start costs 0.15 s).
function(weir_register_tests program)
  cmake_parse_arguments(arg "" "TIMEOUT" "" ${ARGN})
  if(NOT WEIR_TEST_SHARDS)
    gtest_discover_tests(${program} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR} NO_PRETTY_VALUES DISCOVERY_TIMEOUT 60
                         PROPERTIES TIMEOUT ${arg_TIMEOUT} LABELS ${program})
    return()
  endif()
  math(EXPR last "${WEIR_TEST_SHARDS} - 1")
  foreach(shard RANGE ${last})
    weir_add_test(NAME ${program}.${shard} COMMAND $<TARGET_FILE:${program}> WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
    set_tests_properties(${program}.${shard} PROPERTIES TIMEOUT 1800
      ENVIRONMENT "GTEST_TOTAL_SHARDS=${WEIR_TEST_SHARDS};GTEST_SHARD_INDEX=${shard}")
  endforeach()
endfunction()
