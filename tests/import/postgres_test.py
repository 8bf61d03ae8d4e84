"""weir import: values, changes of the schema, and what the database must provide."""
import collections
import json
import pathlib
import re

from import_case import ImportCase, support

FIXTURES = pathlib.Path(support.DATA, "debezium")


class Values(ImportCase):
    def copy_and_compare(self, table):
        self.weir("export", f"shop.public.{table}", "--value-format", "debezium", "--to-postgres", "shop",
                  "--table", f"copy.{table}")
        query = "SELECT r::text FROM {}.{} r ORDER BY 1"
        self.assertEqual(self.sql(query.format("copy", table)).splitlines(),
                         self.sql(query.format("public", table)).splitlines())

    def test_every_value_reaches_a_second_table_unchanged_whatever_the_server_settings(self):
        tables = ("ordinary", "edges", "toasted", "toasted_full", "composite", "truncated", "added", "renamed",
                  "defaulted")
        self.sql((FIXTURES / "schema.sql").read_text() + (FIXTURES / "before.sql").read_text())
        for table in tables:
            self.sql(f"ALTER TABLE {table} REPLICA IDENTITY FULL; ALTER PUBLICATION weir ADD TABLE {table}")
        hostile = ("dbname=shop options='-c DateStyle=German -c IntervalStyle=sql_standard -c TimeZone=Asia/Kathmandu "
                   "-c extra_float_digits=-5 -c bytea_output=escape -c standard_conforming_strings=off'")
        self.run_import(connection=hostile)
        self.sql((FIXTURES / "changes.sql").read_text())
        self.run_import(connection=hostile)
        self.assertEqual(collections.Counter(operation for _, operation, _ in self.events("edges")), {"r": 59, "c": 59})
        self.sql("CREATE SCHEMA copy")
        for table in tables:
            with self.subTest(table):
                self.sql(f"CREATE TABLE copy.{table} (LIKE {table} INCLUDING INDEXES)")
                if table == "renamed":  # the events from before the change have it
                    self.sql("ALTER TABLE renamed ADD old_name text; ALTER TABLE copy.renamed ADD old_name text")
                if table == "added":
                    self.sql("ALTER TABLE copy.added ALTER level DROP NOT NULL")
                self.copy_and_compare(table)

    def test_keys_and_names_of_any_form(self):
        self.sql("CREATE SCHEMA copy; CREATE SCHEMA other; CREATE EXTENSION citext SCHEMA other;"
                 "CREATE DOMAIN code AS bigint; CREATE DOMAIN codes AS code[]")
        self.add_table("keys", '"a ""b""" other.citext, raw bytea, n codes, PRIMARY KEY ("a ""b""", raw)')
        self.sql("INSERT INTO keys SELECT chr(65 + i % 26 + i % 2 * 32) || E'\\t\\\\''\\n' || i, int4send(i), ARRAY[i]"
                 " FROM generate_series(1, 2500) i; CREATE TABLE copy.keys (LIKE keys INCLUDING INDEXES)")
        self.run_import()
        self.assertEqual(len(self.events("keys")), 2500)
        self.assertIn([7], [row["n"] for _, _, row in self.events("keys")])
        self.sql("DELETE FROM keys WHERE n[1] % 3 = 0")
        self.run_import()
        self.copy_and_compare("keys")

    def test_each_change_is_one_record_and_a_new_key_deletes_the_old(self):
        self.run_import()
        self.sql("UPDATE t SET n = 0 WHERE id = 1; UPDATE t SET id = 9 WHERE id = 2; DELETE FROM t WHERE id = 3;"
                 "BEGIN; DELETE FROM t; ROLLBACK; COPY t FROM STDIN;\n6\t6\n7\t7\n\\.\n")
        for _ in range(2):
            self.assert_imports()
            changes = sorted((json.loads(key)["id"], op) for key, op, _ in self.events() if op != "r")
            self.assertEqual(changes, [(1, "u"), (2, None), (3, None), (6, "c"), (7, "c"), (9, "c")])

    def test_a_row_filter_applies_to_the_copy_and_the_stream(self):
        if self.version() < 15:
            self.skipTest("row filters need PostgreSQL 15")
        self.sql("ALTER PUBLICATION weir SET TABLE t WHERE (n > 2)")
        self.run_import()
        self.sql("UPDATE t SET n = 6 - n")
        self.run_import()
        self.assertEqual(self.rows(), self.source_rows(condition="n > 2"))

    def test_generated_columns_are_omitted_or_published(self):
        self.sql("ALTER TABLE t ADD twice int GENERATED ALWAYS AS (n * 2) STORED")
        is_published = self.version() >= 18
        if is_published:
            self.sql(self.run_import(code=2).split("run:")[1])
        self.assertEqual("lacks" in self.run_import(), not is_published)
        self.sql("UPDATE t SET n = 0 WHERE id = 1")
        self.run_import()
        self.assertEqual(self.rows(), self.source_rows("t" if is_published else "(SELECT id, n FROM t)"))

    def test_a_row_that_is_too_large_names_a_remedy_that_works(self):
        self.add_table("big", "id int PRIMARY KEY, body text")
        self.run_import()
        self.sql("INSERT INTO big SELECT 1, string_agg(md5(i::text), '') FROM generate_series(1, 100000) i")
        self.sql("DELETE FROM t WHERE id = 1")
        self.assertIn("weir topic alter shop.public.big --config max.message.bytes=N", self.run_import(code=1))
        self.assertEqual(self.rows(), self.source_rows())
        self.weir("topic", "alter", "shop.public.big", "--config", "max.message.bytes=9000000")
        self.assert_imports(table="big")


