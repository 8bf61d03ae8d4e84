#include "apps/lib/import/postgres/catalog.h"

#include <weir/runtime/crc32c.h>
#include <weir/runtime/json_text.h>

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
                         '  /* or choose an existing publication: %s */', $1,
                         (SELECT coalesce(string_agg(regexp_replace(pubname, '[^[:alnum:]_-]', '?', 'g'), ', '), 'none')
                          FROM pg_publication))),
  (NOT (pubinsert AND pubupdate AND pubdelete AND pubtruncate),
   format('ALTER PUBLICATION %I SET (publish = ''insert, update, delete, truncate'');', $1))
) needs (is_missing, need) WHERE is_missing)sql";

// The stream ignores row security, so a copy must see every published row. With REPLICA IDENTITY
// FULL, the server refuses updates under a column list, and from version 18 also with a generated
// column that is not published.
constexpr const char* kTableNeeds = R"sql(
  SELECT need FROM (VALUES
    (NOT p.pubviaroot AND (c.relkind = 'p' OR c.relispartition),
     CASE WHEN EXISTS (SELECT FROM pg_publication_rel x JOIN pg_class l ON l.oid = prrelid WHERE prpubid = p.oid
                       AND l.relispartition AND coalesce(to_jsonb(x) ->> 'prattrs', to_jsonb(x) ->> 'prqual') IS NOT NULL)
     THEN 'CREATE PUBLICATION ... WITH (publish_via_partition_root);  /* give each partitioned table the column list '
          'and the row filter of its partitions, which this option ignores */'
     ELSE format('ALTER PUBLICATION %I SET (publish_via_partition_root);', p.pubname) END),
    (NOT i.indimmediate OR key.is_generated,
     format('ALTER TABLE %s DROP CONSTRAINT %I, ADD PRIMARY KEY (...);  /* not deferrable and not generated */',
            name, coalesce(pk.conname, ''))),
    (NOT has_schema_privilege(n.oid, 'USAGE'), format('GRANT USAGE ON SCHEMA %I TO %I;', n.nspname, current_user)),
    (NOT columns.has_readable,
     format('GRANT SELECT %sON %s TO %I;', CASE WHEN r.list IS NOT NULL THEN '(' || columns.names || ') ' END,
            name, current_user)),
    (columns.has_readable AND key.unreadable IS NOT NULL,
     format('GRANT SELECT (%s) ON %s TO %I;  /* the key; or remove the table from the publication */',
            key.unreadable, name, current_user)),
    (row_security_active(c.oid) AND (policies.is_restrictive OR policies.shows_all IS NOT TRUE),
     CASE WHEN policies.is_restrictive THEN format('ALTER ROLE %I BYPASSRLS;', current_user)
     ELSE format('CREATE POLICY %I ON %s FOR SELECT TO %I USING (true);', 'import_' || current_user, name, current_user)
     END || '  /* replication ignores row security; only a row filter of the publication hides rows */'),
    (to_jsonb(p) ->> 'pubgencols' = 'n' AND c.relreplident = 'f' AND r.list IS NULL AND columns.has_stored,
     format('ALTER PUBLICATION %I SET (publish_generated_columns = stored);', p.pubname))
  ) needs (is_missing, need) WHERE is_missing
  UNION ALL
  SELECT format('ALTER TABLE %I.%I %s;', s.nspname, l.relname, need)
  FROM pg_class l JOIN pg_namespace s ON s.oid = l.relnamespace, LATERAL (VALUES
    (i.indrelid IS NOT NULL AND NOT CASE l.relreplident WHEN 'f' THEN NOT columns.has_virtual WHEN 'd' THEN i.indisprimary
       ELSE EXISTS (SELECT FROM pg_index x WHERE x.indrelid = l.oid AND x.indisreplident AND key.names <@ ARRAY(
         SELECT attname FROM pg_attribute WHERE attrelid = l.oid AND attnum = ANY ((x.indkey::int2[])[0:x.indnkeyatts - 1]))) END,
     CASE WHEN i.indisprimary THEN 'REPLICA IDENTITY DEFAULT' ELSE 'REPLICA IDENTITY USING INDEX ...' END),
    (l.relpersistence <> 'p', 'SET LOGGED')) needs (is_missing, need)
  WHERE l.oid = ANY (tree.oids) AND l.relkind = 'r' AND is_missing
  UNION ALL
  SELECT format('ALTER TABLE %s DETACH PARTITION %s;  /* a foreign table has no events */', inhparent::regclass,
                l.oid::regclass)
  FROM pg_class l JOIN pg_inherits ON inhrelid = l.oid WHERE l.oid = ANY (tree.oids) AND l.relkind = 'f')sql";

