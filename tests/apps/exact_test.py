"""Stores are exact after SIGKILL under both guarantees, with default settings and state larger than the record cache.

One case is the run of kills in real time; tests/simulation has the other combinations, with small state.
WEIR_TEST_SEED changes the input and the kill delays.
"""
import collections
import json
import random
import signal
import subprocess
import time
import unittest

from support import FULL, SEED, TIMEOUT, Case, log_bytes, wait_until

KEYS = 1_000_000 if FULL else 300_000  # the default record cache holds about 140,000
KILLS = 200 if FULL else 10
KILLS_PER_APPLICATION = 20


class KillCase(Case):
    """Subclasses define program, store, record_bytes, output_format, produce(), stored() and output_count()."""

    def check(self, guarantee):
        self.random = random.Random(SEED)
        self.weir("topic", "create", "input")
        expected = self.produce()
        kills = 0
        # An application can finish early. A new one then takes the remaining kills.
        for number in range(KILLS):
            name = f"app{number}"
            arguments = ("--quiet", "--until-end", "--top", "0", "--input", "input", "--application-id", name,
                         "--output", f"{name}-out", "--config", f"processing.guarantee={guarantee}")
            moments = sorted(self.random.random() for _ in range(min(KILLS - kills, KILLS_PER_APPLICATION)))
            kills += sum(self.kill_while_working(name, arguments, moment) for moment in moments)
            self.run_program(self.program, *arguments)
            rows = (line.split(b"\t") for line in self.weir("state", "scan", name, self.store).splitlines())
            self.assert_same({key: self.stored(value) for key, value in rows}, expected)
            if guarantee == "exactly_once_v2":
                self.check_output(f"{name}-out")
            if kills == KILLS:
                return
            self.weir("app", "reset", name, "--execute")
            self.weir("topic", "delete", f"{name}-out")
        self.fail(f"only {kills} kills hit a working program")

    def kill_while_working(self, name, arguments, moment):
        """`moment`, from 0 to 1, spreads the kills over the work. Returns False if the program finished first."""
        topic = self.random.choice((f"{name}-{self.store}-changelog", f"{name}-out"))
        size = max(log_bytes(self.data, topic), moment * len(self.counts) * self.record_bytes)
        with subprocess.Popen(self.command(self.program, *arguments), stderr=subprocess.PIPE) as process:
            try:
                wait_until(lambda: process.poll() is not None or log_bytes(self.data, topic) > size)
                # Mostly short, to interrupt the commit in progress; sometimes longer than a commit interval.
                time.sleep(0.15 * self.random.random() ** 5)
            finally:
                process.kill()
            errors = process.communicate(timeout=TIMEOUT)[1]
        self.assertIn(process.returncode, (0, -signal.SIGKILL), errors)
        return process.returncode != 0

    def check_output(self, topic):
        """Every committed record raises its key's count, and the last one has the final count."""
        latest = {}
        output = self.weir("consume", topic, "--isolation-level", "read_committed", "--print-key", *self.output_format)
        for line in output.splitlines():
            key, value = line.split(b"\t")
            count = self.output_count(value)
            if count <= latest.get(key, 0):
                self.fail(f"seed {SEED}: {key} has count {count} after {latest.get(key)}")
            latest[key] = count
        self.assert_same(latest, self.counts)

    def assert_same(self, actual, expected):
        if actual != expected:  # assertEqual would compute a diff of a million entries
            wrong = [(key, actual.get(key), expected.get(key)) for key in actual.keys() | expected.keys()
                     if actual.get(key) != expected.get(key)]
            self.fail(f"seed {SEED}: {len(wrong)} keys differ; (key, actual, expected): {wrong[:5]}")

    def draw_keys(self, distinct, repeats):
        """Every key once, and after each thousand of them `repeats` consecutive keys from a random earlier place."""
        keys = []
        for first in range(0, distinct, 1000):
            keys += [b"k%07d" % i for i in range(first, min(first + 1000, distinct))]
            earlier = self.random.randrange(len(keys))
            keys += keys[earlier:earlier + repeats]
        self.counts = dict(collections.Counter(keys))
        return keys


class WordCount(KillCase):
    program = "word_count"
    store = "counts"
    record_bytes = 20  # a lower bound, in the changelog and in the output
    output_format = ("--value-format", "long")
    stored = output_count = int

    def produce(self):
        words = self.draw_keys(KEYS, repeats=300)
        self.weir("produce", "input", stdin=b"\n".join(b" ".join(words[i:i + 10]) for i in range(0, len(words), 10)))
        return self.counts

    @unittest.skipUnless(FULL, "needs WEIR_TEST_FULL=1")
    def test_at_least_once(self):
        self.check("at_least_once")

    def test_exactly_once(self):
        self.check("exactly_once_v2")


@unittest.skipUnless(FULL, "needs WEIR_TEST_FULL=1")
class Averages(KillCase):
    program = "averages"
    store = "means"
    record_bytes = 40
    output_format = ()

    def produce(self):
        symbols = self.draw_keys(KEYS // 3, repeats=3000)  # 40 bytes each: 13 MB
        sums = collections.Counter()
        lines = []
        for symbol, cents in zip(symbols, self.random.choices(range(100_000), k=len(symbols)), strict=True):
            sums[symbol] += cents
            lines.append(b"%b\t%d.%02d\n" % (symbol, *divmod(cents, 100)))
        self.weir("produce", "input", "--parse-key", stdin=b"".join(lines))
        return {symbol: (cents * 10**16, self.counts[symbol]) for symbol, cents in sums.items()}

    def stored(self, value):
        high, middle, low, count = json.loads(value)
        return (high << 128) + (middle << 64) + low, count

    def output_count(self, value):
        return int(value[value.rindex(b":") + 1:-1])

    def test_at_least_once(self):
        self.check("at_least_once")

    def test_exactly_once(self):
        self.check("exactly_once_v2")
