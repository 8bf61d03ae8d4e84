"""weir import: topics that others have created, and the releases, settings and managers of PostgreSQL."""
import json
import pathlib
import re
import subprocess

from import_case import ImportCase, support

LARGE = "(SELECT string_agg(md5(i::text), '') FROM generate_series(1, 200) i)"
# The import then finds the objects of the schema `other` before the server's own.
IMITATING = "dbname=shop options='-c search_path=other,pg_catalog,public'"


class Topics(ImportCase):
    def settings(self, topic, *names):
        config = json.loads(self.weir("topic", "describe", topic, "-o", "json"))["config"]
        return [config.get(name) for name in names]

    def test_topics_that_exist_get_the_settings_that_keep_their_records(self):
        self.add_table("visits", "n int")
        self.add_table("clicks", "n int")
        self.sql("INSERT INTO visits VALUES (1), (1); INSERT INTO clicks VALUES (1), (1)")
        for topic, *config in (("imported",),
                               ("public.t", "retention.ms=20000", "message.timestamp.type=LogAppendTime"),
                               ("public.visits", "retention.bytes=1"), ("public.clicks", "cleanup.policy=compact")):
            self.weir("topic", "create", f"shop.{topic}", *(f"--config={setting}" for setting in config))
        self.assertEqual(self.assert_imports().count("corrected settings"), 4)
        self.assertEqual(self.settings("shop.imported", "cleanup.policy"), ["compact"])
        self.assertEqual(self.settings("shop.public.t", "cleanup.policy", "min.compaction.lag.ms"),
                         ["compact", "604800000"])
        self.assertNotEqual(self.settings("shop.public.t", "message.timestamp.type"), ["LogAppendTime"])
        for table in ("visits", "clicks"):
            self.assertEqual(len(self.events(table)), 2)
            self.assertEqual(self.settings(f"shop.public.{table}", "retention.ms"), ["-1"])
        self.assertNotEqual(self.settings("shop.public.visits", "retention.bytes"), ["1"])
        self.weir("topic", "alter", "shop.public.visits", "--config", "retention.ms=86400000")
        self.assertEqual(self.run_import(), "")
        self.assertEqual(self.settings("shop.public.visits", "retention.ms"), ["86400000"])

    def test_rows_that_retention_has_deleted_are_copied_again(self):
        self.run_import()
        self.weir("topic", "alter", "shop.public.t", "--config", "cleanup.policy=delete")
        self.assertIn("corrected settings", self.assert_imports())
        self.weir("topic", "alter", "shop.public.t", "--config", "cleanup.policy=delete")
        self.weir("topic", "delete-records", "shop.public.t", "--partition", "0", "--before", "1")
        for _ in range(2):
            self.assertRegex(self.run_import(code=1), "shop.public.t has lost.*retention.*delete-records.*--resync")
        self.assert_imports("--resync")
        self.assertEqual(self.settings("shop.public.t", "cleanup.policy"), ["compact"])

    def test_the_topic_of_another_writer_is_not_altered(self):
        for topic, refusal in (("shop.imported", "cannot hold a position"), ("shop.public.t", "did not write")):
            self.weir("topic", "create", topic)
            self.weir("produce", topic, stdin=b"foreign\n")
            self.assertIn(refusal, self.run_import(code=2))
            self.assertNotEqual(self.settings(topic, "cleanup.policy"), ["compact"])
            self.weir("topic", "delete", topic)


class Positions(ImportCase):
    def test_the_keys_of_incomplete_events_have_one_bound_for_all_tables(self):
        tables = [f"docs{i}" for i in range(12)]
        key = "(SELECT string_agg(md5(g || ' ' || i), '') FROM generate_series(1, 30) i)"
        for number, table in enumerate(tables):
            self.add_table(table, "id text PRIMARY KEY, n int, body text", "DEFAULT")
            self.sql(f"INSERT INTO {table} SELECT {key}, g, {LARGE} "
                     f"FROM generate_series({number * 120 + 1}, {number * 120 + 120}) g")
        self.run_import()
        self.sql("BEGIN;" + "".join(f"UPDATE {table} SET n = 0;" for table in tables) + "COMMIT")
        self.run_import()
        for table in tables:
            self.assertEqual(self.rows(table), self.source_rows(table))

    def test_a_position_that_is_too_large_names_a_remedy_that_works(self):
        self.weir("topic", "create", "shop.imported", "--config", "max.message.bytes=200")
        self.assertIn("weir topic alter shop.imported --config max.message.bytes=N", self.run_import(code=1))
        self.weir("topic", "alter", "shop.imported", "--config", "max.message.bytes=1000000")
        self.assert_imports()

    def test_a_commit_stores_nothing_of_idle_tables(self):
        self.sql("".join(f"CREATE TABLE idle{i} (id int PRIMARY KEY); ALTER PUBLICATION weir ADD TABLE idle{i};"
                         for i in range(40)))
        self.run_import()
        for number in range(6, 9):
            process = self.follow()
            for statement in (f"INSERT INTO t VALUES ({number}, 0)", f"UPDATE t SET n = 1 WHERE id = {number}"):
                self.sql(statement)
                self.wait_for_rows(process)
            last = self.records("shop.imported")[-1]
            self.assertEqual(last["key"], "shop/amendment")
            self.assertLess(len(last["value"]), 1000)
            process.kill()
            process.wait()
        self.sql("INSERT INTO idle7 VALUES (1); TRUNCATE t")
        self.assertEqual(self.assert_imports(table="idle7"), "")
        self.assertEqual((len(self.events()), self.rows()), (5 + 6 + 8, []))
        records = self.records("shop.imported")
        head, position = [record for record in records if record["key"] == "shop"][-1]["value"].split("\n")
        counts = {topic: origin[2] for topic, origin in json.loads(head)["topics"].items()}
        if records[-1]["key"] == "shop/amendment":
            head, start = records[-1]["value"].split("\n")
            amendment = json.loads(head)
            counts |= amendment["records"]
            position = start + position[len(position) - amendment["keeps"]:]
        self.assertEqual([counts[f"shop.{topic}"] for topic in ("imported", "public.t")], [0, 19])
        self.assertEqual(len(json.loads(position)["tables"]), 41)


