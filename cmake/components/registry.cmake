# weir::registry: the schema registry that is stored in the log, and its REST API.
weir_needs(registry weir::schemas)
file(GLOB registry_sources CONFIGURE_DEPENDS apps/lib/registry/*.cc)
file(GLOB registry_headers CONFIGURE_DEPENDS apps/lib/registry/include/weir/registry/*.h)
weir_library(registry DEPENDS schemas server SOURCES ${registry_sources} HEADERS ${registry_headers}
  BASE_DIR apps/lib/registry/include)
