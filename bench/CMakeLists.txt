# The measurements. Reads internal headers too; RocksDB and Boost's map are what it compares with.
find_package(CLI11 REQUIRED)

file(GLOB sources CONFIGURE_DEPENDS *.cc)
add_executable(weir_bench ${sources} ${PROJECT_SOURCE_DIR}/apps/samples/word_count/pipeline.cc)
weir_compile_fast(weir_bench)
target_include_directories(weir_bench PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(weir_bench PRIVATE weir::runtime weir::server weir::state weir::operators Boost::headers
                                         RocksDB::rocksdb-shared TBB::tbb CLI11::CLI11 nlohmann_json::nlohmann_json
                                         simdjson::simdjson PkgConfig::weir_rdkafka weir::schemas weir_runtime_testing
                                         weir_warnings)

if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/kafka_streams/pipelines.cc)
  add_executable(kafka_pipelines kafka_streams/pipelines.cc)
  weir_compile_fast(kafka_pipelines)
  target_link_libraries(kafka_pipelines PRIVATE weir::kafka weir::operators weir_warnings)
endif()

if(TARGET weir_main)
  add_executable(large_state large_state/main.cc)
  weir_compile_fast(large_state)
  target_link_libraries(large_state PRIVATE weir::main Boost::headers weir_warnings)

  add_subdirectory(ordinary)

  add_executable(service_calls_bench EXCLUDE_FROM_ALL service_calls/main.cc)
  weir_compile_fast(service_calls_bench)
  target_link_libraries(service_calls_bench PRIVATE weir::main weir_warnings)

  add_executable(scale_out_bench EXCLUDE_FROM_ALL scale_out/main.cc)
  weir_compile_fast(scale_out_bench)
  target_link_libraries(scale_out_bench PRIVATE weir::main weir_warnings)
endif()

# Only scripts/bench builds it.
add_executable(growth_bench EXCLUDE_FROM_ALL growth/main.cc)
weir_compile_fast(growth_bench)
target_link_libraries(growth_bench PRIVATE weir::weir fmt::fmt weir_warnings)

if(WEIR_BUILD_TESTS)
  weir_add_test(NAME bench COMMAND ${WEIR_PYTHON} ${PROJECT_SOURCE_DIR}/tests/scripts/bench_test.py $<TARGET_FILE:weir_bench>)
  set_tests_properties(bench PROPERTIES TIMEOUT 600 COST 1000)  # the longest one: it starts first
  if(TARGET weir_main)
    weir_add_test(NAME bench.ordinary COMMAND ${WEIR_PYTHON} ${PROJECT_SOURCE_DIR}/tests/scripts/bench_ordinary_test.py
                                              ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
    set_tests_properties(bench.ordinary PROPERTIES TIMEOUT 600 SKIP_REGULAR_EXPRESSION "SKIPPED: ")
  endif()
endif()
