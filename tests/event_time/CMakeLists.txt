# Generated topologies and their serial reference. tests/compat runs them too.
file(GLOB model_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/model/*.cc)
add_library(weir_event_time_model STATIC ${model_sources})
target_link_libraries(weir_event_time_model PUBLIC weir::operators)
weir_test_code(weir_event_time_model)

if("operators" IN_LIST WEIR_TEST_PARTS)
  file(GLOB main_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/main/*.cc)
  file(GLOB graph_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/graphs/*.cc)
  # Runs them with crashes and growth.
  set(run_sources deployment disturbed_run growing_inputs interrupted_backend)
  list(TRANSFORM run_sources REPLACE "^.+$" "${CMAKE_CURRENT_SOURCE_DIR}/\\0.cc")
  add_library(weir_event_time_runs STATIC ${run_sources})
  target_link_libraries(weir_event_time_runs PUBLIC weir_event_time_model weir::testing weir::log)
  weir_test_code(weir_event_time_runs)
  weir_tests(event_time DEPENDS weir_event_time_runs weir::testing weir::log
             EXCLUDE ${model_sources} ${run_sources} ${main_sources} ${graph_sources})
  if(WEIR_BUILD_APPS)
    weir_tests(event_time/main DEPENDS weir_event_time_runs weir::main weir::registry weir::testing)
    weir_tests(event_time/graphs DEPENDS weir_event_time_runs weir::main weir::testing)
  endif()
endif()
