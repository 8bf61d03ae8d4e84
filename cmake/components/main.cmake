# weir::main: run_main() and run_files(), on the libraries that the sample programs share.
find_package(CLI11 QUIET)  # the programs require it
if(WEIR_BUILD_APPS)
  set_target_properties(weir_cli PROPERTIES EXPORT_NAME cli)
  set_target_properties(weir_cli_base PROPERTIES EXPORT_NAME cli_base)
  weir_install_library(weir_cli)
  weir_install_library(weir_cli_base)
else()
  # Those libraries without apps/CMakeLists.txt, whose programs have names that the parent project may use.
  weir_needs(main weir::input CLI11::CLI11)
  file(GLOB cli_sources CONFIGURE_DEPENDS apps/lib/cli/*.cc)
  weir_library(cli DEPENDS weir input export console SOURCES ${cli_sources}
    LINK_PRIVATE $<BUILD_INTERFACE:CLI11::CLI11>)
endif()
file(GLOB main_sources CONFIGURE_DEPENDS apps/lib/main/*.cc)
weir_library(main DEPENDS weir export import registry SOURCES ${main_sources}
  HEADERS apps/lib/main/include/weir/main.h
          apps/lib/main/include/weir/main/jobs.h apps/lib/main/include/weir/main/program.h
          apps/lib/main/include/weir/main/replay.h apps/lib/main/include/weir/main/start.h
  BASE_DIR apps/lib/main/include LINK_PRIVATE weir_cli TBB::tbb $<BUILD_INTERFACE:CLI11::CLI11>)
target_link_libraries(weir_main INTERFACE $<LINK_ONLY:weir_cli>)  # a program may use any library that this one loads
target_compile_definitions(weir_main PRIVATE WEIR_VERSION="${PROJECT_VERSION}")
