add_executable(results_program main.cc)
target_link_libraries(results_program PRIVATE weir::main weir_warnings)
weir_compile_program(results_program)
