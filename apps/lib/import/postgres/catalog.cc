#include "apps/lib/import/postgres/catalog.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>

namespace weir::importing {
namespace {

// Names appear only inside statements, where the server quotes them.
constexpr const char* kServerNeeds = R"sql(
SELECT need FROM (SELECT) one LEFT JOIN pg_publication p ON p.pubname = $1, LATERAL (VALUES
  (current_setting('wal_level') <> 'logical', 'ALTER SYSTEM SET wal_level = logical;  /* then restart the server */'),
  (NOT EXISTS (SELECT FROM pg_roles WHERE rolname = current_user AND (rolsuper OR rolreplication)
               OR rolname = 'rds_replication' AND pg_has_role(oid, 'USAGE')),
   format('ALTER ROLE %I REPLICATION;', current_user)),
  (p.oid IS NULL, format('CREATE PUBLICATION %I FOR TABLE ... WITH (publish_via_partition_root);'
                         '  /* each table needs a primary key and REPLICA IDENTITY FULL.'
                         ' Or choose an existing publication: %s */', $1,
                         (SELECT coalesce(string_agg(regexp_replace(pubname, '[^[:alnum:]_-]', '?', 'g'), ', '), 'none')
                          FROM pg_publication))),
  (p.oid IS NOT NULL AND NOT EXISTS (SELECT FROM pg_publication_tables WHERE pubname = $1),
   format('ALTER PUBLICATION %I ADD TABLE ...;  /* it has no tables */', $1)),
  (NOT (pubinsert AND pubupdate AND pubdelete AND pubtruncate),
   format('ALTER PUBLICATION %I SET (publish = ''insert, update, delete, truncate'');', $1)),
  (p.oid IS NOT NULL AND NOT pubviaroot AND EXISTS (SELECT FROM pg_get_publication_tables(p.pubname::text) t
                              JOIN pg_class c ON c.oid = t.relid WHERE c.relispartition),
   format('ALTER PUBLICATION %I SET (publish_via_partition_root);', $1))
) needs (is_missing, need) WHERE is_missing)sql";

constexpr const char* kTableNeeds = R"sql(
  SELECT need FROM pg_class root, LATERAL (VALUES
    (i.indrelid IS NULL, format('ALTER TABLE %s ADD PRIMARY KEY (...);', name)),
    (NOT i.indimmediate OR key.is_generated,
     format('ALTER TABLE %s DROP CONSTRAINT %I, ADD PRIMARY KEY (...);  /* not deferrable and not generated */',
            name, (SELECT coalesce(max(conname::text), '') FROM pg_constraint
                   WHERE conrelid = c.oid AND contype = 'p'))),
    (NOT has_schema_privilege(root.relnamespace, 'USAGE'),
     format('GRANT USAGE ON SCHEMA %s TO %I;', root.relnamespace::regnamespace, current_user)),
    (NOT has_table_privilege(root.oid, 'SELECT'),
     format('GRANT SELECT ON %s.%I TO %I;', root.relnamespace::regnamespace, root.relname, current_user)),
    (row_security_active(root.oid), format('ALTER ROLE %I BYPASSRLS;', current_user)),
    (to_jsonb(p) ->> 'pubgencols' = 'n' AND columns.generated IS NOT NULL,
     format('ALTER PUBLICATION %I SET (publish_generated_columns = stored);', p.pubname)),
    (columns.has_virtual,
     format('ALTER PUBLICATION %I DROP TABLE %s;  /* or replace its virtual generated columns */', p.pubname, name)),
    (to_jsonb(r) ->> 'prattrs' IS NOT NULL,
     format('ALTER PUBLICATION %1$I DROP TABLE %2$s; ALTER PUBLICATION %1$I ADD TABLE %2$s;  /* all columns */',
            p.pubname, name))
  ) needs (is_missing, need)
  WHERE root.oid = coalesce(CASE WHEN NOT p.pubviaroot THEN pg_partition_root(c.oid)::oid END, c.oid) AND is_missing
  UNION ALL
  SELECT format('ALTER TABLE %I.%I %s;', s.nspname, l.relname, need)
  FROM pg_class l JOIN pg_namespace s ON s.oid = l.relnamespace, LATERAL (VALUES
    (l.relreplident <> 'f', 'REPLICA IDENTITY FULL'), (l.relpersistence <> 'p', 'SET LOGGED')) needs (is_missing, need)
  WHERE l.oid = ANY (tree.oids) AND l.relkind = 'r' AND is_missing AND NOT columns.has_virtual)sql";

