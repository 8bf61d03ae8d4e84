# Whole deployments in virtual time (docs/internals/deployment_simulation.md).
add_subdirectory(program)
add_custom_target(simulation DEPENDS session_program simulation_program virtual_time weir)

function(weir_simulation_test name class shard)
  weir_python_test(simulation.${name} simulation_test.${class} TIMEOUT 7200 SKIP "SKIPPED: "
                   ENVIRONMENT WEIR_TEST_SHARD=${shard})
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
