add_executable(timer_program main.cc)
target_link_libraries(timer_program PRIVATE weir::weir weir_warnings)
weir_compile_program(timer_program)
