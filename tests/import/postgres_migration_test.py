"""weir import: DDL that leaves few traces, routine maintenance, and positions of version 0.5."""
import json
import os
import random
import subprocess

from import_case import ImportCase, support

LARGE = "(SELECT string_agg(md5(i::text), '') FROM generate_series(1, 200) i)"


class MigrationCase(ImportCase):
    def add_partitioned(self):
        self.sql("""CREATE TYPE mood AS ENUM ('sad');
            CREATE TABLE p (id int PRIMARY KEY, n int, v varchar(20), mood mood) PARTITION BY RANGE (id);
            CREATE TABLE p0 PARTITION OF p FOR VALUES FROM (0) TO (10);
            CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (10) TO (20);
            CREATE TABLE p2 PARTITION OF p FOR VALUES FROM (20) TO (100);
            INSERT INTO p SELECT i, i, i, 'sad' FROM generate_series(0, 99) i; ALTER PUBLICATION weir ADD TABLE p""")

    def assert_writes(self, change, count, table):
        before = len(self.events(table))
        self.sql(change)
        self.assert_imports(table=table)
        self.assertEqual(len(self.events(table)) - before, count, change)


class Ddl(MigrationCase):
    def test_events_of_a_state_that_no_comparison_has_seen(self):
        changes = [change.replace("@", f"t{i}") for i, change in enumerate((
            "ALTER TABLE @ ADD d int; UPDATE @ SET d = 1; ALTER TABLE @ RENAME d TO discount",
            "ALTER TABLE @ ADD d int; UPDATE @ SET d = 1; ALTER TABLE @ DROP d, ADD d int",
            "ALTER TABLE @ RENAME n TO m; UPDATE @ SET m = 0 WHERE id = 1; ALTER TABLE @ RENAME m TO n",
            "UPDATE @ SET n = -n; ALTER TABLE @ ALTER n TYPE oid; UPDATE @ SET e = e; ALTER TABLE @ ALTER n TYPE int",
            "ALTER TABLE @ ADD d int DEFAULT 1; VACUUM FULL @",
            "ALTER TYPE @e RENAME VALUE 'a' TO 'b'; UPDATE @ SET e = e; ALTER TYPE @e RENAME VALUE 'b' TO 'a'",
            "ALTER TYPE @e ADD VALUE 'b'; UPDATE @ SET e = 'b'; ALTER TYPE @e RENAME VALUE 'b' TO 'c'",
            ("ALTER TYPE @e ADD VALUE 'b'; UPDATE @ SET e = 'b'; ALTER TYPE @e RENAME VALUE 'b' TO 'c';"
             "ALTER TYPE @e ADD VALUE 'b'"),
            ("ALTER TABLE @ ADD es @e[]; ALTER TYPE @e ADD VALUE 'b'; UPDATE @ SET es = '{b}';"
             "ALTER TYPE @e RENAME VALUE 'b' TO 'c'"),
            ("ALTER TABLE @ DROP CONSTRAINT @_pkey; INSERT INTO @ VALUES (1, 9); DELETE FROM @ WHERE n = 9;"
             "ALTER TABLE @ ADD PRIMARY KEY (id)"),
            ("CREATE UNIQUE INDEX @n ON @ (n); ALTER TABLE @ REPLICA IDENTITY USING INDEX @n; UPDATE @ SET id = -id;"
             "ALTER TABLE @ REPLICA IDENTITY DEFAULT")))]
        for i in range(len(changes)):
            self.sql(f"CREATE TYPE t{i}e AS ENUM ('a')")
            self.add_table(f"t{i}", f"id int PRIMARY KEY, n int NOT NULL, e t{i}e")
            self.sql(f"INSERT INTO t{i} VALUES (1, 1, 'a'), (2, 2, 'a')")
        self.run_import()
        self.sql(";".join(changes))
        self.run_import()
        for i, change in enumerate(changes):
            self.assertEqual(self.rows(f"t{i}"), self.source_rows(f"t{i}"), change)

    def test_a_running_import_copies_only_for_a_column_that_was_renamed(self):
        process = self.follow()
        self.wait_for_rows(process)
        self.sql("BEGIN; ALTER TABLE t ADD plain int; UPDATE t SET plain = 1; COMMIT")
        self.wait_for_rows(process)
        self.sql("DELETE FROM t WHERE id = 1")
        self.wait_for_rows(process)
        self.assertEqual(process.errors(), "")
        self.sql("BEGIN; ALTER TABLE t ADD d int; UPDATE t SET d = 1; ALTER TABLE t RENAME d TO discount; COMMIT")
        self.wait_for_rows(process)

    def test_a_table_that_is_gone_is_a_finding_until_it_returns_or_its_topic_is_deleted(self):
        self.add_table("u", "id int PRIMARY KEY")
        self.run_import()
        self.sql("DROP TABLE t, u; CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (9)")
        self.run_import()
        self.assertRegex(self.findings(), "(?s)importDegraded.*shop.public.t has left")
        self.sql("ALTER PUBLICATION weir ADD TABLE t")
        self.assert_imports()
        self.assertIn("weir topic delete shop.public.u", self.findings())
        self.weir("topic", "delete", "shop.public.u")
        self.run_import()
        self.assertNotIn("importDegraded", self.findings())

    def test_random_statements_while_it_runs_and_while_it_is_stopped(self):
        rng = random.Random(support.SEED)
        self.add_partitioned()
        self.sql("ALTER TABLE t ADD mood mood, ADD body text; ALTER TABLE p ADD body text")

        def write(table):
            key = rng.randrange(30)
            return rng.choice((
                (f"INSERT INTO {table} (id, n, body) SELECT g, g, {LARGE} FROM generate_series({key}, {key + 4}) g "
                 "ON CONFLICT DO NOTHING"), f"DELETE FROM {table} WHERE id = {key}",
                f"UPDATE {table} SET {rng.choice('nab')} = {key} WHERE id % 3 = {key % 3}",
                f"UPDATE {table} SET id = {rng.randrange(30)} WHERE id = {key}",
                f"UPDATE {table} SET mood = enum_last(mood) WHERE id < {key}"))

        def statement():
            table, (one, other), part = rng.choice("tp"), rng.sample("ab", 2), rng.randrange(2)
            leaf, bounds = rng.choice(("t", f"p{part}")), f"FOR VALUES FROM ({part * 10}) TO ({part * 10 + 10})"
            return write(table) if rng.random() < 0.75 else rng.choice((
                f"ALTER TABLE {table} ADD {one} int {rng.choice(('', 'DEFAULT 1'))}", f"ALTER TABLE {table} DROP {one}",
                f"ALTER TABLE {table} RENAME {one} TO {other}", f"ALTER TABLE {table} ALTER n TYPE int USING n + 1",
                f"ALTER TABLE {table} RENAME n TO m; {write(table)}; ALTER TABLE {table} RENAME m TO n",
                f"ALTER TYPE mood ADD VALUE '{one}'", f"ALTER TYPE mood RENAME VALUE '{one}' TO '{other}'",
                f"VACUUM FULL {leaf}", f"TRUNCATE {leaf}", f"DROP TABLE p{part}",
                f"CREATE TABLE p{part} PARTITION OF p {bounds}",
                f"ALTER TABLE {leaf} REPLICA IDENTITY {rng.choice(('FULL', 'DEFAULT'))}",
                f"ALTER TABLE p{part} SET UNLOGGED; {write('p')}; ALTER TABLE p{part} SET LOGGED",
                (f"ALTER TABLE p DETACH PARTITION p{part}; DELETE FROM p{part} WHERE id % 4 = 0;"
                 f"ALTER TABLE p ATTACH PARTITION p{part} {bounds}")))

        self.run_import()
        for _ in range(100 if support.FULL else 6):
            process = self.follow() if rng.random() < 0.5 else None
            script = "".join(f"{statement()}; SELECT pg_sleep({0.02 if process else 0});\n" for _ in range(16))
            subprocess.run([*self.psql(), "-v", "ON_ERROR_STOP=0"], input=script, text=True, capture_output=True,
                           check=True)
            if process:
                self.assertIsNone(process.poll(), process.errors())
                process.kill()
                process.wait()
            self.run_import()
            for name in "tp":
                self.assertTrue(self.rows(name) == self.source_rows(name), f"{name}, seed {support.SEED}\n{script}")


