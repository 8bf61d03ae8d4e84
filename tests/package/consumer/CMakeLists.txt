# A user's project: finds an installed Weir and links two of its components.
cmake_minimum_required(VERSION 3.25)
project(consumer LANGUAGES CXX)

find_package(weir 0.1 REQUIRED COMPONENTS runtime testing)

add_executable(consumer main.cc)
target_link_libraries(consumer PRIVATE weir::runtime weir::testing)