// A publication gets only the inheritance children that exist when their parent is added. They do
// not inherit its key, without which the server would refuse their updates once they are published.
constexpr const char* kChildNeeds = R"sql(
  WITH RECURSIVE heirs (oid) AS (SELECT c.oid UNION SELECT inhrelid FROM heirs JOIN pg_inherits ON inhparent = heirs.oid)
  SELECT CASE WHEN l.relkind = 'f' THEN format('ALTER FOREIGN TABLE %s NO INHERIT ...;  /* it has no events */', child)
    ELSE concat_ws(' ', CASE WHEN l.relpersistence = 'u' THEN format('ALTER TABLE %s SET LOGGED;', child) END,
      CASE WHEN l.relreplident = 'd' AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = l.oid AND indisprimary) THEN
        format('ALTER TABLE %s %s;', child, coalesce('ADD PRIMARY KEY (' ||
          (SELECT string_agg(quote_ident(k), ', ') FROM unnest(key.names) k) || ')', 'REPLICA IDENTITY FULL')) END,
      CASE WHEN NOT p.puballtables THEN format('ALTER PUBLICATION %I ADD TABLE ONLY %s%s%s;', p.pubname, child,
        CASE WHEN r.list IS NOT NULL THEN ' (' || columns.names || ')' END,
        CASE WHEN r.filter IS NOT NULL THEN ' WHERE (...)' END) END) END
  FROM heirs JOIN pg_class l USING (oid) JOIN pg_namespace s ON s.oid = l.relnamespace,
    format('%I.%I', s.nspname, l.relname) child
  WHERE l.relpersistence <> 't' AND l.oid NOT IN (SELECT oid FROM members UNION ALL TABLE excepted)
  ORDER BY l.oid LIMIT 5)sql";

// It avoids pg_publication_tables, which locks tables. The stream has no events while a table is
// unlogged or outside a published schema. A table that the publication names cannot be either.
constexpr const char* kTableFacts = R"sql(
PREPARE weir_tables (name, oid) AS
WITH excepted AS MATERIALIZED (
  SELECT prrelid FROM pg_publication p JOIN pg_publication_rel x ON prpubid = p.oid
  WHERE p.pubname = $1 AND (to_jsonb(x) ->> 'prexcept')::bool),
members AS MATERIALIZED (
  SELECT c.oid, in_schema FROM pg_publication p, pg_class c, LATERAL (SELECT {}) s (in_schema)
  WHERE p.pubname = $1 AND c.relkind IN ('r', 'p') AND c.relpersistence = 'p' AND c.oid >= 16384
  AND (puballtables OR in_schema > 0 OR (p.oid, c.oid) IN (SELECT prpubid, prrelid FROM pg_publication_rel))
  AND c.oid NOT IN (TABLE excepted) AND NOT (c.relispartition AND EXISTS (TABLE excepted) AND EXISTS (
    SELECT FROM pg_partition_ancestors(c.oid) WHERE relid::oid IN (TABLE excepted))))
