"""weir import: databases as they are, and tables that fail while the others continue."""
import json
import pathlib
import re
import shlex
import subprocess

from import_case import ImportCase, support

LARGE = "(SELECT string_agg(md5(i::text), '') FROM generate_series(1, 200) i)"


class Keys(ImportCase):
    def test_equal_numbers_are_one_key(self):
        self.add_table("bids", "price numeric, zero float8, PRIMARY KEY (price, zero)", "DEFAULT")
        self.sql("INSERT INTO bids SELECT i, 0 FROM generate_series(0, 100) i")
        self.run_import()
        self.sql("UPDATE bids SET price = round(price, 2), zero = '-0'")
        self.run_import()
        self.assertEqual({op for _, op, _ in self.events("bids")}, {"r", "u"})
        self.assertCountEqual([row["price"] for row in self.rows("bids")], self.sql("SELECT price FROM bids").split())

    def test_large_values_under_the_default_identity(self):
        self.add_table("docs", "id int PRIMARY KEY, n int, body text", "DEFAULT")
        self.sql(f"INSERT INTO docs SELECT g, g, {LARGE} FROM generate_series(1, 9) g")
        self.assertEqual(self.assert_imports(table="docs"), "")
        self.sql("UPDATE docs SET n = 0 WHERE id < 3; DELETE FROM docs WHERE id = 2;"
                 "UPDATE docs SET id = 0 WHERE id = 3")
        self.sql(self.assert_imports(table="docs").split("run:")[1])
        self.assertEqual(len(self.events("docs")), 9 + 4)
        self.sql("UPDATE docs SET n = 1")
        self.assertEqual(self.assert_imports(table="docs"), "")

    def test_no_full_identity_is_advised_that_would_fail_updates(self):
        if self.version() < 15:
            self.skipTest("column lists need PostgreSQL 15")
        self.add_table("docs", "id int PRIMARY KEY, n int, body text", "DEFAULT")
        self.sql(f"CREATE PUBLICATION other FOR TABLE docs (id, n); INSERT INTO docs SELECT 1, 1, {LARGE}")
        self.run_import()
        self.sql("UPDATE docs SET n = 0")
        errors = self.assert_imports(table="docs")
        self.assertIn("omit its large values", errors)
        self.assertNotIn("IDENTITY FULL", errors)

    def test_too_many_incomplete_events_copy_the_table(self):
        self.add_table("docs", "id text PRIMARY KEY, n int, body text", "DEFAULT")
        self.sql(f"INSERT INTO docs SELECT lpad(g::text, 1000), g, {LARGE} FROM generate_series(1, 200) g")
        self.run_import()
        self.sql("UPDATE docs SET n = 0")
        self.assertIn("is copied again", self.assert_imports(table="docs"))

    def test_the_index_of_the_replica_identity_is_a_key(self):
        self.add_table("u", "id int NOT NULL UNIQUE, n int", "USING INDEX u_id_key")
        self.sql("INSERT INTO u TABLE t")
        self.run_import()
        self.sql("UPDATE u SET n = 0; UPDATE u SET id = 9 WHERE id = 1")
        self.assert_imports(table="u")

    def test_an_identity_that_covers_the_key(self):
        self.sql("ALTER TABLE t ALTER n SET NOT NULL; CREATE UNIQUE INDEX wide ON t (n, id);"
                 "ALTER TABLE t REPLICA IDENTITY USING INDEX wide")
        self.assert_imports()
        self.sql("UPDATE t SET n = 0 WHERE id = 1; UPDATE t SET id = 9 WHERE id = 2; DELETE FROM t WHERE id = 3")
        self.assertEqual(self.assert_imports(), "")

    def test_a_key_that_returns_with_other_text_after_its_partition_was_truncated(self):
        self.sql("CREATE TABLE k (span interval PRIMARY KEY) PARTITION BY LIST (span);"
                 "CREATE TABLE k0 PARTITION OF k DEFAULT; INSERT INTO k VALUES ('1 day');"
                 "ALTER PUBLICATION weir ADD TABLE k; ALTER DATABASE shop SET IntervalStyle = iso_8601")
        self.assertIn("can have different text", self.assert_imports(table="k"))
        self.sql("TRUNCATE k0; INSERT INTO k VALUES ('24 hours')")
        self.assert_imports(table="k")

    def test_names_in_any_script_have_their_own_topics(self):
        names = ("注文", "顧客", '"a b"', "a_b", "商品")
        for number, name in enumerate(names):
            self.add_table(name, "番号 int PRIMARY KEY")
            self.sql(f"INSERT INTO {name} VALUES ({number})")
            if number >= 3:
                self.run_import()
        topics = set(re.findall(r"shop\.public\.(\S+)", self.weir("topic", "list").decode())) - {"t"}
        self.assertCountEqual([self.rows(topic) for topic in topics], [self.source_rows(name) for name in names])
        self.assertEqual(self.rows("a_b"), self.source_rows("a_b"))


