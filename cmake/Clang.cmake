# A toolchain file: clang 22 with the C++ library of the g++ on PATH. By itself, clang would take the distribution's.
execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE weir_libgcc COMMAND_ERROR_IS_FATAL ANY)
cmake_path(GET weir_libgcc PARENT_PATH weir_gcc_dir)
file(REAL_PATH ${weir_gcc_dir} weir_gcc_dir)
set(CMAKE_CXX_COMPILER clang++-22 --gcc-install-dir=${weir_gcc_dir})
