# Crashes: kill -9 of a process on the real disk, power cuts in memory.

# Fail points in files, and the one program to kill that tests/compat runs too.
add_library(weir_kill_support STATIC
  pipeline/kill_switch.cc pipeline/killed_program.cc pipeline/killer_files.cc support/transaction_ledger.cc)
target_include_directories(weir_kill_support PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(weir_kill_support PUBLIC weir::log PRIVATE GTest::gtest weir_warnings)
weir_compile_fast(weir_kill_support)
add_executable(crash_transactions log_process/transactions.cc)
target_link_libraries(crash_transactions PRIVATE weir_kill_support weir_warnings)
weir_compile_fast(crash_transactions)
if(NOT "crash" IN_LIST WEIR_TEST_PARTS)
  return()
endif()

# The workloads, and the ledgers that say what must have survived.
add_library(weir_crash_support STATIC
  pipeline/killer_backend.cc support/ledger.cc support/log_ledger.cc support/word_pipeline.cc exact/workload.cc
  ../../apps/samples/averages/pipeline.cc ../../apps/samples/averages/price.cc
  ../../apps/samples/word_count/pipeline.cc)
target_link_libraries(weir_crash_support PUBLIC weir_kill_support weir::operators weir::testing
                                         PRIVATE GTest::gtest weir_warnings)
weir_compile_fast(weir_crash_support)

add_executable(crash_tests
  kill_test.cc power_cut_test.cc log_kill_test.cc log_power_cut_test.cc session_kill_test.cc session_poison_test.cc
  exact_test.cc transaction_kill_test.cc transaction_power_cut_test.cc killed_process.cc killing.cc support/session_ledger.cc)
target_link_libraries(crash_tests PRIVATE weir_crash_support weir::testing weir_test_main)
add_dependencies(crash_tests crash_transactions)
weir_test_code(crash_tests)
weir_register_tests(crash_tests TIMEOUT 1800)

function(weir_program_to_kill name source)
  add_executable(${name} ${source})
  target_link_libraries(${name} PRIVATE weir_crash_support weir::weir weir_warnings)
  weir_compile_program(${name})
  add_dependencies(crash_tests ${name})
endfunction()
weir_program_to_kill(crash_pipeline pipeline/main.cc)
weir_program_to_kill(crash_exact exact/main.cc)
weir_program_to_kill(crash_log log_process/main.cc)
weir_program_to_kill(crash_sessions session_process/main.cc)
weir_program_to_kill(crash_poison session_process/poison.cc)
