# weir::main: run_main() and run_files(), on the libraries that the sample programs share.
find_package(CLI11 REQUIRED)
file(GLOB main_sources CONFIGURE_DEPENDS apps/lib/main/*.cc)
weir_library(main DEPENDS weir SOURCES ${main_sources}
  HEADERS apps/lib/main/include/weir/main.h apps/lib/main/include/weir/main/file_format.h
  BASE_DIR apps/lib/main/include LINK_PRIVATE weir_cli TBB::tbb $<BUILD_INTERFACE:CLI11::CLI11>)
set_target_properties(weir_cli PROPERTIES EXPORT_NAME cli)
set_target_properties(weir_cli_base PROPERTIES EXPORT_NAME cli_base)
install(TARGETS weir_cli weir_cli_base EXPORT weirTargets)
