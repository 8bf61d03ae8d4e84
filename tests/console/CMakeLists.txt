weir_tests(console DEPENDS weir::console weir::testing)

if(WEIR_BUILD_APPS AND "apps" IN_LIST WEIR_TEST_PARTS)
  # One process for all files, so that they can share a browser.
  weir_add_test(NAME console.browser COMMAND ${WEIR_PYTHON} -B -m unittest discover -p "browser_*test.py"
                WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(console.browser PROPERTIES TIMEOUT 900
    ENVIRONMENT "WEIR_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};WEIR_TEST_DATA=${PROJECT_SOURCE_DIR}/tests/data")
endif()
