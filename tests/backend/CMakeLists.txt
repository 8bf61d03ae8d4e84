weir_tests(backend DEPENDS weir::server weir::runtime_testing)

if(WEIR_BUILD_APPS)
  weir_add_test(NAME backend.cluster COMMAND ${WEIR_PYTHON} -B -m unittest cluster_contract_test
                WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set(environment WEIR_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY} WEIR_TEST_DATA=${PROJECT_SOURCE_DIR}/tests/data
                  PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/apps)
  set_tests_properties(backend.cluster PROPERTIES TIMEOUT 600 ENVIRONMENT "${environment}")
endif()
