"""The Nexmark queries against SQLite, and the generator."""
import collections
import concurrent.futures
import json
import os
import pathlib
import statistics
import subprocess
import sys

from support import BIN, FULL, SEED, TIMEOUT, Case, wait_until

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "bench" / "nexmark"))
from reference import QUERIES, Reference  # noqa: E402

EVENTS = 200_000 if FULL else 6000
# A minute of event time, so that windows close while a query is running.
GENERATOR = ["--events", str(EVENTS), "--rate", str(EVENTS / 60), "--seed", str(SEED)]
EXACTLY_ONCE = ["--config", "processing.guarantee=exactly_once_v2", "commit.interval.ms=5"]


def command(program, data, *arguments):
    return [os.path.join(BIN, program), *arguments, "--data", data]


def run(program, data, *arguments):
    done = subprocess.run(command(program, data, *arguments), capture_output=True, timeout=TIMEOUT, check=False)
    if done.returncode != 0:
        raise AssertionError(f"{program} {arguments} exited with {done.returncode}: {done.stderr.decode()}")
    return done.stdout


class NexmarkCase(Case):
    def assert_equal_to_sqlite(self, queries, generator, execute):
        """Calls execute(query, data directory) for each query, and compares its output."""
        def output(query):
            data = os.path.join(self.folder, query)
            execute(query, data)
            return run("weir", data, "consume", f"nexmark-{query}", "--isolation-level", "read_committed").splitlines()

        run("nexmark", self.data, "generate", "--json-dir", self.folder, *generator)
        reference = Reference(pathlib.Path(self.folder))
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            for query, lines in [(query, pool.submit(output, query)) for query in queries]:
                with self.subTest(query=query, seed=SEED):
                    name = query.partition("-")[0]
                    self.assertIsNone(reference.difference(name, lines.result()))
                    if SEED == 1:
                        self.assertTrue(reference.result(name)[1], "the events do not exercise this query")

    def assert_replay_equal_to_sqlite(self, queries, generator, *options):
        def execute(query, data):
            run("nexmark", data, "generate", *generator)
            run("nexmark", data, query, "--until-end", *options)

        self.assert_equal_to_sqlite(queries, generator, execute)


class NexmarkReplay(NexmarkCase):
    def test_one_thread(self):
        self.assert_replay_equal_to_sqlite([*QUERIES, "counts", "counts-nlohmann"], GENERATOR)

    def test_two_threads(self):
        self.assert_replay_equal_to_sqlite(QUERIES, GENERATOR, "--threads", "2")

    def test_sparse_events_cover_every_hour_and_many_sessions(self):
        generator = ["--events", "8000", "--rate", "0.09", "--seed", str(SEED)]
        self.assert_replay_equal_to_sqlite(["q10", "q11", "q14", "q16"], generator)


class NexmarkKills(NexmarkCase):
    def test_results_are_exact_after_kills(self):
        parts = 5 if FULL else 3
        part = EVENTS // parts

        # The input grows between the kills, so that even a fast query has work left after each.
        def execute(query, data):
            for number in range(parts):
                run("nexmark", data, "generate", *GENERATOR, "--skip", str(number * part), "--limit", str(part))
                if number < parts - 1:
                    self.kill_at_commit(data, query, "--threads", str(2 - number % 2), *EXACTLY_ONCE)
            run("nexmark", data, query, "--until-end", *EXACTLY_ONCE)

        self.assert_equal_to_sqlite(QUERIES, GENERATOR, execute)

    def kill_at_commit(self, data, *arguments):
        """Kills a query once it has written an offset of its input that it had not written before."""
        def commits():
            return sum(segment.read_bytes().count(b"nexmark-bids") + segment.read_bytes().count(b"nexmark-auctions")
                       for segment in pathlib.Path(data, "log").glob("__consumer_offsets-*/*.log"))

        before = commits()
        with subprocess.Popen(command("nexmark", data, *arguments), stderr=subprocess.PIPE) as process:
            try:
                wait_until(lambda: process.poll() is not None or commits() > before)
            finally:
                process.kill()
            errors = process.communicate()[1]
        self.assertEqual(process.returncode, -9, errors)


class NexmarkGenerator(Case):
    def generate(self, name, *options):
        folder = pathlib.Path(self.folder, name)
        run("nexmark", str(folder / "data"), "generate", "--json-dir", str(folder), *options)
        return {table: (folder / f"{table}.jsonl").read_bytes().splitlines() for table in ("person", "auction", "bid")}

    def test_proportions_sizes_skew_and_disorder(self):
        tables = self.generate("a", "--events", "10000", "--rate", "1000")
        self.assertEqual([len(lines) for lines in tables.values()], [200, 600, 9200])
        self.assertAlmostEqual(statistics.mean(map(len, tables["bid"])), 209, delta=5)
        bids = [json.loads(line) for line in tables["bid"]]
        self.assertAlmostEqual(statistics.mean(bid["auction"] % 100 == 0 for bid in bids), 0.5, delta=0.05)
        self.assertAlmostEqual(statistics.mean(bid["bidder"] % 100 == 1 for bid in bids), 0.75, delta=0.05)
        latest, delays = 0, []
        for bid in bids:
            latest = max(latest, bid["date_time"])
            delays.append(latest - bid["date_time"])
        self.assertTrue(2500 < max(delays) < 4000, max(delays))
        data = os.path.join(self.folder, "a", "data")
        partitions = [run("weir", data, "consume", "nexmark-bids", "--partition", i).splitlines() for i in "0123"]
        self.assertTrue(all(partitions))
        self.assertEqual(collections.Counter(sum(partitions, [])), collections.Counter(tables["bid"]))

    def test_the_seed_determines_the_events(self):
        first = self.generate("a", "--events", "500")
        self.assertEqual(self.generate("b", "--events", "500"), first)
        self.assertNotEqual(self.generate("c", "--events", "500", "--seed", "2"), first)

    def test_mistakes_are_explained(self):
        run("nexmark", self.data, "generate", "--events", "100")
        with self.assertRaisesRegex(AssertionError, "exited with 2.*hold 100 events.*--skip 100"):
            run("nexmark", self.data, "generate")
        self.assert_fails(2, "no query 'q23'", program="nexmark", arguments=["q23"])
