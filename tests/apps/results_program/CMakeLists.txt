add_executable(results_program main.cc)
target_link_libraries(results_program PRIVATE weir::main weir_warnings)
target_compile_options(results_program PRIVATE ${WEIR_TEST_OPTIONS})
