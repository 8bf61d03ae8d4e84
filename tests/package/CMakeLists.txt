if(NOT weir_test_prefix)
  return()
endif()

set(tests FindPackage AddSubdirectory)
if(WEIR_BUILD_APPS)
  list(APPEND tests Installation FetchContent PkgConfig)
endif()
find_program(WEIR_DPKG_SHLIBDEPS dpkg-shlibdeps)
if(WEIR_BUILD_APPS AND WEIR_DPKG_SHLIBDEPS AND PROJECT_IS_TOP_LEVEL)
  list(APPEND tests DebianPackage)
endif()
set(environment WEIR_BUILD_DIR=${PROJECT_BINARY_DIR} WEIR_PREFIX=${weir_test_prefix} CXX=${CMAKE_CXX_COMPILER}
                CMAKE_GENERATOR=${CMAKE_GENERATOR} CMAKE_CXX_COMPILER_LAUNCHER=${CMAKE_CXX_COMPILER_LAUNCHER}
                WEIR_BUILD_TYPE=$<CONFIG> PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/readme)
foreach(test IN LISTS tests)
  add_test(NAME package.${test} COMMAND ${WEIR_PYTHON} -B -m unittest package_test.${test}
           WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(package.${test} PROPERTIES
    FIXTURES_REQUIRED installed TIMEOUT 3600 COST 800 ENVIRONMENT "${environment}")
endforeach()
