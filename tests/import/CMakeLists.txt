if(WEIR_BUILD_APPS)
  foreach(module file_source postgres postgres_continuity postgres_migration postgres_tables postgres_model
                 postgres_surroundings)
    weir_add_test(NAME import.${module} COMMAND ${WEIR_PYTHON} -B -m unittest -v ${module}_test
                  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
    set_tests_properties(import.${module} PROPERTIES TIMEOUT 1200
      SKIP_REGULAR_EXPRESSION "PostgreSQL is not installed" ENVIRONMENT
      "WEIR_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};WEIR_TEST_DATA=${PROJECT_SOURCE_DIR}/tests/data")
  endforeach()
endif()
