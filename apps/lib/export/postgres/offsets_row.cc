#include "apps/lib/export/postgres/offsets_row.h"

#include <weir/runtime/logger.h>

#include <fmt/core.h>

namespace weir::exporting {

OffsetsRow::OffsetsRow(Connection& connection, TableName table, std::string topic,
                       std::string owner, std::string mode)
    : connection_(connection),
      table_(std::move(table)),
      offsets_{table_.schema, "weir_export_offsets"},
      topic_(std::move(topic)),
      owner_(std::move(owner)),
      mode_(std::move(mode)) {}

// CREATE TABLE IF NOT EXISTS alone would need the privilege even if the table exists.
Status OffsetsRow::create_table_if_missing() {
  WEIR_TRY_ASSIGN(const Rows found, connection_.query("SELECT to_regclass($1)", {offsets_.sql()}));
  if (!found.is_null(0, 0)) {
    return {};
  }
  WEIR_TRY(lock_table_creation(connection_));
  return connection_.execute(fmt::format(
      "CREATE TABLE IF NOT EXISTS {} (table_name text, topic text, owner text NOT NULL, "
      "relation regclass, position jsonb, PRIMARY KEY (table_name, topic))",
      offsets_.sql()));
}

Status OffsetsRow::take_over() {
  WEIR_TRY(create_table_if_missing());
  return connection_.execute(
      fmt::format("INSERT INTO {} (table_name, topic, owner) VALUES ($1, $2, $3) "
                  "ON CONFLICT (table_name, topic) DO UPDATE SET owner = excluded.owner",
                  offsets_.sql()),
      {table_.table, topic_, owner_});
}

Result<std::optional<ExportPosition>> OffsetsRow::lock() {
  WEIR_TRY_ASSIGN(
      const Rows row,
      connection_.query(fmt::format("SELECT owner, position, relation IS NULL OR relation = "
                                    "to_regclass($3), position->>'mode' FROM {} "
                                    "WHERE table_name = $1 AND topic = $2 FOR UPDATE",
                                    offsets_.sql()),
                        {table_.table, topic_, table_.sql()}));
  if (row.size() == 0 || row.text(0, 0) != owner_) {
    return Error(Errc::kFenced,
                 fmt::format("another export of topic {} has taken over table {}, or its row in {} "
                             "was removed; run only one export for each topic and table",
                             topic_, table_.text(), offsets_.text()));
  }
  if (!row.is_true(0, 2)) {
    return Error(
        Errc::kInvalidConfig,
        fmt::format(
            "table {0} was dropped or replaced after topic {1} was exported to it. To "
            "export the topic from its start, run: DELETE FROM {2} WHERE table_name = '{3}'. "
            "To continue where the export stopped, run: UPDATE {2} SET relation = NULL "
            "WHERE table_name = '{3}'",
            table_.text(), topic_, offsets_.sql(), table_.table));
  }
  if (!row.is_null(0, 3) && row.text(0, 3) != mode_) {
    return Error(
        Errc::kInvalidConfig,
        fmt::format("topic {0} was exported to table {1} in mode {2}, but this export has mode "
                    "{3}; pass --mode {2}, or choose another --table. To change the mode and keep "
                    "the rows, run: UPDATE {4} SET position = position - 'mode' "
                    "WHERE table_name = '{5}' AND topic = '{0}'",
                    topic_, table_.text(), row.text(0, 3), mode_, offsets_.sql(), table_.table));
  }
  if (row.is_null(0, 1)) {
    return std::optional<ExportPosition>();
  }
  Result<ExportPosition> position = ExportPosition::from_json(row.text(0, 1));
  if (!position.ok()) {
    return std::move(position).error().with_context(offsets_.text());
  }
  return std::optional(*std::move(position));
}

// TRUNCATE gives a table a new file. So do VACUUM FULL and CLUSTER, but they keep the rows.
Status OffsetsRow::warn_if_truncated() {
  WEIR_TRY_ASSIGN(
      const Rows has_new_file,
      connection_.query(fmt::format("SELECT 1 FROM {} WHERE table_name = $1 AND topic = $2 AND "
                                    "position->>'file' <> pg_relation_filenode(relation)::text",
                                    offsets_.sql()),
                        {table_.table, topic_}));
  if (has_new_file.size() == 0 || has_warned_) {
    return {};
  }
  WEIR_TRY_ASSIGN(const Rows any,
                  connection_.query(fmt::format("SELECT 1 FROM {} LIMIT 1", table_.sql()), {}));
  if (any.size() == 0) {
    has_warned_ = true;
    WEIR_WARN(
        "table {0} was truncated, and the export of topic {1} continues where it stopped. To "
        "export the topic from its start, stop the export and run: TRUNCATE {2}; DELETE FROM "
        "{3} WHERE table_name = '{4}'",
        table_.text(), topic_, table_.sql(), offsets_.sql(), table_.table);
  }
  return {};
}

Status OffsetsRow::store(const ExportPosition& position) {
  has_warned_ = false;
  return connection_.execute(
      fmt::format("UPDATE {} SET position = $3::jsonb || jsonb_build_object('mode', $5::text, "
                  "'file', pg_relation_filenode(to_regclass($4))::text), "
                  "relation = to_regclass($4) WHERE table_name = $1 AND topic = $2",
                  offsets_.sql()),
      {table_.table, topic_, position.to_json(), table_.sql(), mode_});
}

}  // namespace weir::exporting
