#include "apps/lib/export/postgres/table.h"

#include "apps/lib/export/core/cell_text.h"

#include <weir/runtime/crc32c.h>

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

namespace weir::exporting {
namespace {

constexpr std::string_view kTableComment = "Created by weir export";

// The first column names the table or a partition if a crash would not keep its rows. The last
// tells whether a trigger can discard rows; bits 1 and 2 of tgtype mean FOR EACH ROW and BEFORE.
constexpr const char* kTableQuery = R"(
WITH tree AS (SELECT $1::regclass AS id UNION SELECT relid FROM pg_partition_tree($1::regclass))
SELECT (SELECT min(id::text) FROM tree JOIN pg_class ON oid = id
        WHERE relkind NOT IN ('r', 'p') OR relpersistence <> 'p'),
       obj_description($1::regclass, 'pg_class'), row_security_active($1::regclass::oid),
       EXISTS (SELECT FROM tree JOIN pg_trigger ON tgrelid = id
               WHERE tgtype & 3 = 3 AND tgenabled <> 'D'))";

// The recursion replaces each domain with its base type.
//
// A default is computed if its parse tree has a keyword such as CURRENT_DATE, or calls a function
// that depends on the time, the session or the data. Being STABLE does not tell: most built-in
// functions of that class, such as jsonb_build_object(), only depend on settings for formatting.
constexpr const char* kColumnsQuery = R"(
WITH RECURSIVE base AS (
  SELECT attnum, atttypid AS type_id, atttypmod AS modifier FROM pg_attribute
  WHERE attrelid = $1::regclass AND attnum > 0 AND NOT attisdropped
  UNION ALL
  SELECT attnum, typbasetype, typtypmod FROM base JOIN pg_type t ON t.oid = type_id
  WHERE typtype = 'd')
SELECT attname, t.typname, modifier, format_type(type_id, modifier),
       atthasdef OR attidentity <> '' OR declared.typdefault IS NOT NULL,
       attidentity <> '' OR tree::text LIKE '%{SQLVALUEFUNCTION%' OR
         expression ~* '[(]''(now|today|tomorrow|yesterday)''::text[)]::(date|time)' OR EXISTS (
         SELECT FROM regexp_matches(tree::text, ':(?:op)?funcid ([0-9]+)', 'g') AS call,
              LATERAL (SELECT * FROM pg_proc WHERE oid = call[1]::oid LIMIT 1) AS called
         WHERE provolatile = 'v' OR provolatile = 's' AND (
           pronamespace <> 'pg_catalog'::regnamespace OR proname ~ '^(current_|age$|pg_)' OR
           pronargs = 0 AND proname !~ '^json')),
       attgenerated <> '', a.attnum = ANY (conkey), attidentity = 'a', expression
FROM base
JOIN pg_type t ON t.oid = type_id AND t.typtype <> 'd'
JOIN pg_attribute a ON attrelid = $1::regclass AND a.attnum = base.attnum
JOIN pg_type declared ON declared.oid = atttypid
LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = a.attnum
LEFT JOIN pg_constraint ON conrelid = attrelid AND contype = 'p',
LATERAL (SELECT coalesce(adbin, declared.typdefaultbin)) AS parsed (tree),
pg_get_expr(tree, attrelid) AS expression
ORDER BY a.attnum)";

struct KnownType {
  std::string_view name;
  ColumnKind kind;
  std::optional<int> limit = {};  // without a type modifier
};
constexpr KnownType kKnownTypes[] = {{"text", ColumnKind::kText},
                                     {"varchar", ColumnKind::kBoundedText},
                                     {"bpchar", ColumnKind::kBoundedText},
                                     {"name", ColumnKind::kBoundedText, 63},
                                     {"char", ColumnKind::kBoundedText, 1},
                                     {"bool", ColumnKind::kBoolean},
                                     {"int2", ColumnKind::kInteger},
                                     {"int4", ColumnKind::kInteger},
                                     {"int8", ColumnKind::kInteger},
                                     {"numeric", ColumnKind::kNumeric},
                                     {"money", ColumnKind::kNumeric, 2},
                                     {"float4", ColumnKind::kReal},
                                     {"float8", ColumnKind::kDouble},
                                     {"json", ColumnKind::kJson},
                                     {"jsonb", ColumnKind::kJson},
                                     {"bytea", ColumnKind::kBytes},
                                     {"date", ColumnKind::kDate, 0},
                                     {"interval", ColumnKind::kInterval},
                                     {"time", ColumnKind::kLocalTime, 6},
                                     {"timetz", ColumnKind::kTime, 6},
                                     {"timestamp", ColumnKind::kLocalTimestamp, 6},
                                     {"timestamptz", ColumnKind::kTimestamp, 6}};