class Inserts(ImportCase):
    def assert_has_inserts(self, table, column):
        events = self.events(table)
        self.assertEqual({key for key, _, _ in events}, {None})
        self.assertCountEqual([str(row[column]) for _, _, row in events],
                              self.sql(f"SELECT {column} FROM {table}").split())

    def test_the_database_of_pgbench(self):
        pgbench = f"{self.server.programs}/pgbench"
        subprocess.run([pgbench, "-i", "shop"], check=True, capture_output=True)
        self.sql("DROP PUBLICATION weir; CREATE PUBLICATION weir FOR ALL TABLES")
        self.assertEqual(self.run_import(), "")
        subprocess.run([pgbench, "-t", "50", "-c", "2", f"--random-seed={support.SEED}", "shop"], check=True,
                       capture_output=True)
        self.assertEqual(self.run_import(), "")
        for table in ("pgbench_accounts", "pgbench_branches", "pgbench_tellers"):
            self.assertTrue(self.rows(table) == self.source_rows(table), table)
        self.assert_has_inserts("pgbench_history", "delta")

    def test_each_insert_arrives_once_through_an_interrupted_copy(self):
        self.add_table("visits", "n serial, body text", "DEFAULT")
        self.sql("INSERT INTO visits SELECT i % 100, repeat('x', 20000) FROM generate_series(1, 3000) i")
        script = pathlib.Path(self.folder, "insert.sql")
        script.write_text("BEGIN;\nSAVEPOINT s;\nINSERT INTO visits DEFAULT VALUES;\n\\sleep 10 ms\nCOMMIT;\n")
        writer = self.start(f"{self.server.programs}/pgbench", "-n", "-c", "4", "-T", "600", "-f", script, "shop")
        process = self.start(*self.command("weir", "import", "shop", "--from-postgres", "shop", "--follow"))
        self.wait_while_running(process, lambda: support.log_bytes(self.data, "shop.public.visits"))
        process.kill()
        process.wait()
        self.run_import()
        writer.kill()
        self.sql("BEGIN; LOCK visits; COMMIT")
        self.run_import()
        self.assert_has_inserts("visits", "n")

    def test_a_gap_and_other_changes_are_reported(self):
        self.add_table("visits", "n int")
        self.sql("INSERT INTO visits VALUES (1), (1)")
        self.run_import()
        self.sql("INSERT INTO visits VALUES (1); VACUUM FULL visits")
        self.assertEqual(self.run_import(), "")
        self.assertEqual([op for _, op, _ in self.events("visits")], ["r", "r", "c"])
        self.sql("UPDATE visits SET n = 2")
        self.run_import()
        self.assertIn("has only its inserts", self.findings())
        for change, options in (
                (("ALTER PUBLICATION weir DROP TABLE visits; INSERT INTO visits VALUES (3);"
                  "ALTER PUBLICATION weir ADD TABLE visits"), ()), ("INSERT INTO visits VALUES (4)", ("--resync",))):
            self.sql(change)
            self.assertIn("delete topic shop.public.visits", self.run_import(*options, code=2))
            self.weir("topic", "delete", "shop.public.visits")
            self.run_import()
            self.assert_has_inserts("visits", "n")

    def test_rows_that_came_or_changed_without_an_insert_are_reported(self):
        self.sql("CREATE TABLE v (n int) PARTITION BY LIST (n); CREATE TABLE v1 PARTITION OF v FOR VALUES IN (1);"
                 "INSERT INTO v VALUES (1); ALTER PUBLICATION weir ADD TABLE v")
        self.run_import()
        for change, is_reported in (
                (("CREATE TABLE v2 (n int); ALTER TABLE v ATTACH PARTITION v2 FOR VALUES IN (2);"
                  "INSERT INTO v VALUES (2); ALTER TABLE v ADD page text"), False),
                (("BEGIN; CREATE TABLE v3 (LIKE v); INSERT INTO v3 VALUES (3);"
                  "ALTER TABLE v ATTACH PARTITION v3 FOR VALUES IN (3); COMMIT"), True),
                ("ALTER TABLE v1 SET UNLOGGED; INSERT INTO v VALUES (1); ALTER TABLE v1 SET LOGGED", True),
                ("ALTER TABLE v ADD level int DEFAULT 1", True)):
            self.sql(change)
            self.assertEqual("delete topic shop.public.v" in self.run_import(), is_reported, change)
            if is_reported:
                self.weir("topic", "delete", "shop.public.v")
                self.run_import()
            self.assert_has_inserts("v", "n")

    def test_rows_of_a_subtransaction_before_an_attachment_are_reported(self):
        self.sql("CREATE TABLE e (n int) PARTITION BY LIST (n); ALTER PUBLICATION weir ADD TABLE e")
        self.run_import()
        self.sql("BEGIN; CREATE TABLE e2 (LIKE e); SAVEPOINT s; INSERT INTO e2 VALUES (2); RELEASE s;"
                 "ALTER TABLE e ATTACH PARTITION e2 FOR VALUES IN (2); COMMIT")
        self.assertIn("has only its inserts", self.run_import())

    def test_a_row_of_a_later_transaction_before_an_attachment_is_reported(self):
        self.sql("CREATE TABLE e (n int) PARTITION BY LIST (n); ALTER PUBLICATION weir ADD TABLE e;"
                 "CREATE TABLE e1 (LIKE e); CREATE TABLE e2 (LIKE e)")
        self.run_import()
        self.sql("ALTER TABLE e ATTACH PARTITION e1 FOR VALUES IN (1)")
        self.assertEqual(self.run_import(), "")
        self.sql("TRUNCATE e1; INSERT INTO e VALUES (1)")
        self.assertEqual(self.run_import(), "")
        self.sql(f"BEGIN; SELECT txid_current();\n\\! {shlex.join(self.psql())} -c 'INSERT INTO e2 VALUES (2)'\n"
                 "ALTER TABLE e ATTACH PARTITION e2 FOR VALUES IN (2); COMMIT")
        self.assertIn("topic shop.public.e lacks any that were inserted", self.run_import())
        self.weir("topic", "delete", "shop.public.e")
        self.run_import("--resync")
        self.assertCountEqual([row["n"] for _, _, row in self.events("e")], [1, 2])

    def test_a_running_import_replaces_the_topic_of_a_table_that_gets_a_key(self):
        self.add_table("u", "id int")
        process = self.follow()
        self.sql("ALTER TABLE u ADD PRIMARY KEY (id); INSERT INTO u VALUES (1)")
        self.wait_while_running(process, lambda: "delete topic shop.public.u" in process.errors())
        self.weir("topic", "delete", "shop.public.u")
        self.sql("ALTER TABLE u ADD n int; INSERT INTO u VALUES (2)")
        self.wait_while_running(process, lambda: b"shop.public.u" in self.weir("topic", "list"))
        self.wait_for_rows(process, "u")


