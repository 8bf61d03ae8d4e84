add_executable(host_program main.cc)
target_link_libraries(host_program PRIVATE weir::weir weir_warnings)
weir_compile_program(host_program)
