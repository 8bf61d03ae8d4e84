# What the project that uses Weir has said about optimization. Installed with the package.

# weir_has_explicit_level(VARIABLE): whether the flags of this directory have an -O option that is not CMake's default.
function(weir_has_explicit_level variable)
  get_directory_property(options COMPILE_OPTIONS)
  string(TOUPPER "CMAKE_CXX_FLAGS_${CMAKE_BUILD_TYPE}" type_flags)
  string(REGEX MATCHALL "-O[^ ]*" levels "${${type_flags}}")
  set(default_CMAKE_CXX_FLAGS_RELEASE -O3)
  set(default_CMAKE_CXX_FLAGS_RELWITHDEBINFO -O2)
  if(" ${CMAKE_CXX_FLAGS};${options}" MATCHES "[ ;:,]-O" OR NOT "${levels}" STREQUAL "${default_${type_flags}}")
    set(${variable} TRUE PARENT_SCOPE)
  else()
    set(${variable} FALSE PARENT_SCOPE)
  endif()
endfunction()

# weir_report_missing_build_type(): the operators are templates, so they are compiled with the program's flags.
function(weir_report_missing_build_type)
  weir_has_explicit_level(is_explicit)
  get_property(is_reported GLOBAL PROPERTY WEIR_HAS_REPORTED_BUILD_TYPE)
  if(NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES AND NOT is_explicit AND NOT is_reported)
    set_property(GLOBAL PROPERTY WEIR_HAS_REPORTED_BUILD_TYPE TRUE)
    message(NOTICE "weir: ${CMAKE_PROJECT_NAME} has no build type, and an unoptimized pipeline is several times "
                   "slower. Configure with -DCMAKE_BUILD_TYPE=Release, or with Debug for a debugger.")
  endif()
endfunction()
