# The compiler of the preset local: $CXX if it is set, otherwise clang, which compiles the tests faster, otherwise g++.
if(NOT CMAKE_CXX_COMPILER AND "$ENV{CXX}" STREQUAL "")
  find_program(weir_clang clang++-22 NO_CACHE)
  if(weir_clang)
    include(${CMAKE_CURRENT_LIST_DIR}/Clang.cmake)
  else()
    set(CMAKE_CXX_COMPILER g++)
  endif()
endif()
