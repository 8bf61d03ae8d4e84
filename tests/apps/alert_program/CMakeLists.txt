add_executable(alert_program main.cc)
target_link_libraries(alert_program PRIVATE weir::weir weir_warnings)
weir_compile_program(alert_program)
