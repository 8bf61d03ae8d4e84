# Kafka's own tools and a Kafka broker on directories that Weir wrote. Skipped, with the reason, where there is no
# JRE or where scripts/compat_jars has not fetched Kafka's jars.
foreach(test Files Broker Settings Transactions)
  add_test(NAME compat.${test} COMMAND ${WEIR_PYTHON} -B -m unittest -v compat_test.${test}
           WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(compat.${test} PROPERTIES LABELS compat TIMEOUT 900
    SKIP_REGULAR_EXPRESSION "SKIPPED: "
    ENVIRONMENT "WEIR_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
endforeach()
