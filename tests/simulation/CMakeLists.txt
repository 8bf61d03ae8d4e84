add_subdirectory(virtual_time)
add_subdirectory(program)