class Secrets(ImportCase):
    READER = "dbname=shop user=reader password=reader"

    def setUp(self):
        super().setUp()
        self.sql("DROP ROLE IF EXISTS reader; CREATE ROLE reader LOGIN REPLICATION PASSWORD 'reader';"
                 "ALTER TABLE t REPLICA IDENTITY DEFAULT, ADD secret text DEFAULT 'hunter2'")

    def follow_advice(self):
        self.sql(self.run_import(code=2, connection=self.READER).split("run:")[1])
        self.assertEqual(self.sql("SELECT has_column_privilege('reader', 't', 'secret', 'SELECT'), rolbypassrls "
                                  "FROM pg_roles WHERE rolname = 'reader'"), "f|f")

    def assert_shows(self, columns, *changes, condition="true"):
        for change in changes:
            self.sql(change)
            self.run_import(connection=self.READER)
            self.assertEqual(self.rows(), self.source_rows(f"(SELECT {columns} FROM t)", condition))
        self.assertNotIn("hunter2", json.dumps(self.records("shop.public.t")))

    def test_a_column_list_and_a_policy_that_equals_the_row_filter(self):
        if self.version() < 15:
            self.skipTest("column lists need PostgreSQL 15")
        self.sql("ALTER PUBLICATION weir SET TABLE t (id, n) WHERE (id > 1); ALTER TABLE t ENABLE ROW LEVEL SECURITY;"
                 "CREATE POLICY most ON t TO reader USING (id > 1)")
        self.follow_advice()
        self.assertEqual(self.sql("SELECT count(*) FROM pg_policy"), "1")
        self.assert_shows("id, n", "", "UPDATE t SET n = 0; ALTER TABLE t RENAME secret TO s", condition="id > 1")
        self.assertEqual(len(self.events()), 8)

    def test_no_advice_drops_the_column_list_of_a_partition(self):
        if self.version() < 15:
            self.skipTest("column lists need PostgreSQL 15")
        self.sql("CREATE TABLE p (id int PRIMARY KEY, secret int) PARTITION BY RANGE (id);"
                 "CREATE TABLE p1 PARTITION OF p DEFAULT; DROP PUBLICATION weir;"
                 "CREATE PUBLICATION weir FOR TABLE p, p1 (id)")
        self.assertIn("give each partitioned table the column list", self.run_import(code=2))
        self.assertNotIn("SET (publish_via_partition_root)", self.stderr)

    def test_a_granted_column_takes_the_name_of_a_hidden_one(self):
        self.sql("GRANT SELECT (id, n) ON t TO reader")
        self.assert_shows("id, n", "")
        self.assert_shows("id, s", "ALTER TABLE t RENAME secret TO s; UPDATE t SET n = 0;"
                                   "ALTER TABLE t RENAME s TO secret; ALTER TABLE t RENAME n TO s")

    def test_a_granted_column_replaces_a_hidden_one_with_its_name_and_place(self):
        self.add_table("visits", "n int, secret text")
        self.sql("GRANT SELECT (id, n) ON t TO reader; GRANT SELECT (n) ON visits TO reader")
        self.assert_shows("id, n", "")
        self.sql("UPDATE t SET n = 0; DELETE FROM t WHERE id = 1; INSERT INTO visits VALUES (1, 'hunter2')")
        for table in ("t", "visits"):
            self.sql(f"ALTER TABLE {table} DROP secret, ADD secret text; GRANT SELECT (secret) ON {table} TO reader")
        self.assertIn("delete topic shop.public.visits", self.run_import(connection=self.READER, code=2))
        self.assertEqual(self.events("visits"), [])
        self.weir("topic", "delete", "shop.public.visits")
        self.assert_shows("id, n, secret", "")
        self.assertEqual(self.rows("visits"), self.source_rows("visits"))

    def test_a_replaced_column_stays_hidden_while_its_commit_waits_for_a_standby(self):
        self.promote(self.own_server("synchronous_standby_names=absent", "synchronous_commit=local"))
        self.sql("ALTER TABLE t DROP secret, ADD note text; GRANT SELECT (id, n, note) ON t TO reader")
        self.assert_shows("id, n, note", "")
        process = self.start(*self.command("weir", "import", "shop", "--from-postgres", self.READER, "--follow"))
        self.start(*self.psql(), "-c", "SET synchronous_commit = on", "-c",
                   "ALTER TABLE t DROP note, ADD note text; UPDATE t SET n = 1, note = 'hunter2'")
        self.wait_while_running(process, lambda: "is copied again" in process.errors())
        self.sql("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")
        self.wait_while_running(process, lambda: self.rows() == self.source_rows("(SELECT id, n FROM t)"))
        self.assertNotIn("hunter2", json.dumps(self.records("shop.public.t")))

    def test_a_hidden_column_replaces_a_granted_one_while_the_import_runs(self):
        self.sql("ALTER TABLE t DROP secret, ADD note text; GRANT SELECT (id, n, note) ON t TO reader")
        self.assert_shows("id, n, note", "")
        process = self.start(*self.command("weir", "import", "shop", "--from-postgres", self.READER, "--follow"))
        self.sql("UPDATE t SET n = 0")
        self.wait_for_rows(process)
        self.sql("ALTER TABLE t DROP note, ADD note text; UPDATE t SET n = 1, note = 'hunter2'")
        self.wait_while_running(process, lambda: self.rows() == self.source_rows("(SELECT id, n FROM t)"))
        self.assertNotIn("hunter2", json.dumps(self.records("shop.public.t")))

    def test_column_grants_and_row_security(self):
        self.sql("GRANT SELECT (n) ON t TO reader; ALTER TABLE t ENABLE ROW LEVEL SECURITY;"
                 "CREATE POLICY few ON t USING (id > 3); CREATE POLICY nobody ON t USING (false)")
        self.follow_advice()
        self.assert_shows("id, n", "", "ALTER TABLE t RENAME secret TO s; UPDATE t SET n = 0; ALTER TABLE t DROP s",
                          "ALTER TABLE t ADD m int; UPDATE t SET m = 1")
        self.assert_shows("id, n, m", "GRANT SELECT (m) ON t TO reader")


