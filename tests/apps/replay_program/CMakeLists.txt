add_executable(replay_program main.cc)
target_link_libraries(replay_program PRIVATE weir::main weir_warnings)
weir_compile_program(replay_program)
