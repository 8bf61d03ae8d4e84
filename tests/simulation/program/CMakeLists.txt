add_executable(simulation_program feeder.cc main.cc oracle.cc pipelines.cc)
target_link_libraries(simulation_program PRIVATE weir::main weir_event_time_graphs PkgConfig::weir_rdkafka)
weir_test_code(simulation_program)
