add_executable(files_program main.cc)
target_link_libraries(files_program PRIVATE weir::main weir_warnings)
target_compile_options(files_program PRIVATE ${WEIR_TEST_OPTIONS})
