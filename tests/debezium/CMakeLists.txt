weir_tests(debezium DEPENDS weir::schemas weir::operators weir::testing EXCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/net_sales.cc)

if(WEIR_BUILD_APPS)
  add_executable(net_sales net_sales.cc)
  target_link_libraries(net_sales PRIVATE weir::main weir::schemas weir_warnings)
  weir_compile_program(net_sales)
  foreach(module export rows)
    weir_add_test(NAME debezium.${module} COMMAND ${WEIR_PYTHON} -B -m unittest -v ${module}_test
                  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
    set_tests_properties(debezium.${module} PROPERTIES TIMEOUT 600 ENVIRONMENT
      "WEIR_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};WEIR_TEST_DATA=${PROJECT_SOURCE_DIR}/tests/data")
  endforeach()
  set_tests_properties(debezium.rows PROPERTIES SKIP_REGULAR_EXPRESSION "PostgreSQL is not installed")
endif()
