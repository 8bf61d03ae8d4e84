# weir::schemas: Avro, Protobuf and JSON Schema in the wire formats of a schema registry.
file(GLOB schemas_sources CONFIGURE_DEPENDS state/avro/*.cc state/schemas/*.cc)
file(GLOB schemas_headers CONFIGURE_DEPENDS state/include/weir/state/schemas/*.h)
weir_library(schemas DEPENDS state SOURCES ${schemas_sources} HEADERS ${schemas_headers} BASE_DIR state/include
  LINK_PRIVATE protobuf::libprotobuf)