class Maintenance(MigrationCase):
    def test_only_the_rows_that_change_are_written(self):
        self.add_partitioned()
        self.run_import()
        for change, count in (
                ("ALTER TABLE p ALTER v TYPE varchar(40); REINDEX TABLE CONCURRENTLY p", 0), ("VACUUM FULL p0", 0),
                ("ALTER TABLE p ALTER v TYPE text; CLUSTER p2 USING p2_pkey", 0),
                ("UPDATE p SET n = 0 WHERE id = 1; DROP TABLE p0", 11), ("TRUNCATE p1", 10),
                ("CREATE TABLE p3 PARTITION OF p FOR VALUES FROM (100) TO (200)", 0),
                ("ALTER TYPE mood ADD VALUE 'glad'; INSERT INTO p VALUES (100, 1, 'v', 'glad')", 1),
                ("ALTER TABLE p DETACH PARTITION p3 CONCURRENTLY", 1)):
            self.assert_writes(change, count, "p")

    def test_a_publication_of_all_tables(self):
        self.sql("DROP PUBLICATION weir; CREATE PUBLICATION weir FOR ALL TABLES")
        self.run_import()
        self.assert_writes("VACUUM FULL", 0, "t")
        self.assert_writes("ALTER TABLE t SET UNLOGGED; DELETE FROM t WHERE id = 1; ALTER TABLE t SET LOGGED", 5, "t")

    def test_retention_by_time(self):
        self.sql(r"""CREATE TABLE p (value text, at timestamptz, n serial, PRIMARY KEY (value, at))
              PARTITION BY RANGE (at);
            CREATE TABLE p0 PARTITION OF p FOR VALUES FROM ('2020-01-01') TO ('2021-01-01');
            CREATE TABLE p1 PARTITION OF p FOR VALUES FROM ('2021-01-01') TO ('2022-01-01');
            CREATE TABLE rest PARTITION OF p DEFAULT; ALTER PUBLICATION weir ADD TABLE p;
            INSERT INTO p SELECT E'é"''\\\n', make_timestamptz(y, 2, 3, 4, 5, 6.789)
              FROM generate_series(2020, 2024) y""")
        self.run_import()
        for change, is_cheap in (
                ("DROP TABLE p0", True), ("INSERT INTO p VALUES ('', '0044-03-15 BC'); DROP TABLE p1", False),
                ("TRUNCATE p; INSERT INTO p VALUES ('', '10000-03-15'); VACUUM FULL p", False)):
            self.sql(change)
            self.assertEqual("copied again" not in self.run_import(), is_cheap)
            self.assertCountEqual([str(row["n"]) for row in self.rows("p")], self.sql("SELECT n FROM p").split())


