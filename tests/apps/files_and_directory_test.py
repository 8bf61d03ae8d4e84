"""A run on files gives the results of a run on a data directory."""
import itertools
import json
import random
import shutil
import struct

from history_files_test import EIGHT, HEADER, JobCase, iso
from support import FULL, SEED

ROWS = 4000
SMALL = ("--config", "weir.memory.max.bytes=2097152")
TWO_THREADS = ("--threads", "2")
ONE_THREAD = ("--threads", "1")
# The column of the records' keys, the threads and the budget. The short list has every pair of threads and budget.
VARIANTS = list(itertools.product((None, "shop", "till"), (ONE_THREAD, TWO_THREADS), ((), SMALL))) if FULL else [
    (None, ONE_THREAD, ()), ("till", TWO_THREADS, ()), (None, TWO_THREADS, SMALL), ("shop", ONE_THREAD, SMALL)]


def random_sales(rng):
    """Returns the unsorted rows of two topics. No two rows have the same time, so they have one valid order.

    Half of the rows belong to a few busy shops. The others have so many long names that neither the rows nor the state
    fit in the small budget.
    """
    def shop():
        return f"busy-{rng.randrange(6)}" if rng.random() < 0.5 else f"{rng.randrange(1500)}-{'x' * 400}"

    rows = [{"shop": shop(), "amount": rng.randrange(1000), "at": iso(EIGHT + second), "till": f"t{rng.randrange(9)}"}
            for second in rng.sample(range(12 * 3600), ROWS * 3 // 2)]
    return {"in": rows[:ROWS], "others": rows[ROWS:]}


def as_json(rows):
    return "".join(json.dumps(row) + "\n" for row in rows)


def as_csv(rows):
    return HEADER.replace("\n", ",till\n") + "".join(",".join(map(str, row.values())) + "\n" for row in rows)


def as_stream(records):
    """The records of each key, in order."""
    by_key = {}
    for record in records:
        by_key.setdefault(record["key"], []).append((record["timestamp"], record["value"]))
    return by_key


def as_table(records):
    """The last record of each key that was not deleted."""
    latest = {str(record["key"]): (record["timestamp"], record["value"]) for record in records}
    return {key: row for key, row in latest.items() if row[1] is not None}


def as_values(records):
    """The timestamps of a regrouped table depend on which updates the cache let through."""
    return {key: value for key, (_, value) in as_table(records).items()}


class EqualityCase(JobCase):
    def on_directory(self, job, sales, outputs):
        """Python sorts the rows, and the directory has one partition and one thread."""
        shutil.rmtree(self.data, ignore_errors=True)
        files = [f"{topic}=" + self.file(f"sorted-{topic}", as_json(sorted(rows, key=lambda row: row["at"])))
                 for topic, rows in sales.items()]
        self.run_program(job, "--load", *files, "--as-written", "--finish", *ONE_THREAD,
                         "--config", "production.exception.handler=continue")  # which keeps the repartitions
        return {topic: form(self.consume(topic)) for topic, form in outputs.items()}

    def consume(self, topic):
        return map(json.loads, self.weir("consume", topic, "-o", "json").splitlines())

    def on_files(self, job, sales, rng, variant):
        key, threads, budget = variant
        options = [*threads, *budget]
        for topic, rows in sales.items():
            cut = rng.randrange(1, len(rows))
            options += ["--read", f"{topic}=" + self.file(f"{topic}.csv", as_csv(rows[:cut])),
                        f"{topic}=" + self.file(f"{topic}.jsonl", as_json(rows[cut:]))]
            options += ["--key", f"{topic}={key}"] if key else []
        return [json.loads(line) for line in self.run_program(job, *options, "-o", "json").splitlines()]

    def assert_equal_results(self, job, inputs=("in",), **outputs):
        """Each keyword names an output topic, and is the function that puts its records into a comparable form."""
        for seed in range(SEED, SEED + (3 if FULL else 1)):
            rng = random.Random(seed)
            sales = {topic: rows for topic, rows in random_sales(rng).items() if topic in inputs}
            expected = self.on_directory(job, sales, outputs)
            self.assertTrue(all(expected.values()), "a topic without results proves nothing")
            for variant in VARIANTS:
                with self.subTest(seed=seed, variant=variant):
                    printed = self.on_files(job, sales, rng, variant)
                    for topic, form in outputs.items():
                        records = [record for record in printed if record["topic"] == topic]
                        self.assert_same(form(records), expected[topic])
                        if form is not as_stream:
                            self.assertEqual(len(records), len(expected[topic]), "only final rows are printed")

    def assert_same(self, found, expected):
        """assertEqual() would take minutes to describe the difference of the dictionaries."""
        for key in sorted(found.keys() | expected.keys()):
            self.assertTrue(found.get(key) == expected.get(key),
                            f"{key:.20}: {found.get(key)!s:.300} on files, {expected.get(key)!s:.300} on a directory")


class Windows(EqualityCase):
    def test_final_results(self):
        self.assert_equal_results("hourly", out=as_stream)


class Sessions(EqualityCase):
    def consume(self, topic):
        output = self.weir("consume", topic, "-o", "json", "--key-format", "hex", "--value-format", "long")
        for record in map(json.loads, output.splitlines()):
            key = bytes.fromhex(record["decodedKey"]["hex"])
            end, start = struct.unpack(">qq", key[-16:])
            yield record | {"key": [key[:-16].decode(), iso(start // 1000), iso(end // 1000)],
                            "value": record.get("decodedValue")}

    def test_windows_that_merge_and_expire(self):
        self.assert_equal_results("visits", out=as_table)


class Tables(EqualityCase):
    def test_a_reduce_that_deletes(self):
        self.assert_equal_results("balances", out=as_table)

    def test_a_filtered_count(self):
        self.assert_equal_results("odd-counts", out=as_table)

    def test_a_regrouped_table(self):
        self.assert_equal_results("digits", out=as_values)


class Joins(EqualityCase):
    def test_two_streams(self):
        self.assert_equal_results("pairs", ("in", "others"), out=as_stream)

    def test_a_stream_and_a_changing_table(self):
        self.assert_equal_results("latest", ("in", "others"), out=as_stream)


class KeyedFunctions(EqualityCase):
    def test_timers(self):
        self.assert_equal_results("pauses", out=as_stream)

    def test_order_after_two_repartitions(self):
        self.assert_equal_results("relay", out=as_stream)

    def test_a_topic_that_is_written_and_read_again(self):
        self.assert_equal_results("through", middle=as_stream, out=as_table)
