# weir::schemas: Avro, Protobuf and JSON Schema in the wire formats of a schema registry.
pkg_check_modules(weir_pcre2 ${weir_required} IMPORTED_TARGET libpcre2-8>=10.40)
# The .proto parser is in libprotobuf, but Debian has its header in libprotoc-dev.
find_path(WEIR_PROTO_PARSER_INCLUDE_DIR google/protobuf/compiler/parser.h HINTS ${Protobuf_INCLUDE_DIRS}
  ${weir_required})
if(NOT WEIR_PROTO_PARSER_INCLUDE_DIR)
  weir_needs(schemas google/protobuf/compiler/parser.h)
endif()
weir_needs(schemas PkgConfig::weir_pcre2)
file(GLOB schemas_sources CONFIGURE_DEPENDS state/avro/*.cc state/schemas/*.cc)
file(GLOB schemas_headers CONFIGURE_DEPENDS state/include/weir/state/schemas/*.h)
weir_library(schemas DEPENDS state SOURCES ${schemas_sources} HEADERS ${schemas_headers} BASE_DIR state/include
  LINK_PRIVATE protobuf::libprotobuf PkgConfig::weir_pcre2)
target_include_directories(weir_schemas SYSTEM PRIVATE ${WEIR_PROTO_PARSER_INCLUDE_DIR})
