# find_package(weir): lib/cmake/weir of the prefix.
include(CMakePackageConfigHelpers)
set(weir_package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/weir)
if(TARGET weir_schemas)
  set(weir_optional_components schemas registry_client registry export export_postgres s3 console)
endif()

configure_package_config_file(${PROJECT_SOURCE_DIR}/cmake/weirConfig.cmake.in
  ${PROJECT_BINARY_DIR}/weirConfig.cmake INSTALL_DESTINATION ${weir_package_dir})
# Every release builds the programs of all earlier ones (tests/released).
write_basic_package_version_file(${PROJECT_BINARY_DIR}/weirConfigVersion.cmake COMPATIBILITY AnyNewerVersion)
install(EXPORT weirTargets NAMESPACE weir:: DESTINATION ${weir_package_dir})
install(FILES ${PROJECT_BINARY_DIR}/weirConfig.cmake ${PROJECT_BINARY_DIR}/weirConfigVersion.cmake
        DESTINATION ${weir_package_dir})
install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT programs)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/apps/lib/console/monitoring DESTINATION ${CMAKE_INSTALL_DATADIR}/weir
        COMPONENT programs)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/apps/examples DESTINATION ${CMAKE_INSTALL_DATADIR}/weir
        FILES_MATCHING PATTERN "*.cc" PATTERN "*.py" PATTERN __pycache__ EXCLUDE)

if(PROJECT_IS_TOP_LEVEL)
  include(DebianPackages)
endif()
