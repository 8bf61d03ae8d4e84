# The Debian packages (docs/guide/install.md). The install component `libraries` is libweirX.Y, `development` is
# libweir-dev, `programs` and `service` are weir, `parquet` is weir-parquet, and `examples` is weir-examples.

# weir_package_file(COMPONENT SOURCE DESTINATION [install option...]): a file that only the package contains.
function(weir_package_file component source destination)
  cmake_path(GET destination PARENT_PATH directory)
  cmake_path(GET destination FILENAME name)
  install(FILES ${PROJECT_SOURCE_DIR}/${source} DESTINATION ${directory} RENAME ${name} ${ARGN}
          COMPONENT ${component} EXCLUDE_FROM_ALL)
endfunction()

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_DIRECTORY ${PROJECT_BINARY_DIR})
set(CPACK_PACKAGE_CONTACT "The Weir authors" CACHE STRING "Maintainer field of the Debian packages")
set(CPACK_STRIP_FILES ON)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_COMPRESSION_TYPE zstd)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_INSTALL_DEFAULT_DIRECTORY_PERMISSIONS
  OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)

# The libraries have no stable interface, so every package needs those of its own version.
set(libraries "libweir${weir_release} (= ${PROJECT_VERSION})")
set(CPACK_COMPONENTS_ALL libraries development)
set(CPACK_DEBIAN_LIBRARIES_PACKAGE_NAME libweir${weir_release})
set(CPACK_DEBIAN_LIBRARIES_PACKAGE_SECTION libs)
set(CPACK_DEBIAN_LIBRARIES_DESCRIPTION "The shared libraries.")
set(CPACK_DEBIAN_LIBRARIES_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_LIBRARIES_PACKAGE_DEPENDS tzdata)
weir_package_file(libraries LICENSE ${CMAKE_INSTALL_DATADIR}/doc/libweir${weir_release}/copyright)
if(TARGET weir_console)
  weir_package_file(libraries apps/lib/console/web/third_party_licenses.txt
    ${CMAKE_INSTALL_DATADIR}/doc/libweir${weir_release}/third_party_licenses.txt)
endif()

set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_NAME libweir-dev)
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_DEVELOPMENT_DESCRIPTION "C++23 headers, and CMake and pkg-config files.")
# What weirConfig.cmake looks for.
string(JOIN ", " CPACK_DEBIAN_DEVELOPMENT_PACKAGE_DEPENDS
  ${libraries} libboost${Boost_VERSION_MAJOR}.${Boost_VERSION_MINOR}-dev libfmt-dev nlohmann-json3-dev)
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_RECOMMENDS "pkg-config, weir")
# Before 0.3, these files were in the package weir.
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_REPLACES "weir (<< 0.3.0)")
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_BREAKS "weir (<< 0.3.0)")
weir_package_file(development LICENSE ${CMAKE_INSTALL_DATADIR}/doc/libweir-dev/copyright)

if(WEIR_BUILD_APPS)
  list(APPEND CPACK_COMPONENTS_ALL programs service examples)
  # The service has files in /etc, which an installation of `programs` to a prefix must not touch.
  set(CPACK_COMPONENT_PROGRAMS_GROUP programs)
  set(CPACK_COMPONENT_SERVICE_GROUP programs)
  set(CPACK_DEBIAN_PROGRAMS_PACKAGE_NAME weir)
  set(CPACK_DEBIAN_PROGRAMS_PACKAGE_SECTION database)
  set(CPACK_DEBIAN_PROGRAMS_DESCRIPTION "The weir command, and a systemd service that serves Kafka clients.")
  # systemd provides systemd-sysusers.
  set(CPACK_DEBIAN_PROGRAMS_PACKAGE_DEPENDS "${libraries}, systemd-standalone-sysusers | systemd-sysusers")
  set(CPACK_DEBIAN_PROGRAMS_PACKAGE_RECOMMENDS ca-certificates)
  set(CPACK_DEBIAN_PROGRAMS_PACKAGE_SUGGESTS "libweir-dev, weir-examples, weir-parquet")
  set(CPACK_DEBIAN_PROGRAMS_PACKAGE_CONTROL_EXTRA conffiles postinst prerm postrm)
  list(TRANSFORM CPACK_DEBIAN_PROGRAMS_PACKAGE_CONTROL_EXTRA PREPEND ${PROJECT_SOURCE_DIR}/cmake/debian/)
  weir_package_file(programs LICENSE ${CMAKE_INSTALL_DATADIR}/doc/weir/copyright)
  weir_package_file(service cmake/debian/weir.service lib/systemd/system/weir.service)
  weir_package_file(service cmake/debian/weir.sysusers lib/sysusers.d/weir.conf)
  weir_package_file(service cmake/debian/server.properties /etc/weir/server.properties)
  weir_package_file(service cmake/debian/weir.default /etc/default/weir PERMISSIONS OWNER_READ OWNER_WRITE)

  set(CPACK_DEBIAN_EXAMPLES_PACKAGE_NAME weir-examples)
  set(CPACK_DEBIAN_EXAMPLES_PACKAGE_SECTION database)
  set(CPACK_DEBIAN_EXAMPLES_DESCRIPTION "The sample programs, such as word_count and nexmark.")
  set(CPACK_DEBIAN_EXAMPLES_PACKAGE_DEPENDS ${libraries})
  set(CPACK_DEBIAN_EXAMPLES_PACKAGE_RECOMMENDS weir)
  # Before 0.4, these programs were in the package weir.
  set(CPACK_DEBIAN_EXAMPLES_PACKAGE_REPLACES "weir (<< 0.4.0)")
  set(CPACK_DEBIAN_EXAMPLES_PACKAGE_BREAKS "weir (<< 0.4.0)")
  weir_package_file(examples LICENSE ${CMAKE_INSTALL_DATADIR}/doc/weir-examples/copyright)
endif()

if(TARGET weir-parquet)
  list(APPEND CPACK_COMPONENTS_ALL parquet)
  set(CPACK_DEBIAN_PARQUET_PACKAGE_NAME weir-parquet)
  set(CPACK_DEBIAN_PARQUET_PACKAGE_SECTION database)
  set(CPACK_DEBIAN_PARQUET_DESCRIPTION "Lets the weir command and programs read and write Parquet.")
  set(CPACK_DEBIAN_PARQUET_PACKAGE_DEPENDS ${libraries})
  weir_package_file(parquet LICENSE ${CMAKE_INSTALL_DATADIR}/doc/weir-parquet/copyright)
endif()

include(CPack)
