# Stops if the compiler or its C++ library is too old for Weir's headers. Installed with the package.
include(CheckCXXSourceCompiles)
block(SCOPE_FOR VARIABLES)
  set(CMAKE_REQUIRED_QUIET TRUE)
  set(CMAKE_TRY_COMPILE_TARGET_TYPE STATIC_LIBRARY)
  check_cxx_source_compiles([[
    #include <cstddef>
    #if _GLIBCXX_RELEASE < 16 || (defined(__clang__) && __clang_major__ < 22)
    #error
    #endif]] WEIR_HAS_RECENT_COMPILER)
  if(NOT WEIR_HAS_RECENT_COMPILER)
    unset(WEIR_HAS_RECENT_COMPILER CACHE)
    message(FATAL_ERROR
      "Weir needs g++ 16, or clang 22 with the C++ library of g++ 16, but ${CMAKE_CXX_COMPILER} is "
      "${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION} or uses an older library. Set CXX to a newer compiler, "
      "delete ${CMAKE_BINARY_DIR}/CMakeCache.txt, and configure again. Weir's environment.yml installs g++ 16.")
  endif()
endblock()
