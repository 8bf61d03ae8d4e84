if(WEIR_BUILD_APPS)
  weir_add_test(NAME import.file_source COMMAND ${WEIR_PYTHON} -B -m unittest -v file_source_test
                WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(import.file_source PROPERTIES TIMEOUT 1200 ENVIRONMENT
    "WEIR_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};WEIR_TEST_DATA=${PROJECT_SOURCE_DIR}/tests/data")
endif()
