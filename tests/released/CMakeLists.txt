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
endforeach()

if(weir_test_prefix)
  add_test(NAME released.programs COMMAND ${CMAKE_CTEST_COMMAND}
    --build-and-test ${PROJECT_SOURCE_DIR}/tests/package/released_programs ${CMAKE_CURRENT_BINARY_DIR}/programs
    --build-generator ${CMAKE_GENERATOR} --build-noclean
    --build-options -DRELEASES_DIR=${CMAKE_CURRENT_SOURCE_DIR} -DCMAKE_PREFIX_PATH=${weir_test_prefix}
                    -DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER} -DWEIR_HAS_MOLD=${WEIR_HAS_MOLD}
                    -DCMAKE_CXX_COMPILER_LAUNCHER=${CMAKE_CXX_COMPILER_LAUNCHER}
    --test-command ${CMAKE_CTEST_COMMAND} --output-on-failure --no-tests=error)
  set_tests_properties(released.programs PROPERTIES FIXTURES_REQUIRED installed TIMEOUT 2400 COST 900)
endif()