class Upgrade(MigrationCase):
    def run_0_5(self):
        """Runs the program that WEIR_TEST_WEIR_0_5 names, or else reduces the position to the fields of 0.5."""
        if program := os.environ.get("WEIR_TEST_WEIR_0_5"):
            subprocess.run([program, "--data", self.data, "import", "shop", "--from-postgres", "shop"], check=True,
                           capture_output=True)
            return
        self.run_import()
        head, text = self.records("shop.imported")[-1]["value"].split("\n")
        position = json.loads(text)
        del position["horizon"]
        position["tables"] = {topic: {"key": table["key"], "digest": table["digest"]}
                              for topic, table in position["tables"].items()}
        self.weir("produce", "shop.imported", "--input-format", "json",
                  stdin=json.dumps({"key": "shop", "value": f"{head}\n{json.dumps(position)}"}).encode())

    def test_it_continues_without_a_copy_and_topics_keep_their_names(self):
        self.add_partitioned()
        self.add_table("é", "id numeric(4, 2) PRIMARY KEY, price money, moods mood[]")
        self.sql("".join(f"ALTER TABLE p{i} REPLICA IDENTITY FULL;" for i in range(3)) + "INSERT INTO é VALUES (1, 1);"
                 "ALTER TABLE t ADD gone int; ALTER TABLE t DROP gone; ALTER TYPE mood ADD VALUE 'glad';"
                 "DROP PUBLICATION weir")
        for tables in ("TABLE t, p, é", "ALL TABLES"):
            self.data += "x"
            self.sql(f"CREATE PUBLICATION weir FOR {tables} WITH (publish_via_partition_root)")
            for _ in range(2):
                self.run_0_5()
                self.assert_writes("UPDATE p SET n = n + 1 WHERE id = 1", 1, "p")
            self.run_0_5()
            self.sql("CREATE TABLE ü (id int PRIMARY KEY); INSERT INTO ü VALUES (7); UPDATE é SET price = 2")
            self.assertEqual(self.run_import(), "")
            self.assertEqual([event[:2] for event in self.events("__")], [('{"id":"1.00"}', op) for op in "ru"])
            self.assertEqual((len(self.events()), len(self.events("p"))), (5, 102))
            self.sql("DROP PUBLICATION weir; DROP TABLE ü")

    def test_keys_keep_their_text_until_the_topic_is_replaced(self):
        self.add_table("bids", "price numeric PRIMARY KEY")
        self.sql("INSERT INTO bids VALUES (1)")
        self.run_0_5()
        self.sql("INSERT INTO bids VALUES (2.50)")
        self.run_import()
        self.assertCountEqual([key for key, _, _ in self.events("bids")], ['{"price":"1"}', '{"price":"2.50"}'])
        self.assertIn("delete topic shop.public.bids", self.findings())
        self.weir("topic", "delete", "shop.public.bids")
        self.run_import()
        self.assertCountEqual([key for key, _, _ in self.events("bids")], ['{"price":"1"}', '{"price":"2.5"}'])
        self.assertNotIn("importDegraded", self.findings())

    def test_money_has_the_digits_of_the_locale(self):
        server = self.own_server()
        for name in ("ja_JP", "ar_KW"):
            if subprocess.run(["localedef", "-i", name, "-f", "UTF-8", f"{server.folder}/{name}.UTF-8"],
                              capture_output=True, check=False).returncode:
                self.skipTest("the package locales is not installed")
        server.stop()
        server.environment["LOCPATH"] = server.folder
        server.start()
        self.promote(server)
        self.add_table("prices", "id serial PRIMARY KEY, price money, history money[]")
        insert = "INSERT INTO prices (price, history) VALUES (1500, ARRAY[-1234567.891, 0.004]::money[])"
        self.sql(insert)
        self.run_0_5()
        for name in ("ja_JP", "ar_KW"):
            self.sql(f"ALTER DATABASE shop SET lc_monetary = '{name}.UTF-8'")
            self.run_import()
            self.sql(insert)
            self.run_import()
            self.assertEqual(self.rows("prices"), self.source_rows(
                "(SELECT id, price::numeric::text, history::numeric[]::text[] FROM prices)"))