void set_type(Column& column, std::string_view name, const std::string& modifier_text) {
  const auto* const known = std::ranges::find(kKnownTypes, name, &KnownType::name);
  if (known == std::end(kKnownTypes)) {
    return;
  }
  column.kind = known->kind;
  column.limit = known->limit;
  int modifier = -1;
  std::from_chars(modifier_text.data(), modifier_text.data() + modifier_text.size(), modifier);
  if (modifier < 0 || column.kind == ColumnKind::kInterval) {
    return;
  }
  if (column.kind == ColumnKind::kNumeric) {
    // The scale is a signed number of 11 bits.
    column.limit = (((modifier - 4) & 0x7FF) ^ 0x400) - 0x400;
  } else {
    column.limit = column.kind == ColumnKind::kBoundedText ? modifier - 4 : modifier;
  }
}

std::string column_definitions(const std::vector<NewColumn>& columns, std::string_view prefix) {
  std::string sql;
  for (const NewColumn& column : columns) {
    sql += fmt::format("{}{}{} {} {}", sql.empty() ? "" : ", ", prefix,
                       quote_identifier(column.name), column.type, column.constraint);
  }
  return sql;
}

}  // namespace

Result<TableName> TableName::resolve(Connection& connection, const std::string& text) {
  Error invalid(Errc::kInvalidConfig,
                fmt::format("'{}' is not a valid table name; write [SCHEMA.]TABLE as in SQL, "
                            "each with at most {} bytes, in --table",
                            text, kIdentifierBytesMax));
  const Result<Rows> parts = connection.query("SELECT unnest(parse_ident($1))", {text});
  if (!parts.ok()) {
    return parts.error().code() == Errc::kInvalidRecord ? invalid : parts.error();
  }
  TableName name{parts->size() > 1 ? parts->text(0, 0) : "", parts->text(parts->size() - 1, 0)};
  if (parts->size() > 2 || std::max(name.schema.size(), name.table.size()) > kIdentifierBytesMax) {
    return invalid;
  }
  if (name.schema.empty()) {
    WEIR_TRY_ASSIGN(
        const Rows schema,
        connection.query("SELECT coalesce((SELECT nspname FROM pg_class c JOIN pg_namespace n ON "
                         "n.oid = relnamespace WHERE c.oid = to_regclass($1)), current_schema(), "
                         "'public')",
                         {quote_identifier(name.table)}));
    name.schema = schema.text(0, 0);
  }
  return name;
}

std::string column_list(const TableLayout& layout, const std::vector<std::size_t>& columns) {
  std::string sql;
  for (const std::size_t column : columns) {
    sql += (sql.empty() ? "" : ", ") + quote_identifier(layout.columns[column].name);
  }
  return sql;
}

Result<TableLayout> read_layout(Connection& connection, const TableName& name) {
  WEIR_TRY_ASSIGN(const Rows found, connection.query("SELECT to_regclass($1)", {name.sql()}));
  if (found.is_null(0, 0)) {
    return TableLayout();
  }
  WEIR_TRY_ASSIGN(const Rows table, connection.query(kTableQuery, {name.sql()}));
  if (!table.is_null(0, 0)) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("{} is not an ordinary, logged table, so the rows of {} cannot be "
                             "committed with the offsets; run ALTER TABLE {} SET LOGGED if it is "
                             "unlogged, or export to another table",
                             table.text(0, 0), name.text(), table.text(0, 0)));
  }
  WEIR_TRY(connection.execute(fmt::format("LOCK TABLE ONLY {} IN ROW EXCLUSIVE MODE", name.sql())));
  WEIR_TRY_ASSIGN(const Rows rows, connection.query(kColumnsQuery, {name.sql()}));
  TableLayout layout{.exists = true,
                     .was_created_by_export = table.text(0, 1) == kTableComment,
                     .has_row_security = table.is_true(0, 2),
                     .has_before_trigger = table.is_true(0, 3),
                     .columns = {}};
  for (int i = 0; i < rows.size(); ++i) {
    Column column{.name = rows.text(i, 0),
                  .type = rows.text(i, 3),
                  .table_sql = name.sql(),
                  .default_sql = rows.text(i, 9),
                  .has_default = rows.is_true(i, 4),
                  .has_computed_default = rows.is_true(i, 5),
                  .is_generated = rows.is_true(i, 6),
                  .is_fixed_identity = rows.is_true(i, 8),
                  .is_in_primary_key = rows.is_true(i, 7)};
    // The name of an array type is that of its elements behind an underscore.
    const bool is_array = column.type.ends_with("[]");
    set_type(column, rows.text(i, 1).substr(is_array ? 1 : 0), rows.text(i, 2));
    if (is_array) {
      column.element_kind = std::exchange(column.kind, ColumnKind::kArray);
    }
    layout.columns.push_back(std::move(column));
  }
  return layout;
}

