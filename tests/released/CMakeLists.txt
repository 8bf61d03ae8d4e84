# One directory per release: programs written against it, its options and data written by it. Never edit them.
file(GLOB releases CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} [0-9]*)
foreach(release IN LISTS releases)
  set(source ${CMAKE_CURRENT_SOURCE_DIR}/${release})
  if(WEIR_BUILD_APPS)
    add_test(NAME released.${release}.data COMMAND ${source}/check-data ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
    set_tests_properties(released.${release}.data PROPERTIES TIMEOUT 300)
    if(EXISTS ${source}/check-surface)
      add_test(NAME released.${release}.surface COMMAND ${source}/check-surface ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
      set_tests_properties(released.${release}.surface PROPERTIES TIMEOUT 300)
    endif()
  endif()
  if(weir_test_prefix)
    add_test(NAME released.${release}.programs COMMAND ${CMAKE_CTEST_COMMAND}
      --build-and-test ${source}/programs ${CMAKE_CURRENT_BINARY_DIR}/${release} --build-generator ${CMAKE_GENERATOR}
      --build-options -DCMAKE_PREFIX_PATH=${weir_test_prefix} -DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER}
                      -DCMAKE_CXX_COMPILER_LAUNCHER=${CMAKE_CXX_COMPILER_LAUNCHER}
      --test-command ${CMAKE_CTEST_COMMAND} --output-on-failure --no-tests=error)
    set_tests_properties(released.${release}.programs PROPERTIES FIXTURES_REQUIRED installed TIMEOUT 1200 COST 900)
  endif()
endforeach()
