weir_tests(export DEPENDS weir::export weir::import weir::runtime_testing)

if(WEIR_BUILD_APPS)
  foreach(module files files_redrive)
    weir_add_test(NAME export.${module} COMMAND ${WEIR_PYTHON} -B -m unittest -v ${module}_test
                  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
    set_tests_properties(export.${module} PROPERTIES TIMEOUT 600 ENVIRONMENT
      "WEIR_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};WEIR_TEST_DATA=${PROJECT_SOURCE_DIR}/tests/data")
  endforeach()
endif()
