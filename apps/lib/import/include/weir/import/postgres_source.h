#pragma once

#include <weir/import/import.h>

#include <chrono>
#include <memory>
#include <string>

/// @file
/// An import source that reads PostgreSQL. Link `weir::import_postgres`.

namespace weir {

/// The options of `make_postgres_source()`.
struct PostgresSourceOptions {
  /// A libpq connection string or URI. The `PG*` environment variables and `~/.pgpass` apply.
  std::string connection;
  std::string publication = "weir";  ///< The publication, which selects the tables.
  /// A connection attempt, a statement or a silence that takes longer counts as an outage.
  Duration timeout = std::chrono::seconds(60);
  /// The name of the replication slot, which only this import may read. An existing one is taken
  /// over. By default, the name has a random part.
  std::string slot = {};
};

/// Creates a source that copies each table of a publication to the compacted topic
/// `NAME.SCHEMA.TABLE`, and then follows its changes (`docs/reference/import.md`). It connects when
/// an import starts.
std::unique_ptr<ImportSource> make_postgres_source(PostgresSourceOptions options);

}  // namespace weir