class SchemaChanges(ImportCase):
    def test_only_changes_of_what_rows_read_as_copy_the_table_again(self):
        self.sql("CREATE TYPE mood AS ENUM ('sad'); ALTER TABLE t ADD mood mood; UPDATE t SET mood = 'sad'")
        self.run_import()
        for change, copies in (
                ("ALTER TABLE t ADD plain int", False), ("ALTER TABLE t ALTER n SET NOT NULL", False),
                ("VACUUM FULL t", False), ("ALTER TYPE mood ADD VALUE 'glad'", False),
                ("ALTER TABLE t ADD level int DEFAULT 7; ALTER TABLE t ALTER level DROP DEFAULT", True),
                ("ALTER TABLE t ADD counter serial", True), ("ALTER TABLE t ALTER n TYPE int USING n * 2", True),
                ("UPDATE t SET n = 5; ALTER TABLE t ALTER n TYPE bigint USING n * 100", True),
                ("ALTER TABLE t RENAME level TO height", True), ("ALTER TABLE t DROP height", True),
                ("ALTER TYPE mood RENAME VALUE 'sad' TO 'low'", True), ("ALTER TABLE t ALTER id TYPE bigint", True),
                ("ALTER PUBLICATION weir DROP TABLE t; DELETE FROM t WHERE id = 1; ALTER PUBLICATION weir ADD TABLE t",
                 True),
                (("ALTER PUBLICATION weir SET (publish = 'insert'); DELETE FROM t WHERE id = 2;"
                  "ALTER PUBLICATION weir SET (publish = 'insert, update, delete, truncate')"), True),
                (("ALTER TABLE t REPLICA IDENTITY DEFAULT; UPDATE t SET n = -1 WHERE id = 3;"
                  "ALTER TABLE t REPLICA IDENTITY FULL"), False),
                ("TRUNCATE t; INSERT INTO t (id, n) VALUES (4, 0), (8, 8)", False),
                ("BEGIN; INSERT INTO t (id, n) VALUES (1, 1); TRUNCATE t; INSERT INTO t (id, n) VALUES (4, 4); COMMIT",
                 False)):
            with self.subTest(change):
                self.sql(change)
                self.assertEqual("is copied again" in self.assert_imports(), copies)

    def test_a_running_import_follows_added_replaced_and_removed_tables(self):
        process = self.follow()
        self.sql("CREATE TABLE u (id int PRIMARY KEY); ALTER TABLE u REPLICA IDENTITY NOTHING;"
                 "INSERT INTO u VALUES (1); ALTER PUBLICATION weir ADD TABLE u;"
                 "INSERT INTO u VALUES (2)")
        self.wait_while_running(process, lambda: "ALTER TABLE public.u REPLICA IDENTITY DEFAULT;" in self.findings())
        self.sql("DELETE FROM t WHERE id = 1")
        self.wait_for_rows(process)
        self.sql("ALTER TABLE u REPLICA IDENTITY DEFAULT; INSERT INTO u VALUES (3)")
        self.wait_while_running(process, lambda: b"shop.public.u" in self.weir("topic", "list"))
        self.wait_for_rows(process, "u")
        self.sql("BEGIN; DROP TABLE t; ALTER TABLE u RENAME TO t; INSERT INTO t VALUES (9); COMMIT")
        self.wait_for_rows(process)
        self.assertIn("shop.public.u has left the publication", process.errors())
        self.stop(process)

    def test_partitions(self):
        def partition(name, low):
            return (f"CREATE TABLE {name} (id int PRIMARY KEY); ALTER TABLE {name} REPLICA IDENTITY FULL;"
                    f"INSERT INTO {name} VALUES ({low}), ({low + 1});"
                    f"ALTER TABLE p ATTACH PARTITION {name} FOR VALUES FROM ({low}) TO ({low + 10});")

        self.sql("CREATE TABLE p (id int PRIMARY KEY) PARTITION BY RANGE (id); ALTER PUBLICATION weir ADD TABLE p;"
                 + partition("p0", 0))
        self.assert_imports(table="p")
        self.sql(partition("p1", 10) + "UPDATE p SET id = 5 WHERE id = 0")
        self.assert_imports(table="p")
        self.assertEqual(sorted(row["id"] for _, op, row in self.events("p") if op == "r"), [0, 1, 10, 11])
        for change in ("UPDATE p SET id = 15 WHERE id = 5", "TRUNCATE p0",
                       "INSERT INTO p VALUES (16); ALTER TABLE p DETACH PARTITION p1",
                       partition("p2", 20) + "INSERT INTO p VALUES (25); DROP TABLE p2",
                       partition("p3", 30) + "INSERT INTO p VALUES (35); TRUNCATE p3"):
            with self.subTest(change):
                self.sql(change)
                self.assert_imports(table="p")

    def test_another_primary_key_needs_a_new_topic(self):
        self.run_import()
        self.sql("ALTER TABLE t RENAME id TO number")
        for options in ((), ("--resync",)):
            self.assertIn("delete topic shop.public.t", self.run_import(*options, code=2))
        self.sql("ALTER TABLE t RENAME number TO id")
        self.assert_imports()
        self.sql("ALTER TABLE t RENAME id TO number")
        self.assertIn("weir app reset", self.run_import(code=2))
        self.weir("topic", "delete", "shop.public.t")
        self.assertIn("its readers keep rows", self.assert_imports())
        self.weir("topic", "delete", "shop.public.t")
        self.assertIn("weir app reset", self.run_import(code=1))
        self.assertIn("its readers keep rows", self.assert_imports("--resync"))
        self.assertEqual(len(self.slots()), 1)


