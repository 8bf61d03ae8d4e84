#include "apps/lib/export/postgres/offsets_row.h"

#include <weir/runtime/logger.h>
#include <weir/runtime/rng.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::exporting {
namespace {

// An owner is "EPOCH:ID". Release 0.3 stored only the id.
std::int64_t epoch_of(const std::string& owner) {
  return owner.find(':') == std::string::npos ? 0 : leading_integer(owner);
}

std::int64_t sum_of_offsets(const std::optional<ExportPosition>& position) {
  std::uint64_t sum = 0;
  for (std::size_t i = 0; position && i < position->partitions.size(); ++i) {
    sum += static_cast<std::uint64_t>(position->partitions[i].next.value());
  }
  return static_cast<std::int64_t>(sum);
}

}  // namespace

OffsetsRow::OffsetsRow(Connection& connection, TableName table, std::string mode,
                       OffsetsState state)
    : connection_(connection),
      table_(std::move(table)),
      offsets_{table_.schema, "weir_export_offsets"},
      mode_(std::move(mode)),
      state_(std::move(state)) {}

Status OffsetsRow::acquire() {
  WEIR_TRY_ASSIGN(Stored row, read(Access::kLock));
  // Taking over after every outage would let two exports fence each other in turn.
  if (state_.owner.empty() || has_lost_takeover(row)) {
    WEIR_TRY(take_over(row));
    WEIR_TRY_ASSIGN(row, read(Access::kLock));
  }
  WEIR_TRY(check(row));
  if (sum_of_offsets(row.state.position) < sum_of_offsets(state_.position)) {
    WEIR_WARN(
        "the stored offsets of topic {} for table {} have moved back, as after a failover that "
        "lost commits; exporting again from there",
        state_.topic, table_.text());
  }
  state_ = std::move(row.state);
  return {};
}

// Behind a pooler, the server can change while the connection stays open.
Status OffsetsRow::confirm(Access access) {
  WEIR_TRY_ASSIGN(const Stored row, read(access));
  if (!has_lost_takeover(row)) {
    WEIR_TRY(check(row));
    if (row.state.position == state_.position) {
      state_.server = row.state.server;
      return {};
    }
  }
  return Error(Errc::kUnavailable,
               fmt::format("{} no longer has this export's last commit, as after a failover",
                           offsets_.text()));
}

Result<OffsetsRow::Stored> OffsetsRow::read(Access access) {
  WEIR_TRY_ASSIGN(
      const Rows server,
      connection_.query("SELECT pg_postmaster_start_time(), to_regclass($1)", {offsets_.sql()}));
  Stored stored{.state = {.topic = state_.topic, .server = server.text(0, 0)},
                .has_offsets_table = !server.is_null(0, 1)};
  if (!stored.has_offsets_table) {
    return stored;
  }
  WEIR_TRY_ASSIGN(
      const Rows row,
      connection_.query(fmt::format("SELECT owner, position, relation IS NULL OR relation = "
                                    "to_regclass($3), position->>'mode', position->>'key_schema' "
                                    "FROM {} WHERE table_name = $1 AND topic = $2 {}",
                                    offsets_.sql(), access == Access::kLock ? "FOR UPDATE" : ""),
                        {table_.table, state_.topic, table_.sql()}));
  if (row.size() == 0) {
    return stored;
  }
  stored.state.owner = row.text(0, 0);
  stored.is_same_relation = row.is_true(0, 2);
  stored.mode = row.text(0, 3);
  stored.state.key_schema = row.text(0, 4);
  if (!row.is_null(0, 1)) {
    Result<ExportPosition> position = ExportPosition::from_json(row.text(0, 1));
    if (!position.ok()) {
      return std::move(position).error().with_context(offsets_.text());
    }
    stored.state.position = *std::move(position);
  }
  return stored;
}

// A later export has a higher epoch. On the same server, a missing row was removed on purpose.
bool OffsetsRow::has_lost_takeover(const Stored& row) const {
  return row.state.server != state_.server && epoch_of(row.state.owner) < epoch_of(state_.owner);
}

