weir_tests(s3 DEPENDS weir::s3 weir::runtime_testing)

# Starts MinIO for the tests of s3_tests that need it.
if(TARGET s3_tests AND WEIR_TEST_PARTS MATCHES "apps")
  weir_python_test(s3.minio minio_test SKIP "skipped=" ENVIRONMENT PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/apps)
endif()
