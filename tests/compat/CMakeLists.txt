# Tests against Apache Kafka's own tools and brokers. Skipped, with the reason, where there is no JRE or where
# scripts/compat_jars has not fetched Kafka's jars.
function(weir_compat_test name unittest_name)
  weir_python_test(compat.${name} -v ${unittest_name} TIMEOUT 900 SKIP "SKIPPED: ")
endfunction()

foreach(test Files Broker Settings Transactions)
  weir_compat_test(${test} compat_test.${test})
endforeach()

# `weir serve` under each client library; skipped where scripts/compat_clients has not installed it.
foreach(client ConfluentKafka KafkaPython KafkaJs FranzGo)
  weir_compat_test(${client} clients_test.${client})
endforeach()

# Every other NAME_test.py is the test compat.NAME.
file(GLOB modules CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *_test.py)
list(REMOVE_ITEM modules compat_test.py clients_test.py)
list(TRANSFORM modules REPLACE "_test\\.py$" "")
foreach(name IN LISTS modules)
  weir_compat_test(${name} ${name}_test)
endforeach()

# The programs that these tests run, one per file.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
foreach(source IN LISTS sources)
  cmake_path(GET source STEM program)
  add_executable(${program} ${source})
  target_link_libraries(${program} PRIVATE weir::kafka weir::operators weir_test_main)
  weir_test_code(${program})
endforeach()
target_link_libraries(generated PRIVATE weir_event_time_graphs)
