add_executable(session_program main.cc)
target_link_libraries(session_program PRIVATE weir::weir PkgConfig::weir_rdkafka weir_warnings ${CMAKE_DL_LIBS})
weir_compile_program(session_program)
