"""The program of docs/guide/postgres.md with concurrent writers, kills, schema changes and a failover."""
import contextlib
import itertools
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

# The lock orders the commits, so `states` has the query's result after each transaction of the source.
SOURCE_STATES = """
CREATE TABLE states (number serial, state text);
CREATE PROCEDURE note() LANGUAGE plpgsql AS $$ BEGIN
  PERFORM pg_advisory_xact_lock(1);
  INSERT INTO states (state) SELECT '=' || coalesce(string_agg(r::text, ''), '') FROM ({}) r;
END $$;
CALL note()"""
# Storing the position is the last statement of each commit of the export.
DERIVED_STATES = SOURCE_STATES + """;
CREATE FUNCTION on_commit() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN CALL note(); RETURN NULL; END $$;
CREATE TRIGGER on_commit AFTER UPDATE ON weir_export_offsets EXECUTE FUNCTION on_commit()"""
RAISE = "UPDATE orders SET {0} = {0} + 7 WHERE id % 50 = 0"
MIGRATIONS = (
    "ALTER TABLE orders ALTER cents TYPE bigint USING cents + 1",
    "TRUNCATE customers; INSERT INTO customers (id, country) SELECT i, 'c' || i % 5 FROM generate_series(9, 30) i",
    "ALTER TABLE customers ADD extra{step} int DEFAULT 1",
    "ALTER TABLE orders ADD extra{step} int",
    ("ALTER TABLE orders ADD d bigint; UPDATE orders SET d = cents + 2; ALTER TABLE orders DROP cents;"
     "ALTER TABLE orders RENAME d TO cents"),
    f"ALTER TABLE orders RENAME cents TO d; {RAISE.format('d')}; ALTER TABLE orders RENAME d TO cents",
    f"ALTER PUBLICATION weir DROP TABLE orders; {RAISE.format('cents')}; ALTER PUBLICATION weir ADD TABLE orders",
    "ALTER TABLE orders REPLICA IDENTITY FULL",
    "ALTER TABLE orders REPLICA IDENTITY DEFAULT",
    "CLUSTER orders USING orders_pkey",
    ("CREATE TABLE c (LIKE customers INCLUDING ALL); INSERT INTO c SELECT * FROM customers WHERE id % 3 > 0;"
     "DROP TABLE customers; ALTER TABLE c RENAME TO customers; ALTER TABLE customers REPLICA IDENTITY FULL;"
     "ALTER PUBLICATION weir ADD TABLE customers"))


def transaction(statements, mode="ACCESS EXCLUSIVE", end="COMMIT"):
    return f"BEGIN; LOCK orders, customers IN {mode} MODE; {statements}; CALL note(); {end};\n"