Status lock_table_creation(Connection& connection, const TableName& name) {
  // The first key is "weir" in ASCII.
  return connection.execute(
      fmt::format("SELECT pg_advisory_xact_lock(2003134834, {})", crc32c(name.sql()) / 2));
}

Status create_table(Connection& connection, const TableName& name,
                    const std::vector<NewColumn>& columns) {
  WEIR_TRY(lock_table_creation(connection, name));
  return connection.execute(fmt::format("CREATE TABLE {0} ({1}); COMMENT ON TABLE {0} IS '{2}'",
                                        name.sql(), column_definitions(columns, ""),
                                        kTableComment));
}

// Readers queue behind an ALTER TABLE that waits for its lock, so it waits only briefly. The weaker
// lock before it stops no reader or writer, and waits long enough to displace autovacuum.
Status add_columns(Connection& connection, const TableName& name,
                   const std::vector<NewColumn>& columns) {
  const Status added = connection.execute(
      fmt::format("LOCK TABLE {0} IN SHARE UPDATE EXCLUSIVE MODE; SET LOCAL lock_timeout = 250; "
                  "ALTER TABLE {0} {1}; SET LOCAL lock_timeout TO DEFAULT",
                  name.sql(), column_definitions(columns, "ADD COLUMN ")));
  if (added.ok()) {
    return {};
  }
  const Error error = column_error(
      columns.front().name,
      fmt::format("cannot add it ({}); {}, or set --new-members to ignore", added.error().message(),
                  is_retriable(added.error().code()) ? "end long transactions that use the table"
                                                     : "add it yourself"));
  return Error(added.error().code(), error.message());
}

// Integers and floats get the wider type, so that a schema can promote them.
std::string_view type_for(const SchemaField& field) {
  using Type = SchemaField::Type;
  switch (field.type) {
    case Type::kBoolean:
      return "boolean";
    case Type::kInt32:
    case Type::kInt64:
      return "bigint";
    case Type::kFloat:
    case Type::kDouble:
      return "double precision";
    case Type::kDecimal:
      return "numeric";
    case Type::kString:
      return field.scale > 0 ? "interval" : "text";
    case Type::kBytes:
      return "bytea";
    case Type::kUuid:
      return "uuid";
    case Type::kDate:
      return "date";
    case Type::kTime:
      return "time";
    case Type::kTimestamp:
      return "timestamptz";
    case Type::kLocalTimestamp:
      return "timestamp";
    case Type::kJson:
      break;
  }
  return "jsonb";
}

// Only numeric holds every JSON number, and a member that is 5 now can be 5.25 later.
std::string_view type_for(ExportValue::Kind kind) {
  switch (kind) {
    case ExportValue::Kind::kBoolean:
      return "boolean";
    case ExportValue::Kind::kNumber:
      return "numeric";
    case ExportValue::Kind::kNull:
    case ExportValue::Kind::kString:
      return "text";
    case ExportValue::Kind::kObject:
    case ExportValue::Kind::kArray:
      break;
  }
  return "jsonb";
}

Result<std::string> column_name_for(std::string_view member) {
  if (member.empty() || member.find('\0') != std::string_view::npos) {
    return column_error(member, "a column's name cannot be empty or contain a NUL character");
  }
  constexpr std::string_view kReserved[] = {"tableoid", "xmin", "xmax",           "cmin",
                                            "cmax",     "ctid", kRowNumberColumn, kTombstoneColumn};
  if (std::ranges::find(kReserved, member) != std::end(kReserved)) {
    return std::string(member) + "_";
  }
  if (member.size() <= kIdentifierBytesMax) {
    return std::string(member);
  }
  const std::string suffix = fmt::format("_{:08x}", crc32c(member));
  std::size_t kept = kIdentifierBytesMax - suffix.size();
  while ((static_cast<unsigned char>(member[kept]) & 0xC0U) == 0x80U) {
    --kept;
  }
  return std::string(member.substr(0, kept)) + suffix;
}

}  // namespace weir::exporting