// The stream has no events while a table is unlogged or outside a published schema. A table that
// the publication names cannot be either.
constexpr const char* kTableFacts = R"sql(
SELECT json_build_object(
  'oid', c.oid::int8, 'schema', n.nspname, 'name', c.relname, 'is_partitioned', c.relkind = 'p',
  'row_filter', coalesce(to_jsonb(t) ->> 'rowfilter', ''), 'storage', c.relfilenode::int8,
  'key', coalesce(key.names, '{{}}'), 'key_types', coalesce(key.types, ''), 'key_schemas', coalesce(key.schemas, ''),
  'membership', concat_ws(' ', c.oid, p.oid, p.xmin, coalesce(r.oid::text, concat_ws(' ', c.relfilenode, {},
    (SELECT d.xmin FROM pg_depend d WHERE (classid, objid, objsubid, refclassid) =
       ('pg_class'::regclass, c.oid, 0, 'pg_namespace'::regclass))))),
  'columns', columns.facts, 'column_versions', columns.versions, 'last_filled', coalesce(columns.last_filled, 0),
  'generated', coalesce(columns.generated, ''), 'partitions', tree.facts,
  'type_definitions', ARRAY(
    WITH RECURSIVE used (oid) AS (
      SELECT atttypid FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND atttypid >= 16384
      UNION SELECT inner_type FROM used JOIN pg_type y USING (oid), LATERAL (
        VALUES (y.typbasetype), (y.typelem) UNION ALL SELECT atttypid FROM pg_attribute WHERE attrelid = y.typrelid
        UNION ALL SELECT rngsubtype FROM pg_range WHERE y.oid IN (rngtypid, rngmultitypid)) inside (inner_type)
      WHERE inner_type >= 16384)
    SELECT fact FROM used JOIN pg_type y USING (oid), LATERAL (
      SELECT e.oid, e.enumlabel::text FROM pg_enum e WHERE enumtypid = y.oid
      UNION ALL SELECT attrelid, string_agg(atttypid::text, ' ' ORDER BY attnum) FROM pg_attribute
      WHERE attrelid = y.typrelid GROUP BY 1) facts (id, fact) ORDER BY id),
  'needs', ARRAY({}))
FROM pg_publication p JOIN pg_publication_tables t USING (pubname)
JOIN pg_namespace n ON n.nspname = t.schemaname JOIN pg_class c ON (c.relnamespace, c.relname) = (n.oid, t.tablename)
LEFT JOIN pg_publication_rel r ON (r.prpubid, r.prrelid) = (p.oid, c.oid)
LEFT JOIN pg_index i ON i.indrelid = c.oid AND i.indisprimary,
format('%I.%I', n.nspname, c.relname) name,
LATERAL (
  WITH RECURSIVE parts (oid, version) AS (
    SELECT c.oid, '' UNION ALL SELECT inhrelid, h.xmin::text FROM parts JOIN pg_inherits h ON inhparent = parts.oid
    WHERE c.relkind = 'p')
  SELECT array_agg(oid), coalesce(array_agg(concat_ws(' ', oid, relfilenode, version) ORDER BY oid)
                                  FILTER (WHERE oid <> c.oid), '{{}}')
  FROM parts JOIN pg_class USING (oid)) tree (oids, facts),
LATERAL (
  SELECT array_agg(concat_ws(' ', attname, atttypid, atttypmod, attgenerated) ORDER BY attnum),
         array_agg(a.xmin::text ORDER BY attnum),
         max(attnum) FILTER (WHERE EXISTS (SELECT FROM pg_attribute m WHERE m.attrelid = ANY (tree.oids)
                                           AND m.attname = a.attname AND m.atthasmissing)),
         string_agg(quote_ident(attname), ', ') FILTER (WHERE attgenerated <> ''), bool_or(attgenerated = 'v')
  FROM pg_attribute a WHERE attrelid = c.oid AND attnum > 0
) columns (facts, versions, last_filled, generated, has_virtual),
LATERAL (
  SELECT array_agg(attname ORDER BY place), bool_or(attgenerated <> ''),
         string_agg(quote_ident(attname) || ' ' || CASE WHEN atttypid IN (20, 21, 23) THEN 'integer'
           WHEN atttypid IN (25, 1043) THEN 'text' ELSE format_type(atttypid, atttypmod) END, ', ' ORDER BY place),
         string_agg(DISTINCT opcnamespace::regnamespace::text, ', ')
           FILTER (WHERE opcnamespace <> 'pg_catalog'::regnamespace)
  FROM unnest(i.indkey::int2[], i.indclass::oid[]) WITH ORDINALITY k (number, class, place)
  JOIN pg_attribute ON (attrelid, attnum) = (c.oid, number) JOIN pg_opclass o ON o.oid = class
) key (names, is_generated, types, schemas)
WHERE p.pubname = $1 ORDER BY c.oid)sql";

