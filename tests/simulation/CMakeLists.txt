# Whole deployments in virtual time (docs/internals/deployment_simulation.md).
add_subdirectory(program)
add_custom_target(simulation DEPENDS session_program simulation_program virtual_time weir)

foreach(test Seeds Scenarios Idle Judges Tools)
  weir_add_test(NAME simulation.${test} COMMAND ${WEIR_PYTHON} -B -m unittest simulation_test.${test}
                WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(simulation.${test} PROPERTIES TIMEOUT 7200
    SKIP_REGULAR_EXPRESSION "SKIPPED: " ENVIRONMENT "WEIR_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
endforeach()
