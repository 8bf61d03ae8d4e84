weir_tests(debezium DEPENDS weir::schemas weir::operators weir::testing EXCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/net_sales.cc)

if(WEIR_BUILD_APPS)
  add_executable(net_sales net_sales.cc)
  target_link_libraries(net_sales PRIVATE weir::main weir::schemas weir_warnings)
  weir_compile_program(net_sales)
  weir_python_test(debezium.export -v export_test)
  weir_python_test(debezium.rows -v rows_test SKIP ${weir_without_postgres})
endif()
