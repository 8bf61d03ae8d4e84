# The tests of whole programs that take the longest. They are in the second tier, whose programs are optimized.

foreach(name postgres postgres_continuity postgres_migration postgres_tables postgres_model postgres_surroundings)
  weir_python_test(import.${name} -v ${name}_test FOLDER import TIMEOUT 1200 SKIP ${weir_without_postgres})
endforeach()
foreach(name postgres postgres_table postgres_failover postgres_model postgres_redrive round_trip)
  weir_python_test(export.${name} -v ${name}_test FOLDER export TIMEOUT 1200 SKIP ${weir_without_postgres})
endforeach()
# One process for all files, so that they can share a browser.
weir_python_test(console.browser discover -p "browser_*test.py" FOLDER console TIMEOUT 1200)
foreach(name IN LISTS weir_long_apps_tests)
  weir_python_test(apps.${name} ${name} FOLDER apps TIMEOUT 1200 LAUNCHER $<TARGET_FILE:virtual_time> 1)
endforeach()
