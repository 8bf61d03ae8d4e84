"""With --grace, averages and orders replay a year of ordered history exactly and keep only the open windows."""
import collections
import pathlib
import random

from support import Case
from windowed_programs_test import DAY, iso, json_lines, json_rows, revenue_by_sql

BEGIN = 19_000 * DAY
YEAR = 365 * DAY
# Small enough for the tasks of a short file to drift apart if nothing orders their output.
SETTINGS = ("--threads", "2", "--config", "buffered.records.per.partition=10")


class GraceCase(Case):
    def stored_windows(self, application, store):
        return len(self.weir("state", "scan", application, store).splitlines())


class AveragesWithGrace(GraceCase):
    def averages(self, *arguments, quotes=None):
        text = "".join(f"{symbol},{iso(time)},{price}\n" for symbol, time, price in quotes or [])
        rows = json_rows(self.run_program("averages", *(["-"] if quotes else []), "--until-end", "-o", "json",
                                          *arguments, *SETTINGS, stdin=text.encode()))
        return {(row["symbol"], row["start"], row["end"]): (round(row["average"] * row["count"]), row["count"])
                for row in rows}

    @staticmethod
    def sums(quotes, size):
        prices = collections.defaultdict(list)
        for symbol, time, price in quotes:
            start = time - time % size
            prices[symbol, iso(start), iso(start + size)].append(price)
        return {window: (sum(some), len(some)) for window, some in prices.items()}

    def test_a_year_of_ordered_quotes(self):
        rng = random.Random(1)
        quotes = [(rng.choice("AAAABCDEF"), time, rng.randrange(1000))
                  for time in range(BEGIN, BEGIN + YEAR, DAY // 8)]
        daily = ("--window", "1d", "--grace", "1h")
        # Without keys in their usual partitions, each window has quotes from all four.
        self.weir("topic", "create", "quotes", "--partitions", "4", "--config", "retention.ms=-1")
        for partition in range(4):
            lines = json_lines({"key": symbol, "value": str(price), "timestamp": time}
                               for symbol, time, price in quotes[partition:2000:4])
            self.weir("produce", "quotes", "--input-format", "json", "--partition", str(partition), stdin=lines)
        self.assertEqual(self.averages(*daily), self.sums(quotes[:2000], DAY))
        self.assertEqual(self.averages(*daily, quotes=quotes[2000:]), self.sums(quotes, DAY))
        self.assertLess(self.stored_windows("averages-1d-grace-1h", "window-means"), 30)

        weekly = ("--window", "1w", "--grace", "1h", "--output", "averages-1d-grace-1h")
        self.assertEqual(self.averages(*weekly), self.sums(quotes, 7 * DAY))

    def test_a_late_quote_counts_only_by_default(self):
        quotes = [("A", BEGIN, 1), ("A", BEGIN + 2 * DAY, 2), ("A", BEGIN + 1000, 4)]
        self.assertEqual(self.averages("--calendar", "day", quotes=quotes), self.sums(quotes, DAY))
        self.assertEqual(self.averages("--calendar", "day", "--grace", "1h", "--allow-loss", "late"),
                         self.sums(quotes[:2], DAY))
        self.assertIn("set aside 1 record with reason late", self.stderr)

    def test_refuses_to_show_a_table_without_its_closed_windows(self):
        same = ("--window", "1d", "--application-id", "daily", "--output", "days", "--until-end")
        self.averages(*same, "--grace", "1h", quotes=[("A", BEGIN, 1), ("A", BEGIN + 3 * DAY, 2)])
        self.assert_fails(2, "--grace, which is now omitted", program="averages", arguments=same)
        self.weir("topic", "delete", "days")
        self.assert_fails(2, "topic days does not exist", program="averages", arguments=(*same, "--grace", "1h"))

    def test_needs_a_window(self):
        self.assert_fails(2, "--window", program="averages", arguments=("--grace", "1h"))


class OrdersWithGrace(GraceCase):
    def test_a_year_of_ordered_history(self):
        rng = random.Random(2)
        customers = [{"id": f"c{i}", "region": rng.choice(["north", "south", "west"]), "time": time}
                     for time in (0, BEGIN + YEAR // 2) for i in range(20)]
        orders = [{"id": i, "customer": f"c{rng.randrange(20)}", "time": time}
                  for i, time in enumerate(range(BEGIN, BEGIN + YEAR, DAY // 4))]
        payments = sorted(({"id": f"p{i}", "order": order["id"], "amount": rng.randrange(50_000) / 100,
                            "time": order["time"] + rng.randrange(35 * DAY)} for i, order in enumerate(orders)),
                          key=lambda payment: payment["time"])
        files = []
        for name, events in {"customers": customers, "orders": orders, "payments": payments}.items():
            pathlib.Path(self.folder, name).write_bytes(json_lines(events))
            files.append(f"--{name}={self.folder}/{name}")

        rows = json_rows(self.run_program("orders", "-q", "--until-end", "-o", "json", "--grace", "1h",
                                          "--partitions", "4", *files, *SETTINGS))

        self.assertEqual(rows, revenue_by_sql(customers, orders, payments))
        self.assertGreater(len(rows), 600)
        self.assertLess(self.stored_windows("orders", "revenue"), 20)
