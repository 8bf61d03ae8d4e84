# A user's project: finds an installed Weir and links three of its components.
cmake_minimum_required(VERSION 4.4)
project(consumer LANGUAGES CXX)

find_package(weir 0.8 REQUIRED COMPONENTS runtime kafka testing)

add_executable(consumer main.cc)
target_link_libraries(consumer PRIVATE weir::runtime weir::kafka weir::testing)
install(TARGETS consumer)