class Releases(ImportCase):
    def follow_an_added_table(self, *options):
        """Returns whether the stream got another sender. PostgreSQL 17.4 otherwise loses the last rows."""
        self.sql("CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders SELECT generate_series(1, 100)")
        process = self.start(*self.command("weir", "import", "shop", "--follow", "--from-postgres", *options))
        self.wait_while_running(process, self.slots)
        self.wait_for_rows(process)
        sender = self.sql("SELECT pid FROM pg_stat_replication")
        with subprocess.Popen(self.psql(), stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True) as session:
            print("BEGIN; INSERT INTO orders VALUES (101);", file=session.stdin, flush=True)
            support.wait_until(lambda: self.sql(
                "SELECT count(*) FROM pg_locks WHERE relation = 'orders'::regclass "
                "AND mode = 'RowExclusiveLock'") == "1")
            self.sql("ALTER PUBLICATION weir ADD TABLE orders; ALTER TABLE t ADD m int; UPDATE t SET n = 0")
            session.communicate("COMMIT;")
        self.wait_while_running(process, lambda: b"shop.public.orders" in self.weir("topic", "list"))
        self.wait_for_rows(process, "orders")
        self.sql("INSERT INTO orders SELECT generate_series(102, 111); UPDATE t SET n = 1")
        self.wait_for_rows(process)
        self.assertEqual(len(self.rows("orders")), 111)
        self.assertEqual(process.errors(), "")
        return self.sql("SELECT pid FROM pg_stat_replication") != sender

    def test_a_table_that_is_added_during_an_open_insert(self):
        self.follow_an_added_table("shop")

    def test_a_release_before_may_2025_gets_a_new_stream_for_a_copy(self):
        self.sql("""CREATE SCHEMA other; CREATE FUNCTION other.current_setting(text) RETURNS text LANGUAGE sql
            RETURN CASE $1 WHEN 'server_version_num' THEN '170004' ELSE pg_catalog.current_setting($1) END""")
        self.assertTrue(self.follow_an_added_table(IMITATING))

    def test_the_exceptions_of_a_publication_are_not_imported(self):
        """A view has the rows that PostgreSQL 19 stores for FOR ALL TABLES EXCEPT."""
        self.sql("""DROP PUBLICATION weir; CREATE PUBLICATION weir FOR ALL TABLES WITH (publish_via_partition_root);
            CREATE TABLE secrets () INHERITS (t); CREATE TABLE p (id int PRIMARY KEY) PARTITION BY HASH (id);
            CREATE TABLE p0 PARTITION OF p FOR VALUES WITH (MODULUS 1, REMAINDER 0);
            CREATE SCHEMA other; CREATE VIEW other.pg_publication_rel AS
            SELECT c.oid, p.oid prpubid, c.oid prrelid, true prexcept FROM pg_publication p, pg_class c
            WHERE relname IN ('secrets', 'p')""")
        self.assertEqual(self.run_import(connection=IMITATING), "")
        self.assertEqual(re.findall(r"shop\.public\.\w+", self.weir("topic", "list").decode()), ["shop.public.t"])


class Inheritance(ImportCase):
    def test_children_that_are_not_published_are_a_finding_with_a_remedy_that_works(self):
        self.run_import()
        self.sql("CREATE TABLE t1 () INHERITS (t); CREATE UNLOGGED TABLE t2 () INHERITS (t1);"
                 "INSERT INTO t1 VALUES (6, 6); INSERT INTO t2 VALUES (7, 7)")
        remedy = self.run_import().split("run:")[1]
        self.assertRegex(self.findings(), "(?s)importDegraded.*inheritance children.*does not inherit the key")
        self.sql(remedy + "UPDATE t SET n = 0")
        self.assertEqual(self.run_import(), "")
        self.assertNotIn("importDegraded", self.findings())
        self.assertEqual(self.rows() + self.rows("t1") + self.rows("t2"), self.source_rows())


