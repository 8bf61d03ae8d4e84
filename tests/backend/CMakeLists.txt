weir_tests(backend DEPENDS weir::server weir::runtime_testing PkgConfig::weir_rdkafka)

if(WEIR_BUILD_APPS)
  weir_python_test(backend.cluster cluster_contract_test ENVIRONMENT PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/apps)
endif()
