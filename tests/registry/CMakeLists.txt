weir_tests(registry DEPENDS weir::registry weir::registry_client weir::runtime_testing)

if(WEIR_BUILD_APPS AND "apps" IN_LIST WEIR_TEST_PARTS)
  foreach(class Tool Rest Security Cluster)
    add_test(NAME registry.${class} COMMAND ${WEIR_PYTHON} -B -m unittest registry_test.${class}
             WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
    set_tests_properties(registry.${class} PROPERTIES LABELS "registry;apps" TIMEOUT 600 ENVIRONMENT
      "WEIR_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};WEIR_TEST_DATA=${PROJECT_SOURCE_DIR}/tests/data;PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/apps")
  endforeach()
endif()
