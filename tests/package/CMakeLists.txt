# These tests build other projects on an installation. Those lack the flags of an instrumented build.
if(weir_is_instrumented)
  return()
endif()

set(weir_test_prefix ${CMAKE_CURRENT_BINARY_DIR}/prefix)
weir_add_test(NAME install.clean COMMAND ${CMAKE_COMMAND} -E rm -rf ${weir_test_prefix})
weir_add_test(NAME install.prefix COMMAND ${CMAKE_COMMAND} --install ${PROJECT_BINARY_DIR} --prefix ${weir_test_prefix})
weir_add_test(NAME install.samples COMMAND ${CMAKE_COMMAND} --install ${PROJECT_BINARY_DIR} --prefix ${weir_test_prefix}
              --component examples)
set_tests_properties(install.clean install.prefix install.samples PROPERTIES FIXTURES_SETUP installed)
set_tests_properties(install.prefix install.samples PROPERTIES DEPENDS install.clean)

set(tests FindPackage AddSubdirectory)
if(WEIR_BUILD_APPS)
  list(APPEND tests Installation Configuration FetchContent PkgConfig)
endif()
find_program(WEIR_DPKG_SHLIBDEPS dpkg-shlibdeps)
if(WEIR_BUILD_APPS AND WEIR_DPKG_SHLIBDEPS AND PROJECT_IS_TOP_LEVEL)
  list(APPEND tests DebianPackage)
endif()
set(environment WEIR_BUILD_DIR=${PROJECT_BINARY_DIR} WEIR_PREFIX=${weir_test_prefix} CXX=${CMAKE_CXX_COMPILER}
                CMAKE_GENERATOR=${CMAKE_GENERATOR} CMAKE_CXX_COMPILER_LAUNCHER=${CMAKE_CXX_COMPILER_LAUNCHER}
                WEIR_BUILD_TYPE=$<CONFIG> PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/readme)
foreach(test IN LISTS tests)
  weir_python_test(package.${test} package_test.${test} TIMEOUT 3600 ENVIRONMENT ${environment})
  set_tests_properties(package.${test} PROPERTIES FIXTURES_REQUIRED installed COST 800)
endforeach()

if(WEIR_BUILD_APPS)
  weir_add_test(NAME released.programs COMMAND ${CMAKE_CTEST_COMMAND}
    --build-and-test ${PROJECT_SOURCE_DIR}/tests/package/released_programs ${CMAKE_CURRENT_BINARY_DIR}/programs
    --build-generator ${CMAKE_GENERATOR} --build-noclean
    --build-options -DRELEASES_DIR=${PROJECT_SOURCE_DIR}/tests/released -DCMAKE_PREFIX_PATH=${weir_test_prefix}
                    -DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER}
                    -DCMAKE_CXX_COMPILER_LAUNCHER=${CMAKE_CXX_COMPILER_LAUNCHER}
    --test-command ${CMAKE_CTEST_COMMAND} --output-on-failure --no-tests=error)
  set_tests_properties(released.programs PROPERTIES FIXTURES_REQUIRED installed TIMEOUT 2400 COST 900)
endif()