SELECT json_build_object(
  'oid', c.oid::int8, 'schema', n.nspname, 'name', c.relname, 'is_partitioned', c.relkind = 'p',
  'is_restricted', NOT has_table_privilege(c.oid, 'SELECT'),
  'refuses_full_identity', columns.has_virtual OR (columns.has_stored AND to_jsonb(p) ? 'pubgencols') OR EXISTS (
    SELECT FROM pg_publication_rel x WHERE prrelid = ANY (tree.oids) AND to_jsonb(x) ->> 'prattrs' IS NOT NULL),
  'policies', (SELECT string_agg(oid || ' ' || xmin::text, ',' ORDER BY oid) FROM pg_policy WHERE polrelid = c.oid),
  'row_filter', CASE WHEN r.filter IS NOT NULL THEN r.oid::int8 END, 'storage', c.relfilenode::int8,
  'key', key.names, 'key_types', key.types, 'key_schemas', key.schemas, 'key_record', key.record,
  'key_is_loose', key.is_loose, 'key_is_ambiguous', key.is_ambiguous,
  'key_constraint', coalesce(pk.oid, i.indexrelid)::int8,
  'membership', concat_ws(' ', c.oid, p.oid, p.xmin, coalesce(r.oid::text, concat_ws(' ', '@', in_schema,
    (SELECT d.xmin FROM pg_depend d WHERE (classid, objid, objsubid, refclassid) =
       ('pg_class'::regclass, c.oid, 0, 'pg_namespace'::regclass))))),
  'columns', columns.facts, 'forms', columns.forms, 'column_versions', columns.versions,
  'last_filled', columns.last_filled, 'streamed', columns.streamed, 'omitted', columns.omitted,
  'partitions', tree.facts, 'types', types.facts, 'money_scale', types.money_scale, 'needs', ARRAY({}),
  'child_needs', CASE WHEN c.relhassubclass AND c.relkind = 'r' THEN ARRAY({}) END)
FROM members JOIN pg_class c USING (oid) JOIN pg_namespace n ON n.oid = c.relnamespace
JOIN pg_publication p ON p.pubname = $1
LEFT JOIN LATERAL (
  SELECT oid, string_to_array(translate(to_jsonb(x) ->> 'prattrs', '[],', ''), ' ')::int2[],
         CASE WHEN in_schema IS NULL THEN to_jsonb(x) ->> 'prqual' END
  FROM pg_publication_rel x WHERE (prpubid, prrelid) = (p.oid, c.oid) LIMIT 1) r (oid, list, filter) ON true
LEFT JOIN LATERAL (
  SELECT * FROM pg_index WHERE indrelid = c.oid AND (indisprimary OR indisreplident)
  AND (r.list IS NULL OR (indkey::int2[])[0:indnkeyatts - 1] <@ r.list) ORDER BY indisprimary DESC LIMIT 1) i ON true
LEFT JOIN pg_constraint pk ON (pk.conrelid, pk.conindid, pk.contype) = (c.oid, i.indexrelid, 'p'),
format('%I.%I', n.nspname, c.relname) name,
LATERAL (
  WITH RECURSIVE parts (oid, version) AS (
    SELECT c.oid, c.xmin UNION ALL SELECT inhrelid, h.xmin FROM parts JOIN pg_inherits h ON inhparent = parts.oid
    WHERE c.relkind = 'p')
  SELECT array_agg(oid), json_agg((
    SELECT json_build_array(l.oid::int8, relfilenode::int8, version::text::int8, y.xmin <> version)
    FROM pg_class l JOIN pg_type y ON y.oid = reltype WHERE l.oid = parts.oid) ORDER BY oid) FILTER (WHERE oid <> c.oid)
  FROM parts) tree (oids, facts),
