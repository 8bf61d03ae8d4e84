# Where the libraries are, and how programs find them without LD_LIBRARY_PATH (docs/adr/0008).

# Libraries that are never installed are static, so that a program which is built with them needs no other file.
set(weir_library_type SHARED)
if(weir_is_on_demand OR WEIR_DEMO_ONLY)
  set(weir_library_type STATIC)
endif()

# Each release has a folder of its own, so that installing one breaks no program that was linked with another.
set(weir_release ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR})
set(weir_library_dir ${CMAKE_INSTALL_LIBDIR}/weir/${weir_release})
set(CMAKE_LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/lib)
set(CMAKE_BUILD_RPATH ${CMAKE_LIBRARY_OUTPUT_DIRECTORY})
set(CMAKE_INSTALL_RPATH_USE_LINK_PATH ON)  # for dependencies outside the system's folders
file(RELATIVE_PATH weir_libraries_from_programs ${CMAKE_INSTALL_FULL_BINDIR}
     ${CMAKE_INSTALL_FULL_LIBDIR}/weir/${weir_release})

# A compiler that is not the distribution's has a newer C++ library than the system, so that goes beside Weir's own.
# A conda package depends on the library instead.
separate_arguments(weir_compiler_arguments NATIVE_COMMAND "${CMAKE_CXX_COMPILER_ARG1}")
execute_process(COMMAND ${CMAKE_CXX_COMPILER} ${weir_compiler_arguments} -print-file-name=libstdc++.so
                OUTPUT_VARIABLE weir_libstdcxx OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
file(REAL_PATH ${weir_libstdcxx} weir_libstdcxx)
if(weir_libstdcxx MATCHES "^(/usr)?/lib" OR DEFINED ENV{CONDA_BUILD})
  unset(weir_libstdcxx)
else()
  file(MAKE_DIRECTORY ${CMAKE_LIBRARY_OUTPUT_DIRECTORY})
  file(CREATE_LINK ${weir_libstdcxx} ${CMAKE_LIBRARY_OUTPUT_DIRECTORY}/libstdc++.so.6 SYMBOLIC)
endif()

set(weir_hide_templates LINKER:--version-script=${PROJECT_SOURCE_DIR}/cmake/local_symbols.map)

# weir_add_library(TARGET SOURCE...): a library that calls its own copies of templates directly, whatever copies a
# program or another library has.
function(weir_add_library target)
  add_library(${target} ${weir_library_type} ${ARGN})
  # Shared and static libraries get the same compiler arguments, so ccache serves both.
  set_target_properties(${target} PROPERTIES DEFINE_SYMBOL "" POSITION_INDEPENDENT_CODE ON INSTALL_RPATH "$ORIGIN")
  target_link_options(${target} PRIVATE LINKER:-Bsymbolic-functions,--gc-sections ${weir_hide_templates})
  if(NOT weir_is_instrumented)  # clang links a sanitizer's runtime into programs only
    target_link_options(${target} PRIVATE LINKER:--no-undefined)
  endif()
endfunction()
