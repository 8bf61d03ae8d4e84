# The tests of whole programs that take the longest. They are in the second tier, whose programs are optimized.

# weir_integration_test(FOLDER NAME COMMAND...): the test FOLDER.NAME, which runs in that folder.
function(weir_integration_test folder name)
  weir_add_test(NAME ${folder}.${name} COMMAND ${ARGN} WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/${folder})
  set_tests_properties(${folder}.${name} PROPERTIES TIMEOUT 1200 SKIP_RETURN_CODE 77
    SKIP_REGULAR_EXPRESSION "PostgreSQL is not installed"
    ENVIRONMENT "WEIR_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};WEIR_TEST_DATA=${PROJECT_SOURCE_DIR}/tests/data")
endfunction()
set(unittest ${WEIR_PYTHON} -B -m unittest)

foreach(name postgres postgres_continuity postgres_migration postgres_tables postgres_model postgres_surroundings)
  weir_integration_test(import ${name} ${unittest} -v ${name}_test)
endforeach()
foreach(name postgres postgres_table postgres_failover postgres_model postgres_redrive round_trip)
  weir_integration_test(export ${name} ${unittest} -v ${name}_test)
endforeach()
# One process for all files, so that they can share a browser.
weir_integration_test(console browser ${unittest} discover -p "browser_*test.py")
foreach(name IN LISTS weir_long_apps_tests)
  weir_integration_test(apps ${name} $<TARGET_FILE:virtual_time> 1 ${unittest} ${name})
endforeach()
