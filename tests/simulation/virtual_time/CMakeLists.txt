# The supervisor `virtual_time`, and the library that it preloads from beside itself.
add_library(virtual_time_world OBJECT network.cc scheduler.cc)
add_library(virtual_time_library MODULE clocks.cc control.cc descriptors.cc disk.cc locks.cc polling.cc processes.cc
            sockets.cc streams.cc threads.cc turn.cc waiters.cc)
add_executable(virtual_time supervisor.cc)
foreach(target virtual_time_world virtual_time_library virtual_time)
  target_include_directories(${target} PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(${target} PRIVATE weir_warnings ${CMAKE_DL_LIBS})
  # A guard of a static variable would call the replaced functions.
  target_compile_options(${target} PRIVATE -O2 -fno-threadsafe-statics)
  set_target_properties(${target} PROPERTIES POSITION_INDEPENDENT_CODE ON CXX_VISIBILITY_PRESET hidden)
endforeach()
set_target_properties(virtual_time_library PROPERTIES PREFIX "" OUTPUT_NAME virtual_time
                      LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
target_link_libraries(virtual_time_library PRIVATE virtual_time_world)
target_link_libraries(virtual_time PRIVATE virtual_time_world fmt::fmt)
add_dependencies(virtual_time virtual_time_library)
