# Crashes: kill -9 of a process on the real disk, power cuts in memory.

# Fail points, and the ledgers that say what must have survived. Optimised: the checkers spend their time here.
add_library(weir_crash_support STATIC
  pipeline/kill_switch.cc pipeline/killed_program.cc pipeline/killer_backend.cc pipeline/killer_files.cc
  support/ledger.cc support/log_ledger.cc support/transaction_ledger.cc support/word_pipeline.cc exact/workload.cc
  ../../apps/averages/pipeline.cc ../../apps/averages/price.cc
  ../../apps/word_count/pipeline.cc ../../apps/word_count/words.cc)
target_include_directories(weir_crash_support PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(weir_crash_support PUBLIC weir::log weir::operators weir::testing
                                         PRIVATE GTest::gtest weir_warnings)
weir_compile_fast(weir_crash_support)

add_executable(crash_tests
  kill_test.cc power_cut_test.cc log_kill_test.cc log_power_cut_test.cc session_kill_test.cc session_poison_test.cc
  exact_test.cc transaction_kill_test.cc transaction_power_cut_test.cc killed_process.cc killing.cc support/session_ledger.cc)
target_link_libraries(crash_tests PRIVATE weir_crash_support weir_test_main)
weir_test_code(crash_tests)
weir_register_tests(crash_tests TIMEOUT 1800 LABELS crash rocksdb)

function(weir_program_to_kill name source)
  add_executable(${name} ${source})
  target_link_libraries(${name} PRIVATE weir_crash_support weir_warnings)
  weir_compile_fast(${name})
  add_dependencies(crash_tests ${name})
endfunction()
weir_program_to_kill(crash_pipeline pipeline/main.cc)
weir_program_to_kill(crash_exact exact/main.cc)
weir_program_to_kill(crash_log log_process/main.cc)
weir_program_to_kill(crash_transactions log_process/transactions.cc)
weir_program_to_kill(crash_sessions session_process/main.cc)
weir_program_to_kill(crash_poison session_process/poison.cc)
