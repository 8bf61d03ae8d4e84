#pragma once

#include <weir/export/destination.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

/// @file
/// An export destination that writes to PostgreSQL. Link `weir::export_postgres`.

namespace weir {

/// The options of `make_postgres_destination()`.
struct PostgresDestinationOptions {
  /// How records become rows.
  enum class Mode : std::uint8_t {
    kAppend,  ///< One row for each record.
    kUpsert,  ///< One row for each key. A tombstone deletes it.
  };
  /// What happens to a member for which the table has no column.
  enum class NewMembers : std::uint8_t {
    kAdd,     ///< Add a column.
    kReject,  ///< Reject the record.
    kIgnore   ///< Omit the member.
  };

  /// A libpq connection string or URI. The `PG*` environment variables and `~/.pgpass` apply.
  std::string connection;
  /// The table, as `TABLE` or `SCHEMA.TABLE` in SQL. Empty means the topic's name in lower case,
  /// with underscores for dots and hyphens.
  std::string table = {};
  Mode mode = Mode::kAppend;                  ///< How records become rows.
  NewMembers new_members = NewMembers::kAdd;  ///< What happens to a member without a column.
  /// Whether a column may round or truncate a value. Otherwise such a record does not fit.
  bool allow_rounding = false;
  /// Whether the primary key may lack a member of the record's key, so that keys which differ only
  /// in it share a row. Otherwise such a record does not fit.
  bool allow_partial_key = false;
  /// Whether a record that a trigger or a policy discards counts as exported. Otherwise the export
  /// stops.
  bool allow_discards = false;
  /// The prefix of the columns `key`, `partition`, `offset` and `timestamp`.
  std::string metadata_prefix = "_";
  /// How long written records may wait for their commit.
  Duration commit_interval = std::chrono::seconds(1);
  /// A connection attempt or a statement that takes longer counts as an outage.
  Duration timeout = std::chrono::seconds(60);
};

/// Creates a destination that writes to a PostgreSQL table, which it creates if necessary
/// (`docs/reference/export.md`). It connects when an export starts, and then fences any earlier
/// export of the same topic to the same table.
std::unique_ptr<ExportDestination> make_postgres_destination(PostgresDestinationOptions options);

}  // namespace weir