def change(rng):
    order, customer = rng.randrange(4000), rng.randrange(40)
    return rng.choice((
        (f"INSERT INTO orders (id, customer, cents) VALUES ({order}, {customer}, {rng.randrange(1, 999)}) "
         "ON CONFLICT DO NOTHING"),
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

    def derived_rows(self):
        exists = self.sql("SELECT to_regclass('revenue') IS NOT NULL", "reports") == "t"
        return self.sql(self.derived, "reports") if exists else ""

    def is_current(self):
        return self.derived_rows() == self.sql(self.query)

    def record_states(self, *options):
        self.run_program("revenue", "--until-end", *options)
        self.sql(SOURCE_STATES.format(self.query.rstrip(";\n")))
        self.sql(DERIVED_STATES.format(self.derived.rstrip(";\n")), "reports")

    def states(self, database="reports"):
        every = self.sql("SELECT state FROM states ORDER BY number", database).splitlines()
        return [state for state, _ in itertools.groupby(every)]

    def assert_consistent(self):
        """The derived states are a subsequence of the source's."""
        derived, remaining = self.states(), iter(self.states("shop"))
        for number, state in enumerate(derived):
            self.assertTrue(state in remaining, f"seed {support.SEED}: state {number} of {len(derived)} is {state}")

    def await_states(self, process, count):
        wanted = len(self.states()) + count
        self.wait_while_running(process, lambda: len(self.states()) >= wanted)

    @contextlib.contextmanager
    def writers(self, rng):
        done = threading.Event()
        threads = [threading.Thread(target=self.write, args=(rng.random(), done)) for _ in range(3)]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            done.set()
            for thread in threads:
                thread.join()

    def write(self, seed, done):
        """Deadlocks, conflicts and outages fail some transactions."""
        rng = random.Random(seed)
        while not done.is_set():
            script = "".join(transaction(f"{change(rng)}; {change(rng)}; SELECT pg_sleep(0.02)", "ROW EXCLUSIVE",
                                         rng.choice(("COMMIT", "COMMIT", "ROLLBACK"))) for _ in range(30))
            subprocess.run([f"{self.server.programs}/psql", "-Xq", "shop"], input=script, text=True, check=False,
                           env=self.server.environment, capture_output=True)

    def test_the_page_of_the_guide(self):
        self.run_program("revenue", "--until-end")
        self.assertEqual(self.sql(self.derived, "reports"), "France|450\nPeru|300")
        self.assertEqual(self.stderr, "")
        process = self.start(*self.command("revenue"))
        self.sql("UPDATE customers SET country = 'Peru'")
        self.wait_while_running(process, lambda: self.sql(self.derived, "reports") == "Peru|750")
        self.stop(process)

    def test_a_job_that_fails_ends_the_program(self):
        self.sql("DROP DATABASE reports", "postgres")
        self.assert_fails(2, 'database "reports" does not exist', program="revenue")
        self.sql("DROP PUBLICATION weir")
        self.assert_fails(2, "CREATE PUBLICATION", program="revenue", arguments=("--until-end",))

    def test_steady_writes_give_consistent_states_and_no_warning(self):
        self.sql("INSERT INTO orders SELECT i, i % 40, i FROM generate_series(10, 3000) i")
        self.record_states("--partitions", "4")
        process = self.start(*self.command("revenue", "--threads", "2"))
        with self.writers(random.Random(support.SEED)):
            self.await_states(process, 4)
        self.wait_while_running(process, self.is_current)
        self.stop(process)
        self.assert_consistent()
        self.assertEqual(process.errors(), "")

    def test_a_row_that_does_not_fit_keeps_the_last_result(self):
        self.sql("ALTER TABLE orders ALTER cents DROP NOT NULL")
        self.record_states()
        self.sql(transaction("UPDATE orders SET cents = CASE id WHEN 1 THEN NULL ELSE cents + 1 END"))
        self.assert_fails(1, "cents", program="revenue", arguments=("--until-end",))
        process = self.start(*self.command("revenue"))
        self.wait_while_running(process, lambda: "keep their last consistent result" in process.errors())
        self.assertEqual(self.states(), ["=(France,450)(Peru,300)"])
        self.sql(transaction("UPDATE orders SET cents = 1 WHERE id = 1"))
        self.wait_while_running(process, self.is_current)
        self.stop(process)
        self.assert_consistent()

    def test_a_table_that_is_no_longer_published_keeps_the_last_result(self):
        self.record_states()
        self.sql(transaction("ALTER PUBLICATION weir DROP TABLE customers; UPDATE customers SET country = 'Chad';"
                             "UPDATE orders SET cents = 1"))
        self.assert_fails(2, "customers", program="revenue", arguments=("--until-end",))
        self.sql("ALTER PUBLICATION weir ADD TABLE customers")
        self.run_program("revenue", "--until-end")
        self.assertEqual(self.states(), ["=(France,450)(Peru,300)", "=(Chad,3)"])

    def test_an_input_from_elsewhere_ends_the_steps(self):
        for number, topic in enumerate(("people", "shop.people"), 1):
            self.weir("topic", "create", topic)
            self.weir("produce", topic, "--key-separator", "|", stdin=(
                f'{{"id":1}}|{{"op":"c","after":{{"country":"c{number}"}}}}\n').encode())
            process = self.start(*self.command("revenue", "--application-id", topic, "--topic",
                                               f"shop.public.customers={topic}"))
            self.wait_while_running(process, lambda row=f"c{number}|450": row in self.derived_rows())
            self.stop(process)
            self.assertEqual(process.errors().count(f"because no import of this program writes topic {topic}"), 1)
            self.assertIn("import shop still writes topic shop.public.customers", process.errors())

    def test_steps_pause_while_a_second_instance_runs(self):
        self.record_states("--partitions", "2")
        first = self.start(*self.command("revenue"))
        with self.writers(random.Random(support.SEED)):
            self.await_states(first, 1)
            second = self.start(*self.command("revenue", "--state-dir", f"{self.folder}/second"))
            self.wait_while_running(second, lambda: all("several instances" in one.errors() for one in (first, second)))
        self.wait_while_running(second, self.is_current)
        self.sql("ALTER PUBLICATION weir DROP TABLE customers")
        self.stop(first)
        self.wait_while_running(second, lambda: "not consistent yet" in second.errors())
        self.sql("TRUNCATE states", "reports")
        self.sql(transaction("UPDATE orders SET cents = cents + 1; UPDATE customers SET country = 'Chad'"))
        self.wait_for_rows(second, "orders")
        self.sql("ALTER PUBLICATION weir ADD TABLE customers")
        self.wait_while_running(second, self.is_current)
        self.assert_consistent()
        self.wait_while_running(second, lambda: "consistent again" in second.errors())
        self.stop(second)

    def test_an_instance_takes_its_export_back(self):
        self.record_states("--partitions", "2")
        first = self.start(*self.command("revenue"))
        with self.writers(random.Random(support.SEED)):
            self.await_states(first, 1)
            second = self.start(*self.command("revenue", "--state-dir", f"{self.folder}/second"))
            self.wait_while_running(first, lambda: "another instance exports" in first.errors())
        self.stop(second)
        self.sql("INSERT INTO customers VALUES (999, 'Fiji'); INSERT INTO orders VALUES (99999, 999, 1)")
        self.wait_while_running(first, self.is_current)
        self.stop(first)

    def test_the_derived_table_equals_the_query(self):
        rng = random.Random(support.SEED)
        self.sql("INSERT INTO orders SELECT i, i % 40, i FROM generate_series(10, 3000) i")
        self.record_states("--partitions", "4")
        command = self.command("revenue", "--threads", "2")
        process = self.start(*command)
        with self.writers(rng):
            for step in range(STEPS):
                self.await_states(process, rng.choice((0, 0, 1, 2)))
                time.sleep(rng.random())
                migration = transaction(rng.choice(MIGRATIONS).format(step=step))
                fault = rng.choice(("kill", "kill and migrate", "crash", "migrate", "migrate"))
                if step == STEPS // 2:
                    self.fail_over(process)
                elif fault == "crash":
                    self.server.stop(rng.choice((signal.SIGQUIT, signal.SIGINT)))
                    self.server.start()
                elif "kill" in fault:
                    process.kill()
                    self.assertEqual(process.wait(), -signal.SIGKILL, process.errors())
                if "migrate" in fault:
                    self.sql(migration)
                if process.returncode is not None:
                    process = self.start(*command, env=dict(os.environ))
        self.stop(process)
        self.run_program("revenue", "--until-end")
        self.assertEqual(self.sql(self.derived, "reports"), self.sql(self.query), f"seed {support.SEED}")
        self.assert_consistent()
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