class Preparation(ImportCase):
    def test_one_error_has_the_sql_for_everything_and_no_password(self):
        self.sql("""DROP ROLE IF EXISTS reader; CREATE ROLE reader LOGIN PASSWORD 'hunter2';
            ALTER PUBLICATION weir SET (publish = 'insert', publish_via_partition_root = false);
            CREATE SCHEMA "Odd 'one"; CREATE TABLE "Odd 'one".p (id int PRIMARY KEY) PARTITION BY HASH (id);
            CREATE TABLE p0 PARTITION OF "Odd 'one".p FOR VALUES WITH (MODULUS 1, REMAINDER 0);
            ALTER PUBLICATION weir ADD TABLE "Odd 'one".p;
            ALTER TABLE t ENABLE ROW LEVEL SECURITY, REPLICA IDENTITY NOTHING""")
        with pathlib.Path(self.server.folder, "data/pg_hba.conf").open("a") as rules:
            rules.write("local replication reader scram-sha-256\n")
        connection = "dbname=shop user=reader password=hunter2"
        errors = self.run_import(code=2, connection=connection)
        self.assertEqual(self.slots(), [])
        self.sql("\n".join(re.findall(r"^  (.*)", errors, re.MULTILINE)))
        errors += self.run_import(connection=connection)
        self.assertEqual(self.rows(), self.source_rows())
        errors += self.run_import(code=1, connection=connection + "x")
        self.weir("import", "shop", connection, code=2)
        errors += self.stderr
        self.weir("import", connection, "--from-postgres", "shop", code=2)
        self.assertNotIn("hunter2", errors + self.stderr + self.weir("status", code=1).decode())

    def test_tables_without_a_usable_key_and_a_missing_publication(self):
        self.add_table("shifted", "id int PRIMARY KEY DEFERRABLE")
        errors = self.run_import(code=2)
        self.assertIn("ALTER TABLE public.shifted DROP CONSTRAINT shifted_pkey", errors)
        self.assertIn("CREATE PUBLICATION other", self.run_import("--publication", "other", code=2))
        self.assertEqual(self.slots(), [])

    def test_topics_that_have_other_records_or_are_not_durable_are_refused(self):
        self.weir("topic", "create", "shop.public.t", "--config", "weir.durability=memory")
        self.assertIn("weir.durability=memory", self.run_import(code=2))
        self.weir("topic", "alter", "shop.public.t", "--config", "weir.durability=fsync")
        self.weir("produce", "shop.public.t", stdin=b"foreign\n")
        self.assertIn("has records that import shop did not write", self.run_import(code=2))