LATERAL (
  SELECT array_agg(concat_ws(' ', attname, atttypid, atttypmod, attgenerated) ORDER BY attnum),
         array_agg(CASE WHEN is_streamed AND is_readable THEN concat_ws(' ', attname,
           CASE atttypid WHEN 1043 THEN 25 ELSE atttypid END, attgenerated) ELSE '' END ORDER BY attnum),
         array_agg(a.xmin::text ORDER BY attnum),
         max(attnum) FILTER (WHERE attisdropped OR is_streamed AND is_readable AND EXISTS (
           SELECT FROM pg_attribute m WHERE m.attrelid = ANY (tree.oids) AND m.attname = a.attname AND m.atthasmissing)),
         json_agg(json_build_array(attname, atttypid::int8, NOT is_readable) ORDER BY attnum) FILTER (WHERE is_streamed),
         string_agg(quote_ident(attname), ', ' ORDER BY attnum) FILTER (WHERE is_streamed),
         string_agg(quote_ident(attname), ', ' ORDER BY attnum)
           FILTER (WHERE CASE WHEN is_streamed THEN NOT is_readable ELSE r.list IS NULL AND NOT attisdropped END),
         bool_or(is_readable) FILTER (WHERE is_streamed), bool_or(attgenerated = 's'), bool_or(attgenerated = 'v')
  FROM pg_attribute a, LATERAL (
    SELECT NOT attisdropped AND coalesce(attnum = ANY (r.list),
             attgenerated = '' OR attgenerated::text = to_jsonb(p) ->> 'pubgencols', false),
           has_column_privilege(c.oid, attnum, 'SELECT') IS NOT FALSE) use (is_streamed, is_readable)
  WHERE attrelid = c.oid AND attnum > 0
) columns (facts, forms, versions, last_filled, streamed, names, omitted, has_readable, has_stored, has_virtual),
LATERAL (
  SELECT array_agg(attname ORDER BY place), bool_or(attgenerated <> ''),
         string_agg(quote_ident(attname) || ' ' || CASE WHEN atttypid IN (20, 21, 23) THEN 'integer'
           WHEN atttypid IN (25, 1043) THEN 'text'
           WHEN output = 'cash_out' AND scale(1::money::numeric) <> 2 THEN 'money of scale ' || scale(1::money::numeric)
           ELSE format_type(atttypid, atttypmod) END, ', ' ORDER BY place),
         string_agg(DISTINCT opcnamespace::regnamespace::text, ', ')
           FILTER (WHERE opcnamespace <> 'pg_catalog'::regnamespace),
         CASE WHEN bool_and(output NOT IN ('byteaout', 'jsonb_out', 'cash_out', 'array_out', 'record_out', 'citextout',
           'interval_out') AND NOT EXISTS (SELECT FROM pg_collation n WHERE n.oid = attcollation AND NOT collisdeterministic))
           THEN string_agg(quote_ident(attname) || ' ' || format_type(atttypid, atttypmod), ', ' ORDER BY place) END,
         bool_or(output IN ('numeric_out', 'float4out', 'float8out') AND atttypmod = -1 AND typtypmod = -1),
         bool_or(output IN ('interval_out', 'jsonb_out') OR atttypid = ANY ('{{numeric[],real[],float8[],interval[]}}'::regtype[])),
         string_agg(quote_ident(attname), ', ') FILTER (WHERE NOT has_column_privilege(c.oid, attnum, 'SELECT'))
  FROM unnest(i.indkey::int2[], i.indclass::oid[]) WITH ORDINALITY k (number, class, place)
  JOIN pg_attribute ON (attrelid, attnum) = (c.oid, number) JOIN pg_opclass o ON o.oid = class,
  LATERAL (SELECT typoutput::text, typtypmod FROM pg_type WHERE oid = atttypid LIMIT 1) y (output)
) key (names, is_generated, types, schemas, record, is_loose, is_ambiguous, unreadable),
LATERAL (
  WITH RECURSIVE used (oid, is_nested) AS (
    SELECT atttypid, false FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0
    AND (atttypid >= 16384 OR atttypid IN (790, 791))
    UNION SELECT inner_type, true FROM used JOIN pg_type y USING (oid), LATERAL (
      VALUES (y.typbasetype), (y.typelem) UNION ALL SELECT atttypid FROM pg_attribute WHERE attrelid = y.typrelid
      UNION ALL SELECT rngsubtype FROM pg_range WHERE y.oid IN (rngtypid, rngmultitypid)) inside (inner_type)
    WHERE inner_type >= 16384 OR inner_type IN (790, 791))
  SELECT json_agg(json_build_array(y.oid::int8, fact, version, risk) ORDER BY id),
         coalesce((SELECT scale(1::money::numeric) FROM used WHERE oid = 790 LIMIT 1), 2)
  FROM (SELECT oid, bool_or(is_nested) FROM used GROUP BY 1) u (oid, is_nested) JOIN pg_type y USING (oid), LATERAL (
    SELECT e.oid, e.enumlabel::text, e.xmin::text, (e.xmin <> y.xmin)::int * (1 + is_nested::int)
    FROM pg_enum e WHERE enumtypid = y.oid
    UNION ALL SELECT attrelid, string_agg(atttypid::text, ' ' ORDER BY attnum), '', 2 * bool_or(a.xmin <> y.xmin)::int
    FROM pg_attribute a WHERE attrelid = y.typrelid GROUP BY 1) facts (id, fact, version, risk)
) types (facts, money_scale),
LATERAL (
  SELECT bool_or(polpermissive AND passes), bool_or(NOT polpermissive AND NOT passes)
  FROM pg_policy, LATERAL (SELECT polqual::text ~ '^.CONST .* :constvalue 1 \[[ 0]* 1 '
    OR regexp_replace(polqual::text, ':(location|list_start|list_end) -?\d+', '', 'g') =
       regexp_replace(coalesce(r.filter, ''), ':(location|list_start|list_end) -?\d+', '', 'g')) q (passes)
  WHERE polrelid = c.oid AND polcmd IN ('r', '*')
  AND EXISTS (SELECT FROM unnest(polroles) role WHERE CASE role WHEN 0 THEN true ELSE pg_has_role(role, 'USAGE') END)
) policies (shows_all, is_restrictive)
WHERE $2 IN (0, c.oid) AND NOT (c.relispartition AND EXISTS (
  SELECT FROM pg_partition_ancestors(c.oid) WHERE relid <> c.oid AND relid::oid = ANY (ARRAY(SELECT oid FROM members))))
