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
list(REMOVE_ITEM tests ${weir_long_apps_tests})

# These mostly wait for timeouts, so they run in virtual time (docs/internals/deployment_simulation.md).
set(in_virtual_time follow_outage_test hung_node_test progress_test remote_waits_test session_order_test.Turmoil
    timeouts_test timers_test.ClusterNode timers_test.Connections timers_test.Replication timers_test.Slow)
list(JOIN in_virtual_time "|" in_virtual_time)

foreach(test IN LISTS tests)
  set(launcher "")
  if(test MATCHES "^(${in_virtual_time})")
    set(launcher $<TARGET_FILE:virtual_time> 1)
  endif()
  weir_add_test(NAME apps.${test} COMMAND ${launcher} ${WEIR_PYTHON} -B -m unittest ${test}
                WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(apps.${test} PROPERTIES TIMEOUT 600 SKIP_RETURN_CODE 77
    ENVIRONMENT "WEIR_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};WEIR_TEST_DATA=${PROJECT_SOURCE_DIR}/tests/data")
endforeach()
