# weir::import: exactly-once import from sources of your own.
set(import_dir ${PROJECT_SOURCE_DIR}/apps/lib/import)
file(GLOB import_sources CONFIGURE_DEPENDS ${import_dir}/core/*.cc)
weir_library(import DEPENDS runtime SOURCES ${import_sources}
  HEADERS ${import_dir}/include/weir/import/import.h ${import_dir}/include/weir/import/source.h
  BASE_DIR apps/lib/import/include LINK_PRIVATE $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)

# weir::import_postgres: the PostgreSQL source, which shares the connection of the export.
weir_needs(import_postgres weir::export_postgres)
file(GLOB import_postgres_sources CONFIGURE_DEPENDS ${import_dir}/postgres/*.cc)
weir_library(import_postgres DEPENDS import export_postgres SOURCES ${import_postgres_sources}
  HEADERS ${import_dir}/include/weir/import/postgres_source.h
  BASE_DIR apps/lib/import/include LINK_PRIVATE PkgConfig::weir_libpq)