ORDER BY c.oid)sql";

constexpr const char* kSchemaMembership =
    "(SELECT oid FROM pg_publication_namespace WHERE (pnpubid, pnnspid) = (p.oid, c.relnamespace))";

// An aggregate of no rows is null.
template <class T>
void read_fact(const nlohmann::json& facts, const char* name, T& value) {
  if (const nlohmann::json& fact = facts.at(name); !fact.is_null()) {
    fact.get_to(value);
  }
}

PublishedTable table_of_facts(const nlohmann::json& facts) {
  PublishedTable table;
  read_fact(facts, "oid", table.oid);
  read_fact(facts, "schema", table.schema);
  read_fact(facts, "name", table.name);
  read_fact(facts, "is_partitioned", table.is_partitioned);
  read_fact(facts, "is_restricted", table.is_restricted);
  read_fact(facts, "refuses_full_identity", table.refuses_full_identity);
  read_fact(facts, "policies", table.policies);
  read_fact(facts, "row_filter", table.row_filter);
  read_fact(facts, "omitted", table.omitted);
  read_fact(facts, "needs", table.needs);
  read_fact(facts, "child_needs", table.child_needs);
  read_fact(facts, "key", table.key.names);
  read_fact(facts, "key_types", table.key.types);
  read_fact(facts, "key_schemas", table.key.schemas);
  read_fact(facts, "key_record", table.key.record);
  read_fact(facts, "key_is_loose", table.key.is_loose);
  read_fact(facts, "key_is_ambiguous", table.key.is_ambiguous);
  read_fact(facts, "key_constraint", table.key.constraint);
  read_fact(facts, "membership", table.facts.membership);
  read_fact(facts, "storage", table.facts.storage);
  read_fact(facts, "money_scale", table.facts.money_scale);
  read_fact(facts, "columns", table.facts.columns);
  read_fact(facts, "forms", table.facts.forms);
  read_fact(facts, "column_versions", table.facts.column_versions);
  read_fact(facts, "last_filled", table.facts.last_filled);
  for (const nlohmann::json& column : facts.at("streamed")) {
    table.columns.push_back({column.at(0), column.at(1), column.at(2)});
    table.marks.insert(column_mark(table.columns.size() - 1, table.columns.back()));
  }
  for (const nlohmann::json& type : facts.at("types")) {
    table.facts.type_definitions.push_back(type.at(1));
    table.facts.type_versions.push_back(type.at(2));
    table.facts.type_risks.push_back(type.at(3));
    table.marks.insert(label_mark(type.at(0), table.facts.type_definitions.back()));
  }
  for (const nlohmann::json& partition : facts.at("partitions")) {
    table.partitions.push_back({partition.at(0), partition.at(1), partition.at(2)});
    if (partition.at(3).get<bool>()) {
      table.attached.insert(table.partitions.back().oid);
    }
  }
  return table;
}

