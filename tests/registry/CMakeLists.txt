weir_tests(registry DEPENDS weir::registry weir::registry_client weir::runtime_testing)

if(WEIR_BUILD_APPS AND "apps" IN_LIST WEIR_TEST_PARTS)
  foreach(case registry_test.Tool registry_test.Rest registry_test.Security registry_test.Cluster
               subjects_test.Subjects formats_test.Formats)
    string(REGEX REPLACE ".*\\." "" class ${case})
    weir_python_test(registry.${class} ${case}
                     ENVIRONMENT PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/apps:${PROJECT_SOURCE_DIR}/tests/export)
  endforeach()
endif()
