"""debezium_table on a changing database. The expected sums come from PostgreSQL."""
import json
import pathlib
import subprocess
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "import"))
from import_case import ImportCase, support


class Rows(ImportCase):
    def setUp(self):
        super().setUp()
        self.add_table("orders", "id bigint PRIMARY KEY, amount int, discount int, seen int")
        self.assert_follows("INSERT INTO orders SELECT i, 10, 1, 0 FROM generate_series(1, 10) i")

    def attempt(self, *command):
        return subprocess.run(self.command(*command), capture_output=True, text=True, timeout=support.TIMEOUT,
                              check=False)

    def failed_rows(self):
        findings = json.loads(self.attempt("weir", "status", "-o", "json").stdout)["findings"]
        return "".join(one["text"] for one in findings if one["kind"] in ("rowsFailed", "applicationsUnchecked"))

    def total(self):
        return self.weir("state", "get", "net", "sums", "all").decode().split()[-1]

    def expected(self):
        return self.sql("SELECT sum(amount - coalesce(discount, 0)) FROM orders")

    def assert_follows(self, statement, *options):
        self.sql(statement)
        self.run_import(*options)
        self.run_program("net_sales", "--until-end")
        self.assertEqual((self.total(), self.failed_rows()), (self.expected(), ""))

    def assert_holds(self, statement, *parts):
        before = self.expected()
        self.sql(statement)
        self.run_import()
        done = self.attempt("net_sales", "--until-end")
        self.assertEqual(done.returncode, 1, done.stderr)
        finding = self.failed_rows()
        for part in ("shop.public.orders", *parts):
            self.assertIn(part, done.stderr)
            self.assertIn(part, finding)
        self.assertEqual(self.total(), before)

    def test_a_row_that_does_not_fit_is_failed_until_it_is_corrected_or_deleted(self):
        self.assert_follows("INSERT INTO orders VALUES (0, NULL); UPDATE orders SET amount = 5 WHERE id = 0")
        self.assert_holds("UPDATE orders SET amount = NULL WHERE id = 3", "key 3 ", "'/amount'")
        self.assertIn(b"key 3 ", self.weir("state", "scan", "net", "orders.failed-rows"))
        self.assert_follows("DELETE FROM orders WHERE id = 3")
        self.assert_holds("INSERT INTO orders VALUES (5000000000, 7)", "key 5000000000 ")
        self.assert_follows("UPDATE orders SET id = 50 WHERE id = 5000000000")

    def test_a_lost_column_holds_the_rows_until_it_is_restored(self):
        self.assert_holds("ALTER TABLE orders RENAME discount TO rebate", "'discount'")
        self.assert_follows("UPDATE orders SET rebate = 2; ALTER TABLE orders RENAME rebate TO discount")
        self.assert_holds("ALTER TABLE orders DROP discount", "'discount'", "--resync")
        self.assert_follows("ALTER TABLE orders ADD discount int", "--resync")
        self.weir("app", "reset", "net", "--execute")
        self.assert_follows("UPDATE orders SET discount = 3 WHERE id = 1")

    def test_a_replay_accepts_rows_that_are_older_than_their_column(self):
        self.sql("ALTER TABLE orders DROP discount")
        self.weir("topic", "delete", "shop.public.orders")
        self.run_import("--resync")
        for discount in (2, 3):
            self.weir("app", "reset", "net", "--execute")
            self.assert_follows("ALTER TABLE orders ADD IF NOT EXISTS discount int;"
                                f"UPDATE orders SET discount = {discount} WHERE id < 6")

    def test_a_running_program_reports_a_failed_row(self):
        self.sql("UPDATE orders SET amount = NULL WHERE id = 3")
        self.run_import()
        process = self.start(*self.command("net_sales", "--http", "127.0.0.1:0"))
        self.wait_while_running(process, lambda: "key 3 " in process.errors() and "key 3 " in self.failed_rows())
        self.stop(process)

    def test_a_column_that_nobody_reads_costs_nothing_downstream(self):
        topics = ("net-orders-changelog", "net")
        before = [self.records(topic) for topic in topics]
        self.assert_follows("UPDATE orders SET seen = seen + 1")
        self.assertEqual([self.records(topic) for topic in topics], before)