Status refuse_unless_empty(const std::vector<std::string>& needs) {
  std::string lines;
  for (const std::string& need : needs) {
    lines += lines.find(need) == std::string::npos ? "\n  " + need : "";
  }
  return lines.empty()
             ? Status()
             : Error(Errc::kInvalidConfig,
                     "the database is not ready for an import; as an administrator, run:" + lines);
}

}  // namespace

std::string PublishedTable::text() const {
  return json_string(schema + "." + name);
}

std::string PublishedTable::sql() const {
  return exporting::quote_identifier(schema) + "." + exporting::quote_identifier(name);
}

bool PublishedTable::has_partition(std::uint32_t partition) const {
  return std::ranges::binary_search(partitions, partition, {}, &TablePartition::oid);
}

std::uint32_t column_mark(std::size_t index, const SourceColumn& column) {
  constexpr std::uint32_t kVarcharOid = 1043;
  constexpr std::uint32_t kTextOid = 25;
  return crc32c(fmt::format("{} {} {} {}", index,
                            column.type == kVarcharOid ? kTextOid : column.type, column.is_hidden,
                            column.name));
}

std::uint32_t label_mark(std::uint32_t type, std::string_view label) {
  return crc32c(label) ^ type;
}

// Planning takes longer than running, and steps ask every second.
Result<std::vector<PublishedTable>> Catalog::tables(std::uint32_t only) {
  if (!is_prepared_) {
    const char* const schemas = sql_.server_version() >= 15 ? kSchemaMembership : "0";
    WEIR_TRY(sql_.execute("SET plan_cache_mode = force_generic_plan;" +
                          fmt::format(kTableFacts, schemas, kTableNeeds, kChildNeeds)));
    is_prepared_ = true;
  }
  WEIR_TRY_ASSIGN(const Rows rows, sql_.query(fmt::format("EXECUTE weir_tables({}, {})",
                                                          quote_literal(publication_), only)));
  std::vector<PublishedTable> found;
  found.reserve(static_cast<std::size_t>(rows.size()));
  for (int i = 0; i < rows.size(); ++i) {
    found.push_back(table_of_facts(nlohmann::json::parse(rows.text(i, 0))));
  }
  return found;
}

Result<std::vector<std::string>> Catalog::server_needs() {
  WEIR_TRY_ASSIGN(const Rows rows, sql_.query(kServerNeeds, {publication_}));
  std::vector<std::string> needs;
  needs.reserve(static_cast<std::size_t>(rows.size()));
  for (int i = 0; i < rows.size(); ++i) {
    needs.push_back(rows.text(i, 0));
  }
  return needs;
}

Status Catalog::check_server() {
  WEIR_TRY_ASSIGN(const std::vector<std::string> needs, server_needs());
  return refuse_unless_empty(needs);
}

Status Catalog::check_all() {
  WEIR_TRY_ASSIGN(std::vector<std::string> needs, server_needs());
  WEIR_TRY_ASSIGN(const std::vector<PublishedTable> published, tables());
  if (needs.empty() && published.empty()) {
    needs.push_back(fmt::format("ALTER PUBLICATION {} ADD TABLE ...;  /* it has no tables */",
                                exporting::quote_identifier(publication_)));
  }
  for (const PublishedTable& table : published) {
    needs.insert(needs.end(), table.needs.begin(), table.needs.end());
  }
  return refuse_unless_empty(needs);
}

Error as_outage(const Error& unprepared) {
  std::string line = unprepared.message();
  for (std::size_t at = 0; (at = line.find("\n  ", at)) != std::string::npos;) {
    line.erase(at, 2);
  }
  return {Errc::kUnavailable, line};
}

std::string quote_literal(std::string_view text) {
  std::string quoted = "'";
  for (const char byte : text) {
    quoted.append(byte == '\'' ? 2 : 1, byte);
  }
  return quoted + '\'';
}

}  // namespace weir::importing
