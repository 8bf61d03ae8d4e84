weir_tests(export DEPENDS weir::export weir::import weir::runtime_testing)

if(WEIR_BUILD_APPS)
  set(postgres_modules postgres postgres_table postgres_failover postgres_model postgres_redrive round_trip)
  foreach(module files files_redrive ${postgres_modules})
    weir_add_test(NAME export.${module} COMMAND ${WEIR_PYTHON} -B -m unittest -v ${module}_test
                  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
    set_tests_properties(export.${module} PROPERTIES TIMEOUT 600 ENVIRONMENT
      "WEIR_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};WEIR_TEST_DATA=${PROJECT_SOURCE_DIR}/tests/data")
  endforeach()
  list(TRANSFORM postgres_modules PREPEND export.)
  set_tests_properties(${postgres_modules} PROPERTIES SKIP_REGULAR_EXPRESSION "PostgreSQL is not installed")
endif()
