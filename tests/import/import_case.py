"""What the tests of the PostgreSQL source share. The expected rows always come from the server."""
import json
import os
import pathlib
import subprocess
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "export"))
import postgres_server
from export_case import support

SETTINGS = ("fsync=off", "shared_buffers=16MB", "wal_level=logical", "max_replication_slots=50", "autovacuum=off",
            "max_prepared_transactions=2")


class BackgroundCase(support.Case):
    def start(self, *command, **keywords):
        """Starts a program in the background. Its `errors()` returns what it has written to stderr."""
        self.started = getattr(self, "started", 0) + 1
        path = pathlib.Path(self.folder, f"errors-{self.started}")
        with path.open("wb") as errors:
            process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=errors, **keywords)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        process.errors = lambda: path.read_text(errors="replace")
        return process

    def wait_while_running(self, process, condition):
        try:
            support.wait_until(lambda: process.poll() is not None or condition())
        except AssertionError as timeout:
            raise AssertionError(process.errors()) from timeout
        self.assertIsNone(process.poll(), process.errors())

    def stop(self, process):
        process.terminate()
        self.assertEqual(process.wait(support.TIMEOUT), 0, process.errors())

    def records(self, topic):
        output = self.weir("consume", topic, "-o", "json", "--isolation-level", "read_committed")
        return [json.loads(line) for line in output.splitlines()]


@unittest.skipUnless(postgres_server.find_programs(), postgres_server.MISSING)
class ImportCase(BackgroundCase):
    """Each test has the database `shop`, with the table t in the publication `weir`."""

    @classmethod
    def setUpClass(cls):
        cls.shared = postgres_server.Server(*SETTINGS)
        cls.addClassCleanup(cls.shared.close)

    def setUp(self):
        super().setUp()
        self.use(self.shared)
        self.sql("SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE datname = 'shop'", "postgres")
        for statement in ("DROP DATABASE IF EXISTS shop", "CREATE DATABASE shop"):
            self.sql(statement, "postgres")
        self.sql("CREATE PUBLICATION weir WITH (publish_via_partition_root)")
        self.add_table("t", "id int PRIMARY KEY, n int")
        self.sql("INSERT INTO t SELECT i, i FROM generate_series(1, 5) i")

    def use(self, server):
        self.server = server
        os.environ.clear()
        os.environ.update(server.environment)

    def own_server(self, *settings, primary=None):
        server = postgres_server.Server(*SETTINGS, *settings, primary=primary or self.server)
        self.addCleanup(server.close)
        return server

    def promote(self, standby):
        standby.sql("SELECT pg_promote()")
        self.use(standby)

    def psql(self, database="shop"):
        return [f"{self.server.programs}/psql", "-XqAt", "-v", "ON_ERROR_STOP=1", "-d", database]

    def sql(self, statement, database="shop"):
        done = subprocess.run(self.psql(database), input=statement, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, f"{statement}\n{done.stderr}")
        return done.stdout.removesuffix("\n")

    def add_table(self, name, columns, identity="FULL"):
        self.sql(f"CREATE TABLE {name} ({columns}); ALTER TABLE {name} REPLICA IDENTITY {identity};"
                 f"ALTER PUBLICATION weir ADD TABLE {name}")

    def run_import(self, *options, code=0, connection="shop"):
        self.weir("import", "shop", "--from-postgres", connection, "--partitions", "3", *options, code=code)
        return self.stderr

    def follow(self, *options):
        process = self.start(*self.command("weir", "import", "shop", "--from-postgres", "shop", "--follow", *options))
        self.wait_while_running(process, lambda: self.sql(
            "SELECT count(*) FROM pg_stat_replication WHERE application_name = 'weir import' AND state = 'streaming'")
            == "1")
        return process

    def events(self, table="t"):
        """[(key, operation, row)]; a tombstone has the operation None."""
        payloads = ((record["key"], json.loads(record["value"])["payload"] if record["value"] else {})
                    for record in self.records(f"shop.public.{table}"))
        return [(key, payload.get("op"), payload.get("after")) for key, payload in payloads]

    def rows(self, table="t"):
        latest = {key: row for key, _, row in self.events(table)}
        return sorted((without_nulls(row) for row in latest.values() if row is not None), key=str)

    def source_rows(self, table="t", condition="true"):
        lines = self.sql(f"SELECT to_json(r) FROM {table} r WHERE {condition}").splitlines()
        return sorted((without_nulls(json.loads(line)) for line in lines), key=str)

    def assert_imports(self, *options, table="t"):
        """Returns what the import has written to stderr."""
        errors = self.run_import(*options)
        self.assertEqual(self.rows(table), self.source_rows(table))
        return errors

    def wait_for_rows(self, process, table="t"):
        self.wait_while_running(process, lambda: self.rows(table) == self.source_rows(table))

    def findings(self):
        return subprocess.run(self.command("weir", "status", "-o", "json"), capture_output=True, text=True,
                              check=False).stdout

    def version(self):
        return int(self.sql("SHOW server_version_num")) // 10000

    def slots(self):
        return self.sql("SELECT slot_name FROM pg_replication_slots WHERE database = 'shop'").split()


def without_nulls(row):
    return {name: value for name, value in row.items() if value is not None}
