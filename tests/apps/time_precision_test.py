"""Event times that are finer than a millisecond, from files and in a service."""
import bisect
import itertools
import json
import os
import pathlib
import random
import subprocess
import unittest

from main_test import FileCase
from support import FULL, SEED, TIMEOUT, log_bytes, wait_until

START = 1_772_438_400 * 10**9
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache")
DUCKDB = pathlib.Path(os.environ.get("WEIR_KAFKA_CLIENTS") or CACHE / "weir/clients") / "duckdb/bin/python"
QUERY = """
import duckdb, json, sys
print(json.dumps(duckdb.execute('''
    SELECT t.symbol, t.price, q.price FROM read_csv(?) t ASOF JOIN read_csv(?) q
    ON t.symbol = q.symbol AND t."at" >= q."at"''', sys.argv[1:]).fetchall()))
"""


def market(count):
    """Trades and quotes as (symbol, price, time). Each price is unique, and some times are equal or adjacent."""
    rng = random.Random(SEED)
    trades, quotes, time = [], [], START
    for price in range(count):
        time += 2 * 3600 * 10**9 if price == count // 2 else rng.choice((1, 1000, rng.randrange(1, 200_000)))
        symbol = rng.choice("ABCDEFG")
        quotes.append((symbol, price, time))
        if rng.random() < 0.5:
            trades.append((rng.choice((symbol, "A", "unquoted")), price, time + rng.choice((-1, 0, 1))))
    return trades, quotes


def joined(trades, quotes):
    book = sorted((symbol, time, price) for symbol, price, time in quotes)
    found = ((trade, bisect.bisect_left(book, (trade[0], trade[2] + 1)) - 1) for trade in trades)
    return sorted([symbol, price, book[i][2]] for (symbol, price, _), i in found if i >= 0 and book[i][0] == symbol)


def results(output):
    rows = (line.split("\t") for line in output.decode().splitlines())
    return sorted([symbol, json.loads(value)["paid"], json.loads(value)["quoted"]] for symbol, value in rows)


class AsofJoin(FileCase):
    def setUp(self):
        super().setUp()
        self.trades, self.quotes = market(200_000 if FULL else 6000)

    def csv(self, name, ticks):
        lines = [f"{symbol},{price},{time}\n" for symbol, price, time in ticks]
        random.Random(SEED).shuffle(lines)
        return self.file(name, ("symbol,price,at\n" + "".join(lines)).encode())

    def read(self, *options):
        return results(self.run_program("quoted_trades", "--read", "trades=" + self.csv("t.csv", self.trades),
                                        "--read", "quotes=" + self.csv("q.csv", self.quotes), *options))

    def produce(self, first, end):
        """The key spreads the records of a symbol over all partitions."""
        for topic, ticks in (("quotes", self.quotes), ("trades", self.trades)):
            lines = [json.dumps({"symbol": symbol, "price": price, "at": time}) + "\n"
                     for symbol, price, time in ticks if first <= time < end]
            self.weir("produce", topic, "--key-field", "price", stdin="".join(lines).encode())

    def create_topics(self, partitions):
        for topic in ("trades", "quotes", "quoted-trades"):
            self.weir("topic", "create", topic, "--partitions", str(partitions), "--config", "retention.ms=-1")

    def assert_finishes_exactly(self, *options):
        self.run_program("quoted_trades", "--finish", *options)
        self.assertEqual(results(self.weir("consume", "quoted-trades", "--from-beginning", "--print-key")),
                         joined(self.trades, self.quotes))

    def test_shuffled_files(self):
        for options in ((), ("--threads", "2")):
            self.assertEqual(self.read(*options), joined(self.trades, self.quotes))
            self.assertNotIn("millisecond", self.stderr)

    @unittest.skipUnless(DUCKDB.exists(), "DuckDB is not installed; run scripts/compat_clients duckdb")
    def test_files_equal_duckdb(self):
        found = self.read()
        done = subprocess.run([DUCKDB, "-c", QUERY, "t.csv", "q.csv"], cwd=self.folder, capture_output=True,
                              timeout=TIMEOUT, check=True)
        self.assertEqual(found, sorted(json.loads(done.stdout)))

    def test_a_service_on_four_partitions_with_kills(self):
        self.create_topics(4)
        cuts = [0, *(time for _, _, time in self.quotes[999::len(self.quotes) // 5]), 2**63]
        for first, end in itertools.pairwise(cuts):
            self.produce(first, end)
            before = log_bytes(self.data, "quoted-trades")
            with subprocess.Popen(self.command("quoted_trades", "--threads", "2"), stderr=subprocess.DEVNULL) as run:
                try:
                    wait_until(lambda size=before: log_bytes(self.data, "quoted-trades") > size + 1000)
                finally:
                    run.kill()
        self.assert_finishes_exactly()

    def test_waiting_trades_and_quotes_survive_a_growth(self):
        self.create_topics(2)
        middle = next(time for _, _, time in self.quotes[1000:] if time % 10**6 > 900_000)
        self.produce(0, middle)
        self.run_program("quoted_trades", "--until-end")
        for topic in ("trades", "quotes"):
            self.weir("topic", "alter", topic, "--partitions", "4")
        self.produce(middle, 2**63)
        self.assert_finishes_exactly()


class Files(FileCase):
    def test_open_and_close_within_a_millisecond(self):
        rows = b"symbol,price,size,at\nX,2,1,2026-03-02T08:00:00.000900Z\nX,1,1,2026-03-02T08:00:00.000100Z\n"
        for options in ((), ("--as-written",)):
            bar = json.loads(self.run_program("price_bars", "--read", "-", "-o", "json", *options, stdin=rows))["value"]
            self.assertEqual((bar["open"], bar["close"], self.stderr), (1, 2, ""))

    def test_a_range_of_time_takes_whole_milliseconds(self):
        self.run_program("price_bars", "--read", "-", "--to-time", "2026-03-02T08:00:00.001000+01:00")
        self.assert_fails(2, "whole milliseconds", program="price_bars",
                          arguments=("--read", "-", "--to-time", "2026-03-02T08:00:00.0005Z"))

    def test_load_sorts_by_the_full_time(self):
        rows = f"symbol,price,at\nX,3,{START + 3}\nX,1,{START + 1}\nX,2,{START + 2}\n".encode()
        self.run_program("quoted_trades", "--load", "trades=" + self.file("t.csv", rows), "--key", "trades=symbol",
                         "--load", "quotes=" + self.file("q.csv", rows), "--until-end")
        lines = self.weir("consume", "trades", "--from-beginning").splitlines()
        self.assertEqual([json.loads(line)["price"] for line in lines], [1, 2, 3])
