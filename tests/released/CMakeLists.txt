# One directory per release: programs written against it, its options and data written by it. Never edit them.
# The programs need an installation, so tests/package builds them.
file(GLOB releases CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} [0-9]*)
foreach(release IN LISTS releases)
  set(source ${CMAKE_CURRENT_SOURCE_DIR}/${release})
  if(WEIR_BUILD_APPS)
    weir_add_test(NAME released.${release}.data COMMAND ${source}/check-data ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
    set_tests_properties(released.${release}.data PROPERTIES TIMEOUT 300)
    if(EXISTS ${source}/check-surface)
      weir_add_test(NAME released.${release}.surface COMMAND ${source}/check-surface ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
      set_tests_properties(released.${release}.surface PROPERTIES TIMEOUT 300)
    endif()
  endif()
endforeach()
