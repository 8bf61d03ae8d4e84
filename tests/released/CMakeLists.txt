# The data and the options. The released programs need an installation, so tests/package builds them.
if(NOT WEIR_BUILD_APPS)
  return()
endif()

file(GLOB releases CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} [0-9]*)
foreach(release IN LISTS releases)
  weir_add_test(NAME released.${release}.data
                COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${release}/check-data ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  set_tests_properties(released.${release}.data PROPERTIES TIMEOUT 300)
endforeach()

weir_add_test(NAME released.0.7.surface COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/0.7/check-surface
              ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${PROJECT_SOURCE_DIR}/CHANGELOG.md)
set_tests_properties(released.0.7.surface PROPERTIES TIMEOUT 300)
