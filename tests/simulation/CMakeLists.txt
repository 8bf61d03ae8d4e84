# Whole deployments in virtual time (docs/internals/deployment_simulation.md).
add_subdirectory(program)
add_custom_target(simulation DEPENDS session_program simulation_program virtual_time weir)

function(weir_simulation_test name class shard)
  weir_add_test(NAME simulation.${name} COMMAND ${WEIR_PYTHON} -B -m unittest simulation_test.${class}
                WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(simulation.${name} PROPERTIES TIMEOUT 7200 SKIP_REGULAR_EXPRESSION "SKIPPED: "
    ENVIRONMENT "WEIR_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};WEIR_TEST_SHARD=${shard}")
endfunction()

foreach(class Seeds Scenarios Idle Judges Tools)
  if("$ENV{WEIR_TEST_FULL}" AND class MATCHES "Seeds|Scenarios")
    foreach(part RANGE 1 ${weir_full_parts})
      weir_simulation_test(${class}.${part} ${class} ${part}/${weir_full_parts})
    endforeach()
  else()
    weir_simulation_test(${class} ${class} 1/1)
  endif()
endforeach()
