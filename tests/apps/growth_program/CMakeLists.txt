add_executable(growth_program main.cc)
target_link_libraries(growth_program PRIVATE weir::weir PkgConfig::weir_rdkafka PkgConfig::weir_rdkafka weir_warnings)
weir_compile_program(growth_program)
