"""averages --window against exact fractions, and orders against SQLite."""
import collections
import datetime
import fractions
import json
import pathlib
import random
import sqlite3
import subprocess

from support import TIMEOUT, Case, log_bytes, wait_until

DAY = 86_400_000


def iso(milliseconds):
    return datetime.datetime.fromtimestamp(milliseconds // 1000, datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def json_rows(output):
    return [json.loads(line, parse_float=fractions.Fraction) for line in output.splitlines()]


def json_lines(events):
    return "".join(json.dumps(event) + "\n" for event in events).encode()


class WindowedAverages(Case):
    def averages(self, *arguments, **keywords):
        return self.run_program("averages", "-q", "--until-end", *arguments, **keywords)

    def check(self, output, quotes, size, advance):
        expected = collections.defaultdict(list)
        for symbol, day, cents in quotes:
            for start in range(day - size + 1, day + 1):
                if start % advance == 0:
                    expected[symbol, iso(start * DAY), iso((start + size) * DAY)].append(cents)
        rows = json_rows(output)
        self.assertEqual([(row["symbol"], row["start"], row["end"]) for row in rows], sorted(expected))
        for row, (_, prices) in zip(rows, sorted(expected.items()), strict=True):
            self.assertEqual(row["count"], len(prices))
            self.assertLess(abs(row["average"] - fractions.Fraction(sum(prices), 100 * len(prices))), 1e-15)

    def test_unsorted_quotes_in_two_runs_and_replayed(self):
        rng = random.Random(1)
        quotes = [(rng.choice(["A", "B@/x", "C"]), rng.randrange(19_000, 19_200), rng.randrange(10_000))
                  for _ in range(300)]
        moving = ("--window", "30d", "--advance", "1d", "-o", "json")
        for part in (quotes[:150], quotes[150:]):
            text = "".join(f"{symbol},{iso(day * DAY)},{cents / 100:.2f}\n" for symbol, day, cents in part)
            live = self.averages("-", "--partitions", "3", *moving, stdin=text.encode())
        self.check(live, quotes, 30, 1)
        self.assertEqual(self.averages("--application-id", "replay", "--threads", "2", *moving), live)
        self.check(self.averages("--window", "1w", "-o", "json"), quotes, 7, 7)

    def test_top_shows_the_latest_windows_and_1969_has_none(self):
        quotes = b"A,1969-05-01,9\nA,1970-01-01,1\nB,2026-03-01,2\nB,2026-03-01,3\n"
        latest = b"B\t2026-03-01T00:00:00Z\t2026-03-02T00:00:00Z\t2.5\t2\n"
        self.assertEqual(self.averages("-", "--window", "1d", stdin=quotes),
                         b"A\t1970-01-01T00:00:00Z\t1970-01-02T00:00:00Z\t1\t1\n" + latest)
        self.assertIn("windows start in 1970", self.stderr)
        self.assertEqual(self.averages("--window", "24h", "--top", "1"), latest)

    def test_invalid_windows(self):
        for arguments in ("--window 30", "--window 0d", "--window 999999999999999d", "--advance 1d",
                          "--window 1d --advance 2d", "--window 30d --advance 1s"):
            self.assert_fails(2, "--window", program="averages", arguments=arguments.split())


def random_shop(rng):
    begin = 20_000 * DAY
    customers = [{"id": f"c{i}", "region": rng.choice(["north", "süd", "west"]), "time": time}
                 for i in range(20) for time in (begin + rng.randrange(90 * DAY), 0)]
    orders = [{"id": i, "customer": f"c{rng.randrange(22)}", "time": begin + rng.randrange(90 * DAY)}
              for i in range(200)]
    payments = [{"id": f"p{i}", "order": order["id"], "amount": rng.randrange(-500, 50_000) / 100,
                 "time": order["time"] + rng.choice([-1, 0, 30 * DAY, 30 * DAY + 1, rng.randrange(9 * DAY)])}
                for i, order in enumerate(rng.choices(orders, k=300))]
    return customers, orders[5:], payments


def revenue_by_sql(customers, orders, payments):
    database = sqlite3.connect(":memory:")
    database.executescript("create table c(id, region, t); create table o(id, customer, t); create table p(o, a, t)")
    database.executemany("insert into c values (:id, :region, :time)", customers)
    database.executemany("insert into o values (:id, :customer, :time)", orders)
    database.executemany("insert into p values (:order, :amount, :time)", payments)
    rows = database.execute("""
        select coalesce((select region from c where c.id = customer and c.t <= o.t order by c.t desc), 'unknown'),
               p.t / :day * :day, sum(cast(round(a * 100) as integer)), count(*)
        from o join p on p.o = o.id and p.t between o.t and o.t + 30 * :day
        group by 1, 2 order by 1, 2""", {"day": DAY}).fetchall()
    database.close()
    return [{"region": region, "start": iso(start), "end": iso(start + DAY),
             "revenue": fractions.Fraction(cents, 100), "payments": count} for region, start, cents, count in rows]


class Orders(Case):
    def orders(self, *arguments, **keywords):
        return json_rows(self.run_program("orders", "-q", "--until-end", "-o", "json", *arguments, **keywords))

    def files(self, **contents):
        for name, events in contents.items():
            pathlib.Path(self.folder, name).write_bytes(json_lines(events))
        return [f"--{name}={self.folder}/{name}" for name in contents]

    def test_killed_live_run_equals_replay(self):
        customers, orders, payments = random_shop(random.Random(2))
        expected = revenue_by_sql(customers, orders, payments)
        command = self.command("orders", "-q", "--partitions", "3", "--payments", "-",
                               *self.files(customers=customers, orders=orders[:120]))
        with subprocess.Popen(command, stdin=subprocess.PIPE) as live:
            try:
                live.stdin.write(json_lines(payments[:200]))
                live.stdin.flush()
                wait_until(lambda: log_bytes(self.data, "revenue") > 0 or live.poll() is not None)
            finally:
                live.kill()
            self.assertEqual(live.wait(TIMEOUT), -9)
        self.assertEqual(self.orders(*self.files(orders=orders, payments=payments)), expected)
        self.assertEqual(self.orders("--application-id", "replay", "--threads", "2",
                                     "--config", "processing.guarantee=exactly_once_v2"), expected)
        stored, self.data = self.data, self.data + "-other"
        self.assertEqual(self.orders("--from-dir", stored + "/log"), expected)

    def test_sorted_history_needs_no_long_grace(self):
        customers, orders, payments = (sorted(events, key=lambda event: event["time"])
                                       for events in random_shop(random.Random(3)))
        files = self.files(customers=customers, orders=orders, payments=payments)
        self.assertEqual(self.orders("--grace", "1s", "--partitions", "2", *files),
                         revenue_by_sql(customers, orders, payments))

    def test_files_are_sent_in_time_order(self):
        customers, orders, payments = random_shop(random.Random(3))
        files = self.files(customers=customers, orders=orders, payments=payments)
        self.assertEqual(self.orders("--grace", "1s", "--partitions", "2", *files),
                         revenue_by_sql(customers, orders, payments))

    def test_customers_from_a_pipe_precede_the_files(self):
        customers, orders, payments = random_shop(random.Random(4))
        files = self.files(orders=orders, payments=payments)
        self.assertEqual(self.orders("--customers", "-", *files, stdin=json_lines(customers)),
                         revenue_by_sql(customers, orders, payments))

    def test_a_file_without_a_valid_line_does_not_stop_the_others(self):
        files = self.files(customers=[{"id": "c"}], orders=[{"id": "o", "customer": "c", "time": "2026-03-01"}],
                           payments=[{"order": "o", "amount": 1, "time": "2026-03-01T00:30:00Z"}])
        self.assertEqual([(row["region"], row["payments"]) for row in self.orders(*files, code=1)], [("unknown", 1)])
        self.assertIn('customers:1: skipped: "region"', self.stderr)

    def test_invalid_lines_are_reported_and_the_rest_counts(self):
        files = self.files(orders=[{"id": "o", "customer": "c", "time": "2026-03-01"}])
        valid = {"order": "o", "amount": "-0.05", "time": "2026-03-02T00:30:00+01:00"}
        text = json_lines([valid | {"amount": 1.234}, valid | {"time": "soon"}, {}, valid]) + b"[" * 100_000
        rows = self.orders(*files, "--payments", "-", stdin=text, code=1)
        self.assertEqual([(row["region"], row["start"], row["revenue"] * 100) for row in rows],
                         [("unknown", "2026-03-01T00:00:00Z", -5)])
        for part in ('stdin:1: skipped: "amount"', 'stdin:2: skipped: "time"', 'stdin:3: skipped: "order"',
                     "stdin:5: skipped: expected", "skipped 4 invalid lines"):
            self.assertIn(part, self.stderr)

    def test_a_payment_in_the_future_does_not_stop_the_others(self):
        valid = {"order": "o", "amount": 1, "time": "2025-03-01"}
        future = valid | {"time": "2925-03-01"}
        files = self.files(orders=[{"id": "o", "customer": "c", "time": "2025-03-01"}], payments=[future, valid])
        self.assertEqual([row["payments"] for row in self.orders(*files, code=1)], [1])
        self.assertIn('payments:1: skipped: "time" is more than an hour in the future', self.stderr)
        keyed = "".join(f"o={json.dumps(payment)}\n" for payment in (future, valid))
        self.run_program("weir", "produce", "payments", "--key-separator", "=", stdin=keyed.encode())
        self.assertEqual([row["payments"] for row in self.orders()], [2])
