"""The program of docs/guide/postgres.md with concurrent writers, kills, schema changes and a failover."""
import os
import pathlib
import random
import re
import signal
import subprocess
import threading
import time

from import_case import ImportCase, support

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/guide/postgres.md"
STEPS = 150 if support.FULL else 14


def change(rng):
    order, customer = rng.randrange(4000), rng.randrange(40)
    return rng.choice((
        f"INSERT INTO orders VALUES ({order}, {customer}, {rng.randrange(1, 999)}) ON CONFLICT DO NOTHING",
        f"UPDATE orders SET customer = {customer}, cents = cents + 1 WHERE id BETWEEN {order} AND {order + 9}",
        f"UPDATE orders SET id = {rng.randrange(4000)} WHERE id = {order}", f"DELETE FROM orders WHERE id = {order}",
        (f"INSERT INTO customers (id, country) VALUES ({customer}, 'c{rng.randrange(8)}') "
         "ON CONFLICT (id) DO UPDATE SET country = excluded.country"),
        f"DELETE FROM customers WHERE id = {customer} AND random() < 0.2"))


class Revenue(ImportCase):
    def setUp(self):
        super().setUp()
        self.promote(self.own_server("wal_keep_size=64MB"))
        self.sql("DROP PUBLICATION weir")
        self.sql("CREATE DATABASE reports", "postgres")
        preparation, self.query, self.derived = re.findall(r"```sql\n(.*?)```", PAGE.read_text(), re.DOTALL)
        self.sql(preparation)

    def is_current(self):
        exists = self.sql("SELECT to_regclass('revenue') IS NOT NULL", "reports") == "t"
        return exists and self.sql(self.derived, "reports") == self.sql(self.query)

    def write(self, seed, done):
        """Deadlocks, conflicts and outages fail some transactions."""
        rng = random.Random(seed)
        while not done.is_set():
            script = "".join(f"BEGIN; {change(rng)}; {change(rng)}; SELECT pg_sleep(0.005); "
                             f"{rng.choice(('COMMIT', 'COMMIT', 'ROLLBACK'))};\n" for _ in range(30))
            subprocess.run([f"{self.server.programs}/psql", "-Xq", "shop"], input=script, text=True, check=False,
                           env=self.server.environment, capture_output=True)

    def test_the_page_of_the_guide(self):
        self.run_program("revenue", "--until-end")
        self.assertEqual(self.sql(self.derived, "reports"), "France|450\nPeru|300")
        process = self.start(*self.command("revenue"))
        self.sql("UPDATE customers SET country = 'Peru'")
        self.wait_while_running(process, lambda: self.sql(self.derived, "reports") == "Peru|750")
        self.stop(process)

    def test_a_job_that_fails_ends_the_program(self):
        self.sql("DROP DATABASE reports", "postgres")
        self.assert_fails(2, 'database "reports" does not exist', program="revenue")
        self.sql("ALTER TABLE orders REPLICA IDENTITY DEFAULT")
        self.assert_fails(2, "REPLICA IDENTITY FULL", program="revenue", arguments=("--until-end",))

    def test_the_derived_table_equals_the_query(self):
        rng = random.Random(support.SEED)
        self.sql("INSERT INTO orders SELECT i, i % 40, i FROM generate_series(10, 3000) i")
        command = self.command("revenue", "--partitions", "4", "--threads", "2")
        process = self.start(*command)
        done = threading.Event()
        writers = [threading.Thread(target=self.write, args=(rng.random(), done)) for _ in range(3)]
        for writer in writers:
            writer.start()
            self.addCleanup(writer.join)
        self.addCleanup(done.set)
        for step in range(STEPS):
            time.sleep(rng.random())
            self.assertIsNone(process.poll(), f"seed {support.SEED}\n{process.errors()}")
            fault = "failover" if step == STEPS // 2 else rng.choice(("kill", "kill", "crash", "schema"))
            if fault == "schema":
                self.sql("SET deadlock_timeout = '1min';" + rng.choice((
                    "ALTER TABLE orders ALTER cents TYPE bigint USING cents + 1", "TRUNCATE customers",
                    f"ALTER TABLE customers ADD extra{step} int DEFAULT 1", f"ALTER TABLE orders ADD extra{step} int")))
            elif fault == "crash":
                self.server.stop(rng.choice((signal.SIGQUIT, signal.SIGINT)))
                self.server.start()
            else:
                if fault == "failover":
                    self.fail_over(process)
                process.kill()
                process.wait()
                process = self.start(*command, env=dict(os.environ))
        done.set()
        for writer in writers:
            writer.join()
        self.stop(process)
        self.run_program("revenue", "--until-end")
        self.assertEqual(self.sql(self.derived, "reports"), self.sql(self.query), f"seed {support.SEED}")
        for table in ("orders", "customers"):
            self.assertEqual(self.rows(table), self.source_rows(table), f"seed {support.SEED}")

    def fail_over(self, process):
        """The standby has no slot, and may lack the last transactions of both databases."""
        self.wait_while_running(process, self.slots)
        standby = self.own_server()
        self.server.stop()
        self.promote(standby)
        process.kill()
        process.wait()
        self.assert_fails(1, "--resync", program="revenue")
        resync = self.start(*self.command("revenue", "--resync"))
        self.wait_while_running(resync, self.slots)
        self.stop(resync)
