# [[=weir::json]] against WEIR_JSON. Only g++ has reflection.
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL GNU OR NOT WEIR_BUILD_APPS)
  return()
endif()

foreach(program trades_by_macro trades_by_reflection)
  add_executable(${program} trades.cc)
  target_link_libraries(${program} PRIVATE weir::main weir::schemas weir_warnings)
  target_compile_options(${program} PRIVATE -O0 -g0)
endforeach()
target_link_libraries(trades_by_reflection PRIVATE weir::reflect)

weir_python_test(reflect.bytes bytes_test.SameBytes)
if(TARGET weir-parquet)
  weir_python_test(reflect.parquet bytes_test.Parquet)
endif()
weir_python_test(reflect.mistakes mistakes_test)
