weir_tests(registry DEPENDS weir::registry weir::registry_client weir::runtime_testing)

if(WEIR_BUILD_APPS AND "apps" IN_LIST WEIR_TEST_PARTS)
  foreach(case registry_test.Tool registry_test.Rest registry_test.Security registry_test.Cluster
               subjects_test.Subjects formats_test.Formats)
    string(REGEX REPLACE ".*\\." "" class ${case})
    weir_add_test(NAME registry.${class} COMMAND ${WEIR_PYTHON} -B -m unittest ${case}
                  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
    set_tests_properties(registry.${class} PROPERTIES TIMEOUT 600 ENVIRONMENT
      "WEIR_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};WEIR_TEST_DATA=${PROJECT_SOURCE_DIR}/tests/data;PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/apps:${PROJECT_SOURCE_DIR}/tests/export")
  endforeach()
endif()
