add_executable(files_program main.cc)
target_link_libraries(files_program PRIVATE weir::main weir_warnings)
weir_compile_program(files_program)
