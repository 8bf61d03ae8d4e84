file(GLOB state_sources CONFIGURE_DEPENDS state/*.cc)
weir_tests(avro DEPENDS weir::schemas EXCLUDE ${state_sources})

weir_tests(avro/state DEPENDS weir::schemas weir::operators weir::testing weir::log)
if(TARGET avro_state_tests)
  target_sources(avro_state_tests PRIVATE ../operators/support/app_world.cc)
endif()

# Skipped where scripts/compat_clients has not installed fastavro.
if(TARGET avro_tests AND "apps" IN_LIST WEIR_TEST_PARTS)
  weir_add_test(NAME avro.fastavro WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
                COMMAND ${WEIR_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/fastavro_test.py $<TARGET_FILE:avro_tests>)
  set_tests_properties(avro.fastavro PROPERTIES TIMEOUT 900 SKIP_REGULAR_EXPRESSION "SKIPPED: ")
endif()
