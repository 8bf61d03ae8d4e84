# weir::schemas: Avro, Protobuf and JSON Schema in the wire formats of a schema registry.
find_path(WEIR_VALIJSON_INCLUDE_DIR valijson/validator.hpp REQUIRED)
# The .proto parser is in libprotobuf, but Debian has its header in libprotoc-dev.
find_path(WEIR_PROTO_PARSER_INCLUDE_DIR google/protobuf/compiler/parser.h HINTS ${Protobuf_INCLUDE_DIRS} REQUIRED)
file(GLOB schemas_sources CONFIGURE_DEPENDS state/avro/*.cc state/schemas/*.cc)
file(GLOB schemas_headers CONFIGURE_DEPENDS state/include/weir/state/schemas/*.h)
weir_library(schemas DEPENDS state SOURCES ${schemas_sources} HEADERS ${schemas_headers} BASE_DIR state/include
  LINK_PRIVATE protobuf::libprotobuf)
target_include_directories(weir_schemas SYSTEM PRIVATE ${WEIR_VALIJSON_INCLUDE_DIR} ${WEIR_PROTO_PARSER_INCLUDE_DIR})