class Failures(ImportCase):
    def use_encoding(self, encoding):
        self.sql(f"DROP DATABASE shop; CREATE DATABASE shop ENCODING '{encoding}' TEMPLATE template0", "postgres")
        self.sql("CREATE PUBLICATION weir")
        for table in ("bad", "t"):
            self.add_table(table, "id int PRIMARY KEY, v text")

    def test_a_row_that_cannot_be_read_stops_only_its_table_in_the_copy_and_in_the_stream(self):
        self.use_encoding("SQL_ASCII")
        for key in (1, 2):
            self.sql(rf"INSERT INTO bad VALUES ({key}, E'caf\351'); INSERT INTO t VALUES ({key}, 'café')")
            self.assertRegex(self.run_import(code=1), 'table "public.bad".*invalid byte sequence')
            self.assertEqual(self.rows(), self.source_rows())
            process = self.follow()
            self.wait_while_running(process, lambda: re.search("(?s)importDegraded.*invalid byte", self.findings()))
            self.sql("UPDATE bad SET v = 'café'")
            self.wait_while_running(process, lambda: "importDegraded" not in self.findings())
            self.wait_for_rows(process, "bad")
            self.stop(process)

    def test_a_copy_without_a_key_that_fails_late_writes_nothing(self):
        self.use_encoding("SQL_ASCII")
        self.add_table("visits", "v text")
        self.sql(r"INSERT INTO visits SELECT repeat('x', 200000) FROM generate_series(1, 100);"
                 r"INSERT INTO visits VALUES (repeat('x', 200000) || E'\351'); INSERT INTO t VALUES (1)")
        self.assertRegex(self.run_import(code=1), 'table "public.visits".*invalid byte sequence')
        self.assertEqual((self.events("visits"), self.rows()), ([], self.source_rows()))

    def test_a_stream_that_fails_at_once_is_not_blamed_on_another_reader(self):
        self.use_encoding("WIN1252")
        self.run_import()
        self.sql(r"INSERT INTO bad VALUES (1, E'\201'); INSERT INTO t VALUES (1)")
        for _ in range(3):
            self.assertNotIn("another reader", self.run_import(code=1))
            self.assertIn("has no equivalent", self.stderr)
        self.assertIn('table "public.bad"', self.run_import("--resync", code=1))
        self.assertEqual(self.rows(), self.source_rows())
