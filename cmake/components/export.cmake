# weir::export: exactly-once export to files and to destinations of your own.
weir_needs(export weir::schemas)
set(export_dir ${PROJECT_SOURCE_DIR}/apps/lib/export)
file(GLOB export_sources CONFIGURE_DEPENDS ${export_dir}/core/*.cc ${export_dir}/files/*.cc)
file(GLOB export_headers CONFIGURE_DEPENDS ${export_dir}/include/weir/export/*.h)
set(export_postgres_header ${export_dir}/include/weir/export/postgres_destination.h)
list(REMOVE_ITEM export_headers ${export_postgres_header})
weir_library(export DEPENDS schemas input_json SOURCES ${export_sources} HEADERS ${export_headers}
  BASE_DIR apps/lib/export/include)

# weir::export_postgres: the PostgreSQL destination.
pkg_check_modules(weir_libpq ${weir_required} IMPORTED_TARGET libpq)
weir_needs(export_postgres PkgConfig::weir_libpq)
file(GLOB export_postgres_sources CONFIGURE_DEPENDS ${export_dir}/postgres/*.cc)
weir_library(export_postgres DEPENDS export SOURCES ${export_postgres_sources} HEADERS ${export_postgres_header}
  BASE_DIR apps/lib/export/include LINK_PRIVATE PkgConfig::weir_libpq)
