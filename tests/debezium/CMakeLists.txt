weir_tests(debezium DEPENDS weir::schemas weir::operators weir::testing)

if(WEIR_BUILD_APPS)
  weir_add_test(NAME debezium.export COMMAND ${WEIR_PYTHON} -B -m unittest -v export_test
                WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(debezium.export PROPERTIES TIMEOUT 600 ENVIRONMENT
    "WEIR_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};WEIR_TEST_DATA=${PROJECT_SOURCE_DIR}/tests/data")
endif()
