# Replays what Kafka Streams recorded (tests/data/streams). There is one file for each family of operators, because each
# instantiates many templates.
find_package(CLI11 REQUIRED)

file(GLOB sources CONFIGURE_DEPENDS *.cc)
add_executable(streams_cases ${sources})
target_include_directories(streams_cases PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(streams_cases PRIVATE weir::operators weir::testing weir::log CLI11::CLI11
                                            nlohmann_json::nlohmann_json weir_warnings)
weir_test_code(streams_cases)

weir_add_test(NAME streams_cases.recorded COMMAND $<TARGET_FILE:streams_cases> tests/data/streams
              WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
weir_add_test(NAME streams_cases.through_app COMMAND $<TARGET_FILE:streams_cases> tests/data/streams --through-app --every 5
              WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
# The program's exit code is 0 for skipped cases.
set_tests_properties(streams_cases.recorded streams_cases.through_app
  PROPERTIES TIMEOUT 600 FAIL_REGULAR_EXPRESSION " [1-9][0-9]* skipped")
weir_python_test(streams_cases.program streams_cases_test ENVIRONMENT WEIR_STREAMS_CASES=$<TARGET_FILE:streams_cases>)
