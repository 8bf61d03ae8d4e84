# weir::registry_client: the client of a remote schema registry.
weir_needs(registry_client weir::schemas weir::http_client)
file(GLOB registry_client_sources CONFIGURE_DEPENDS state/registry/*.cc)
file(GLOB registry_client_headers CONFIGURE_DEPENDS state/include/weir/state/registry/*.h)
weir_library(registry_client DEPENDS schemas http_client SOURCES ${registry_client_sources}
  HEADERS ${registry_client_headers} BASE_DIR state/include LINK_PRIVATE CURL::libcurl)  # for its parser of URLs
# Makes open_schema_registry() use the client.
target_compile_definitions(weir_registry_client INTERFACE WEIR_WITH_REGISTRY_CLIENT)
