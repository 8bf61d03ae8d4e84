# The programs as a user runs them. Each class that defines test methods is one ctest test.
file(GLOB files CONFIGURE_DEPENDS *_test.py)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${files})
set(tests "")
foreach(file IN LISTS files)
  cmake_path(GET file STEM module)
  file(STRINGS ${file} lines REGEX "^(class |    def test_)")
  foreach(line IN LISTS lines)
    if(line MATCHES "^class ([A-Za-z0-9_]+)")
      set(class ${CMAKE_MATCH_1})
    else()
      list(APPEND tests ${module}.${class})
    endif()
  endforeach()
endforeach()
list(REMOVE_DUPLICATES tests)

foreach(test IN LISTS tests)
  add_test(NAME apps.${test} COMMAND ${WEIR_PYTHON} -B -m unittest ${test}
           WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(apps.${test} PROPERTIES LABELS "apps;rocksdb" TIMEOUT 600
    ENVIRONMENT "WEIR_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};WEIR_TEST_DATA=${PROJECT_SOURCE_DIR}/tests/data")
endforeach()
