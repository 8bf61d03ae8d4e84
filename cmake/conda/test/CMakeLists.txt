# The README's program, built against the installed package.
cmake_minimum_required(VERSION 4.4)
project(count_words LANGUAGES CXX)

find_package(weir REQUIRED COMPONENTS main)
add_executable(count_words $ENV{CONDA_PREFIX}/share/weir/examples/count_words.cc)
target_link_libraries(count_words PRIVATE weir::main)
