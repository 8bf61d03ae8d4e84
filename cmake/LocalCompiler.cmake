# The compiler of the preset local: $CXX if it is set, otherwise clang, which takes half the time, otherwise g++.
if(NOT CMAKE_CXX_COMPILER AND "$ENV{CXX}" STREQUAL "")
  find_program(CMAKE_CXX_COMPILER NAMES clang++-19 g++)
endif()