constexpr const char* kSchemaMembership =
    "(SELECT oid FROM pg_publication_namespace WHERE (pnpubid, pnnspid) = (p.oid, n.oid))";

// From version 18, REPLICA IDENTITY FULL refuses updates unless they are published.
bool has_generated_columns(const Connection& sql) {
  return sql.server_version() >= 18;
}

PublishedTable table_of_facts(const nlohmann::json& facts) {
  PublishedTable table;
  facts.at("oid").get_to(table.oid);
  facts.at("schema").get_to(table.schema);
  facts.at("name").get_to(table.name);
  facts.at("is_partitioned").get_to(table.is_partitioned);
  facts.at("row_filter").get_to(table.row_filter);
  facts.at("key").get_to(table.key);
  facts.at("key_types").get_to(table.key_types);
  facts.at("key_schemas").get_to(table.key_schemas);
  facts.at("generated").get_to(table.generated);
  facts.at("membership").get_to(table.membership);
  facts.at("storage").get_to(table.storage);
  facts.at("columns").get_to(table.columns);
  facts.at("column_versions").get_to(table.column_versions);
  facts.at("last_filled").get_to(table.last_filled);
  facts.at("type_definitions").get_to(table.type_definitions);
  facts.at("partitions").get_to(table.partitions);
  for (std::size_t i = 0; i < table.partitions.size(); ++i) {
    const std::string_view fact = table.partitions[i];
    const std::int64_t storage = exporting::leading_integer(fact.substr(fact.find(' ') + 1));
    if (storage != 0 && storage != exporting::leading_integer(fact)) {
      table.last_rewritten = i + 1;
    }
  }
  return table;
}

}  // namespace

std::string PublishedTable::sql() const {
  return exporting::quote_identifier(schema) + "." + exporting::quote_identifier(name);
}

bool PublishedTable::has_partition(std::uint32_t partition) const {
  return std::ranges::find(partitions, partition, exporting::leading_integer) != partitions.end();
}

Result<std::vector<PublishedTable>> read_publication(Connection& sql,
                                                     const std::string& publication) {
  std::string needs;
  const auto add_need = [&needs](const std::string& need) {
    needs += needs.find(need) == std::string::npos ? "\n  " + need : "";
  };
  WEIR_TRY_ASSIGN(const Rows server, sql.query(kServerNeeds, {publication}));
  for (int i = 0; i < server.size(); ++i) {
    add_need(server.text(i, 0));
  }
  const char* const schemas = sql.server_version() >= 15 ? kSchemaMembership : "0";
  WEIR_TRY_ASSIGN(const Rows rows,
                  sql.query(fmt::format(kTableFacts, schemas, kTableNeeds), {publication}));
  std::vector<PublishedTable> tables;
  for (int i = 0; i < rows.size(); ++i) {
    const nlohmann::json facts = nlohmann::json::parse(rows.text(i, 0));
    for (const nlohmann::json& need : facts.at("needs")) {
      add_need(need.get<std::string>());
    }
    if (needs.empty()) {
      tables.push_back(table_of_facts(facts));
      tables.back().generated.erase(0, has_generated_columns(sql) ? std::string::npos : 0);
    }
  }
  if (!needs.empty()) {
    return Error(Errc::kInvalidConfig,
                 "the database is not ready for an import; as an administrator, run:" + needs);
  }
  return tables;
}

Error as_outage(const Error& unprepared) {
  std::string line = unprepared.message();
  for (std::size_t at = 0; (at = line.find("\n  ", at)) != std::string::npos;) {
    line.erase(at, 2);
  }
  return {Errc::kUnavailable, line};
}

Result<std::vector<SourceColumn>> read_columns(Connection& sql, std::uint32_t table) {
  WEIR_TRY_ASSIGN(
      const Rows rows,
      sql.query("SELECT attname, atttypid FROM pg_attribute WHERE attrelid = $1 AND attnum "
                "> 0 AND NOT attisdropped AND (attgenerated = '' OR $2) ORDER BY attnum",
                {std::to_string(table), has_generated_columns(sql) ? "true" : "false"}));
  std::vector<SourceColumn> columns;
  columns.reserve(static_cast<std::size_t>(rows.size()));
  for (int i = 0; i < rows.size(); ++i) {
    columns.push_back({rows.text(i, 0), static_cast<std::uint32_t>(rows.integer(i, 1))});
  }
  return columns;
}

std::string quote_literal(std::string_view text) {
  std::string quoted = "'";
  for (const char byte : text) {
    quoted.append(byte == '\'' ? 2 : 1, byte);
  }
  return quoted + '\'';
}

}  // namespace weir::importing
