weir_add_test(NAME readme.pages COMMAND ${WEIR_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/pages_test.py)

# The C++ blocks of the manual. blocks.cc is rewritten only if its content changes.
file(GLOB_RECURSE pages CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/docs/*.md)
add_custom_command(OUTPUT blocks.cc
  COMMAND ${WEIR_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/extract_blocks.py blocks.cc
  DEPENDS extract_blocks.py manual.py ${PROJECT_SOURCE_DIR}/README.md ${pages} VERBATIM)
add_library(manual_blocks OBJECT ${CMAKE_CURRENT_BINARY_DIR}/blocks.cc)
target_link_libraries(manual_blocks PRIVATE weir::log weir::testing weir::registry_client weir::registry
  weir::export_postgres weir::console)
target_include_directories(manual_blocks PRIVATE ${PROJECT_SOURCE_DIR}/apps/lib/main/include
                           ${PROJECT_SOURCE_DIR}/apps/lib/input/include)
# Examples may leave variables unused, but must not ignore errors.
target_compile_options(manual_blocks PRIVATE -O0 -g0 -Werror=unused-result -Werror=return-type
  $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)  # #line makes g++ treat the blocks as headers
set_target_properties(manual_blocks PROPERTIES EXPORT_COMPILE_COMMANDS OFF)

if(WEIR_BUILD_APPS)
  weir_tests(readme DEPENDS weir::main weir::testing)
  weir_add_test(NAME readme.true COMMAND ${WEIR_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/readme_test.py
                ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  set_tests_properties(readme.true PROPERTIES TIMEOUT 300)
endif()