Status OffsetsRow::take_over(const Stored& row) {
  // CREATE TABLE IF NOT EXISTS alone would need the privilege even if the table exists.
  if (!row.has_offsets_table) {
    WEIR_TRY(lock_table_creation(connection_, offsets_));
    WEIR_TRY(connection_.execute(fmt::format(
        "CREATE TABLE IF NOT EXISTS {} (table_name text, topic text, owner text NOT NULL, "
        "relation regclass, position jsonb, PRIMARY KEY (table_name, topic))",
        offsets_.sql())));
  }
  if (state_.owner.empty()) {
    // The clock also orders this takeover after those that the server has lost.
    const std::int64_t previous = std::min(epoch_of(row.state.owner), INT64_MAX - 1);
    state_.owner = fmt::format("{}:{}", std::max(previous + 1, system_clock().now()),
                               Rng(entropy_seed()).uuid().to_string());
  }
  return connection_.execute(
      fmt::format("INSERT INTO {} (table_name, topic, owner) VALUES ($1, $2, $3) "
                  "ON CONFLICT (table_name, topic) DO UPDATE SET owner = excluded.owner",
                  offsets_.sql()),
      {table_.table, state_.topic, state_.owner});
}

Status OffsetsRow::check(const Stored& row) const {
  if (row.state.owner != state_.owner) {
    return Error(Errc::kFenced,
                 fmt::format("another export of topic {} has taken over table {}, or its row in {} "
                             "was removed; run only one export for each topic and table",
                             state_.topic, table_.text(), offsets_.text()));
  }
  if (!row.is_same_relation) {
    return Error(
        Errc::kInvalidConfig,
        fmt::format(
            "table {0} was dropped or replaced after topic {1} was exported to it. To "
            "export the topic from its start, run: DELETE FROM {2} WHERE table_name = '{3}'. "
            "To continue where the export stopped, run: UPDATE {2} SET relation = NULL "
            "WHERE table_name = '{3}'",
            table_.text(), state_.topic, offsets_.sql(), table_.table));
  }
  if (!row.mode.empty() && row.mode != mode_) {
    return Error(
        Errc::kInvalidConfig,
        fmt::format("topic {0} was exported to table {1} in mode {2}, but this export has mode "
                    "{3}; pass --mode {2}, or choose another --table. To change the mode and keep "
                    "the rows, run: UPDATE {4} SET position = position - 'mode' "
                    "WHERE table_name = '{5}' AND topic = '{0}'",
                    state_.topic, table_.text(), row.mode, mode_, offsets_.sql(), table_.table));
  }
  return {};
}

// TRUNCATE gives a table a new, empty file. VACUUM FULL and CLUSTER give it one with its rows.
Status OffsetsRow::warn_if_truncated() {
  if (has_warned_) {
    return {};
  }
  WEIR_TRY_ASSIGN(
      const Rows emptied,
      connection_.query(
          fmt::format(
              "SELECT id = relation, id::text, count(*) OVER () FROM {}, LATERAL ("
              "SELECT relation, position->>'file' UNION ALL SELECT key::oid::regclass, "
              "value FROM jsonb_each_text(position->'partition_files')) AS files (id, file) "
              "WHERE table_name = $1 AND topic = $2 AND relation IS NOT NULL AND "
              "file <> pg_relation_filenode(id)::text AND pg_relation_size(id) = 0 "
              "ORDER BY 2 LIMIT 1",
              offsets_.sql()),
          {table_.table, state_.topic}));
  if (emptied.size() == 0) {
    return {};
  }
  has_warned_ = true;
  const std::string part = emptied.integer(0, 2) == 1
                               ? fmt::format(" in partition {}", emptied.text(0, 1))
                               : fmt::format(" in {} partitions", emptied.text(0, 2));
  WEIR_WARN(
      "table {0} was truncated{5}, and the export of topic {1} continues where it stopped. To "
      "export the topic from its start, stop the export and run: TRUNCATE {2}; DELETE FROM "
      "{3} WHERE table_name = '{4}'",
      table_.text(), state_.topic, table_.sql(), offsets_.sql(), table_.table,
      emptied.is_true(0, 0) ? "" : part);
  return {};
}

Status OffsetsRow::store(const ExportPosition& position, const std::string& key_schema) {
  has_warned_ = false;
  state_.position = position;
  state_.key_schema = key_schema;
  return connection_.execute(
      fmt::format(
          "UPDATE {} SET position = $3::jsonb || jsonb_strip_nulls(jsonb_build_object("
          "'mode', $5::text, 'key_schema', nullif($6::text, ''), "
          "'file', pg_relation_filenode(to_regclass($4))::text, 'partition_files', ("
          "SELECT jsonb_object_agg(relid::oid::text, pg_relation_filenode(relid)::text) "
          "FROM pg_partition_tree(to_regclass($4)) WHERE level > 0 AND pg_relation_size(relid) > 0"
          "))), relation = to_regclass($4) WHERE table_name = $1 AND topic = $2",
          offsets_.sql()),
      {table_.table, state_.topic, position.to_json(), table_.sql(), mode_, key_schema});
}

}  // namespace weir::exporting
