set(protos shop/money shop/order shop/tick)
list(TRANSFORM protos REPLACE ".+" "${CMAKE_CURRENT_SOURCE_DIR}/protos/\\0.proto" OUTPUT_VARIABLE proto_files)
list(TRANSFORM protos APPEND .pb.cc OUTPUT_VARIABLE proto_sources)
list(TRANSFORM protos APPEND .pb.h OUTPUT_VARIABLE proto_headers)
add_custom_command(OUTPUT ${proto_sources} ${proto_headers} DEPENDS ${proto_files}
  COMMAND protobuf::protoc --cpp_out=${CMAKE_CURRENT_BINARY_DIR} --proto_path=${CMAKE_CURRENT_SOURCE_DIR}/protos
          ${proto_files})
add_library(weir_shop_protos STATIC ${proto_sources} ${proto_headers})
target_include_directories(weir_shop_protos SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
target_compile_options(weir_shop_protos PRIVATE -O0)
target_link_libraries(weir_shop_protos PUBLIC protobuf::libprotobuf)
add_dependencies(weir_protos weir_shop_protos)

if("components" IN_LIST WEIR_TEST_PARTS)
  weir_tests(schemas DEPENDS weir::schemas weir_shop_protos EXCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/pipeline/main.cc)
endif()

# The program of tests/compat/schemas_test.py.
if(WEIR_BUILD_APPS AND "compat" IN_LIST WEIR_TEST_PARTS)
  add_executable(schema_pipeline pipeline/main.cc)
  target_link_libraries(schema_pipeline PRIVATE weir::weir weir::registry weir::registry_client weir_shop_protos
                        weir_test_main)
  weir_test_code(schema_pipeline)
endif()
