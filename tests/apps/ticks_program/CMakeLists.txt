add_executable(ticks_program main.cc)
target_link_libraries(ticks_program PRIVATE weir::main weir::registry_client weir_shop_protos weir_warnings)
