# Replays what Kafka Streams recorded (tests/data/streams). A program, in the release build too; one
# file for each family of operators, since each makes many nodes from templates.
find_package(CLI11 REQUIRED)

file(GLOB sources CONFIGURE_DEPENDS *.cc)
add_executable(streams_cases ${sources})
target_include_directories(streams_cases PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(streams_cases PRIVATE weir::operators weir::testing weir::log CLI11::CLI11
                                            nlohmann_json::nlohmann_json weir_warnings)
if(WEIR_BUILD_TESTS)
  weir_test_code(streams_cases)
else()
  weir_compile_fast(streams_cases)
endif()

if(WEIR_BUILD_TESTS AND "streams_cases" IN_LIST WEIR_TEST_PARTS)
  add_test(NAME streams_cases.recorded COMMAND streams_cases tests/data/streams
           WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  add_test(NAME streams_cases.through_app COMMAND streams_cases tests/data/streams --through-app --every 5
           WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  add_test(NAME streams_cases.program COMMAND ${WEIR_PYTHON} -B -m unittest streams_cases_test
           WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(streams_cases.recorded streams_cases.through_app streams_cases.program
    PROPERTIES LABELS rocksdb TIMEOUT 600
    ENVIRONMENT "WEIR_STREAMS_CASES=$<TARGET_FILE:streams_cases>")
  # The program's exit code is 0 for skipped cases.
  set_tests_properties(streams_cases.recorded streams_cases.through_app
    PROPERTIES FAIL_REGULAR_EXPRESSION " [1-9][0-9]* skipped")
endif()
