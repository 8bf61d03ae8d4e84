# weir::http_client: libcurl for weir::s3 and weir::registry_client. It is apart from weir::runtime, so that other
# programs need no libcurl.
find_package(CURL 7.87 ${weir_required})
weir_needs(http_client CURL::libcurl)
weir_library(http_client DEPENDS runtime SOURCES runtime/http_client/connection_pool.cc
  HEADERS runtime/include/weir/runtime/internal/connection_pool.h BASE_DIR runtime/include LINK_PRIVATE CURL::libcurl)
