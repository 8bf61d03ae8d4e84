weir_tests(s3 DEPENDS weir::s3 weir::runtime_testing)

# Starts MinIO for the tests of s3_tests that need it.
if(TARGET s3_tests AND WEIR_TEST_PARTS MATCHES "apps")
  weir_add_test(NAME s3.minio COMMAND ${WEIR_PYTHON} -B -m unittest minio_test WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(s3.minio PROPERTIES TIMEOUT 600 SKIP_REGULAR_EXPRESSION "skipped=" ENVIRONMENT
    "WEIR_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/apps")
endif()
