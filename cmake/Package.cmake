# What other projects use: lib/cmake/weir of the prefix for find_package(weir), and lib/pkgconfig.

# weir::precompiled: weir::weir, and each target that links it precompiles the headers of a typical program.
add_library(weir_precompiled INTERFACE)
add_library(weir::precompiled ALIAS weir_precompiled)
set_target_properties(weir_precompiled PROPERTIES EXPORT_NAME precompiled)
target_link_libraries(weir_precompiled INTERFACE weir::weir)
set(weir_precompiled_headers weir/weir.h weir/state/json_serde.h)
if(TARGET weir_main)
  list(APPEND weir_precompiled_headers weir/main.h)
  # As in an installation, so that a target that links only weir::weir can reuse the header.
  target_include_directories(weir_weir INTERFACE $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/apps/lib/main/include>
                             $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/apps/lib/input/include>)
endif()
foreach(header IN LISTS weir_precompiled_headers)
  target_precompile_headers(weir_precompiled INTERFACE "$<$<COMPILE_LANGUAGE:CXX>:<${header}$<ANGLE-R>>")
endforeach()
install(TARGETS weir_precompiled EXPORT weirTargets)

# A parent project needs this rule to export a library that links Weir, even if Weir is not installed.
set(weir_package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/weir)
install(EXPORT weirTargets NAMESPACE weir:: DESTINATION ${weir_package_dir})
if(weir_is_on_demand)
  return()
endif()

include(CMakePackageConfigHelpers)
if(TARGET weir_schemas)
  set(weir_optional_components schemas registry_client registry export export_postgres import import_postgres s3 console)
endif()
if(TARGET weir_main)
  list(APPEND weir_optional_components main)
endif()

include(PkgConfigFiles)
weir_pkg_config_file(weir_weir)
get_property(weir_libraries GLOBAL PROPERTY WEIR_INSTALLED_LIBRARIES)
foreach(target IN LISTS weir_libraries)
  weir_pkg_config_file(${target})
endforeach()
list(TRANSFORM weir_libraries REPLACE "^weir_" "weir::")

# CMake removes its own run path from a program that the user installs, and keeps this one.
target_link_options(weir_runtime INTERFACE "$<INSTALL_INTERFACE:LINKER:-rpath,$<TARGET_FILE_DIR:weir::runtime>>")
if(weir_libstdcxx)
  install(FILES ${weir_libstdcxx} DESTINATION ${weir_library_dir} RENAME libstdc++.so.6 COMPONENT libraries)
  weir_strip_installed(${weir_library_dir}/libstdc++.so.6 libraries)
endif()

configure_package_config_file(${PROJECT_SOURCE_DIR}/cmake/weirConfig.cmake.in
  ${PROJECT_BINARY_DIR}/weirConfig.cmake INSTALL_DESTINATION ${weir_package_dir})
# A program that asks for 0.7 must also find later releases (tests/released).
write_basic_package_version_file(${PROJECT_BINARY_DIR}/weirConfigVersion.cmake COMPATIBILITY AnyNewerVersion)
install(FILES ${PROJECT_BINARY_DIR}/weirConfig.cmake ${PROJECT_BINARY_DIR}/weirConfigVersion.cmake
        ${PROJECT_SOURCE_DIR}/cmake/CheckCompiler.cmake ${PROJECT_SOURCE_DIR}/cmake/ChosenOptimization.cmake
        DESTINATION ${weir_package_dir})
install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT programs)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/apps/lib/console/monitoring DESTINATION ${CMAKE_INSTALL_DATADIR}/weir
        COMPONENT programs)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/apps/examples DESTINATION ${CMAKE_INSTALL_DATADIR}/weir
        FILES_MATCHING PATTERN "*.cc" PATTERN "*.py" PATTERN __pycache__ EXCLUDE)

if(PROJECT_IS_TOP_LEVEL)
  include(DebianPackages)
endif()