class Settings(ImportCase):
    def test_a_role_that_is_read_only_and_has_short_timeouts(self):
        self.add_table("visits", "n int")
        self.sql("INSERT INTO visits VALUES (1); DROP ROLE IF EXISTS careful;"
                 "CREATE ROLE careful LOGIN REPLICATION PASSWORD 'careful'; GRANT SELECT ON t, visits TO careful;"
                 "ALTER ROLE careful SET default_transaction_read_only = on")
        if self.version() >= 17:
            self.sql("ALTER ROLE careful SET transaction_timeout = '200ms'")
        connection = "dbname=shop user=careful password=careful"
        self.run_import(connection=connection)
        self.sql("INSERT INTO t SELECT i, i FROM generate_series(6, 100000) i")
        self.assertEqual(self.run_import("--max-outage", "5s", connection=connection), "")
        self.assertIn(b'{"id":100000}', self.weir("consume", "shop.public.t", "--print-key"))
        self.assertEqual(len(self.events("visits")), 1)
        self.run_import("--drop", connection=connection)
        self.assertEqual(self.slots(), [])

    def test_a_standby_that_withholds_the_changes_is_an_outage(self):
        if self.version() >= 17:
            self.promote(self.own_server())
            self.sql("SELECT pg_create_physical_replication_slot('standby', true)")
            connection = "shop"
            begin, end = (f"ALTER SYSTEM SET synchronized_standby_slots = '{slots}'; SELECT pg_reload_conf()"
                          for slots in ("standby", ""))
        else:  # a view has the wait event, and a function drops the marks, without which no run ends
            connection = IMITATING
            begin = """CREATE SCHEMA other; CREATE VIEW other.pg_stat_activity AS
                SELECT pid, 'WaitForStandbyConfirmation' wait_event FROM pg_stat_activity;
                CREATE FUNCTION other.pg_logical_emit_message(bool, text, text) RETURNS int LANGUAGE sql RETURN 0"""
            end = "DROP SCHEMA other CASCADE"
        self.run_import()
        self.sql(f"{begin}; UPDATE t SET n = 0")
        errors = self.run_import("--timeout", "1s", "--max-outage", "1s", connection=connection, code=4)
        self.assertIn("withholds all changes until the standbys of synchronized_standby_slots", errors)
        process = self.start(*self.command("weir", "import", "shop", "--from-postgres", connection, "--follow",
                                           "--timeout", "4s"))
        self.wait_while_running(process, lambda: "importDegraded" in (text := self.findings()) and "withholds" in text)
        self.sql(f"{end}; UPDATE t SET n = 1")
        self.wait_for_rows(process)
        self.wait_while_running(process, lambda: "withholds" not in self.findings())


class NamedSlots(ImportCase):
    def test_a_slot_keeps_its_name_through_a_resynchronization(self):
        self.assertIn("[a-z0-9_]", self.run_import("--slot", "Shop; x", code=2))
        self.assert_imports("--slot", "shop")
        self.sql("DELETE FROM t WHERE id = 1")
        self.assertIn("this import has the slot shop", self.run_import("--slot", "other", code=2))
        self.assert_imports()
        self.assert_imports("--slot", "shop", "--resync")
        self.assertEqual(self.slots(), ["shop"])
        self.assert_imports("--slot", "other", "--resync")
        self.assertEqual(self.slots(), ["other"])
        self.sql("SELECT pg_drop_replication_slot('other')")
        self.assertIn("Patroni", self.run_import(code=1))

    def test_a_declared_slot_is_taken_over_but_not_that_of_an_original(self):
        self.sql("SELECT pg_create_logical_replication_slot('shop', 'pgoutput'); UPDATE t SET n = 0;"
                 "SELECT pg_create_physical_replication_slot('physical', true)")
        self.addCleanup(self.sql, "SELECT pg_drop_replication_slot('physical')")
        self.assertIn("is not a pgoutput slot", self.run_import("--slot", "physical", code=2))
        self.assertIn("takes it over", self.assert_imports("--slot", "shop"))
        original = self.data
        self.weir("backup", "--to", f"file://{self.folder}/backup")
        self.data = str(pathlib.Path(self.folder, "restored"))
        self.weir("restore", "--from", f"file://{self.folder}/backup")
        self.sql("DELETE FROM t WHERE id = 1")
        self.assertIn("choose another --slot", self.run_import("--slot", "shop", "--resync", code=2))
        self.assert_imports("--slot", "copy", "--resync")
        self.data = original
        self.assert_imports()
