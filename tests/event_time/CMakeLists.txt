function(weir_find_sources variable)
  list(TRANSFORM ARGN REPLACE "^.+$" "${CMAKE_CURRENT_SOURCE_DIR}/\\0.cc")
  file(GLOB sources CONFIGURE_DEPENDS ${ARGN})
  set(${variable} ${sources} PARENT_SCOPE)
endfunction()

# Generated graphs, their programs and their serial reference. tests/compat and tests/simulation run them too.
weir_find_sources(graph_sources graphs/deployed graphs/events graphs/generator graphs/graph graphs/program*
                  graphs/reference* graphs/results graphs/row graphs/timing graphs/topics)
add_library(weir_event_time_graphs STATIC ${graph_sources})
target_link_libraries(weir_event_time_graphs PUBLIC weir::operators)
weir_test_code(weir_event_time_graphs)

if("operators" IN_LIST WEIR_TEST_PARTS)
  # Runs them with crashes, growth and deployments.
  weir_find_sources(run_sources deployment interrupted_backend graphs/checks graphs/growing_inputs graphs/reduction
                    graphs/run graphs/service)
  add_library(weir_event_time_runs STATIC ${run_sources})
  target_link_libraries(weir_event_time_runs PUBLIC weir_event_time_graphs weir::testing weir::log)
  weir_test_code(weir_event_time_runs)
  weir_find_sources(folder_sources graphs/* main/*)
  weir_tests(event_time DEPENDS weir_event_time_runs weir::testing weir::log EXCLUDE ${run_sources} ${folder_sources})
  if(WEIR_BUILD_APPS)
    weir_tests(event_time/main DEPENDS weir::main weir::registry weir::testing)
    weir_tests(event_time/graphs DEPENDS weir_event_time_runs weir::main weir::testing
               EXCLUDE ${graph_sources} ${run_sources})
  endif()
endif()
