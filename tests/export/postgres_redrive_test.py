"""Redrives of the dead letters of an export to PostgreSQL."""
import re
import subprocess

from export_case import MARCH_1, support
from postgres_case import TO, UPSERT, PostgresCase

LETTERS = ("--on-error", "dead-letter")


class PostgresRedrive(PostgresCase):
    def setUp(self):
        super().setUp()
        self.create("--config", "retention.ms=-1")
        self.sql("CREATE TABLE t (_key text PRIMARY KEY, n int CONSTRAINT small CHECK (n < 10))")

    def repair(self):
        self.sql("ALTER TABLE t DROP CONSTRAINT small")
        return self.redrive()

    def table(self):
        return dict(self.rows("SELECT _key, n FROM t"))

    def use_server(self):
        broker = self.enterContext(subprocess.Popen(self.command("weir", "serve", "--listen", "127.0.0.1:0"),
                                                    stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True))
        self.addCleanup(broker.kill)
        address = re.search(r"127\.0\.0\.1:\d+", broker.stdout.readline())[0]
        self.command = lambda program, *rest: [f"{support.BIN}/{program}", "--bootstrap-server", address, *rest]

    def follow(self, *mode):
        self.send([("a", {"n": 10}), ("b", {"n": 1})])
        process = self.start("t", *TO, *LETTERS, *mode, "--follow")
        self.wait_while_running(process, lambda: self.exported() == 2)
        self.assertEqual(self.repair(), 1)
        self.wait_while_running(process, lambda: self.exported() == 2 and self.table() == {"a": 10, "b": 1})
        process.kill()
        process.wait()
        self.assertIn(b"exported 0 ", self.export(*mode))

    def test_a_follower_of_a_directory_appends_the_record(self):
        self.follow()

    def test_a_follower_of_a_server_upserts_the_record(self):
        self.use_server()
        self.follow(*UPSERT)

    def test_an_upsert_keeps_newer_rows_and_deletions(self):
        self.send([(key, {"n": 10}) for key in ("kept", "changed", "deleted", "twice", "later")])
        self.send([("changed", {"n": 1}), ("deleted", None), ("twice", {"n": 11})])
        self.export(*UPSERT, *LETTERS)
        self.as_of_release_0_3()
        self.send([("later", {"n": 2})])
        self.assertEqual(self.repair(), 6)
        self.export(*UPSERT)
        self.assertEqual(self.stderr.count("its key has a newer record"), 3)
        self.assertEqual(self.table(), {"kept": 10, "changed": 1, "twice": 11, "later": 2})

    def delete_after_growth(self, command, timestamp):
        self.send([(key, {"n": 10}) for key in "abcdefgh"])
        self.weir("topic", *command, "t", "--partitions", "4")
        self.send([(key, None, timestamp) for key in "abcdef"])
        self.export(*UPSERT, *LETTERS)
        self.assertEqual(self.repair(), 8)
        self.export(*UPSERT)
        self.assertEqual(self.table(), {"g": 10, "h": 10})

    def test_an_upsert_sees_deletions_after_an_ordered_growth(self):
        self.delete_after_growth(("grow", "--key-hash", "murmur2"), MARCH_1 - 1)

    def test_an_upsert_sees_later_deletions_in_other_partitions(self):
        self.delete_after_growth(("alter",), MARCH_1 + 1)

    def test_an_upsert_holds_a_record_whose_successors_are_unknown(self):
        self.send([("a", {"n": 10})])
        self.export(*UPSERT, *LETTERS)
        self.send([("a", None)])
        self.export(*UPSERT, *LETTERS)
        self.weir("topic", "delete-records", "t", "--partition", "0", "--before", "2")
        self.repair()
        self.assertIn(b"1 dead-lettered", self.export(*UPSERT, *LETTERS))
        self.assertIn("--to-source", self.stderr)
        self.assertEqual(self.table(), {})
        self.assertEqual(self.redrive("--to-source"), 1)
        self.export(*UPSERT)
        self.assertEqual(self.table(), {"a": 10})
