"""Runs several instances of instance.cc on a cluster and compares their output with a serial reference."""
import collections
import json
import os
import pathlib
import random
import signal
import subprocess
import tempfile
import time
import unittest

import kafka

BIN = pathlib.Path(os.environ["WEIR_BIN_DIR"])
CATEGORIES = {f"p{number}": f"c{number % 5}" for number in range(20)}
START_MS = int(time.time()) * 1000 - 60_000  # recent, so that retention deletes nothing


class Shop(unittest.TestCase):
    session_timeout_ms = 3000

    def prepare(self, cluster_in):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="weir-test-")))
        self.cluster = self.enterContext(cluster_in(self.folder))
        self.random = random.Random(18)
        self.processes = {}
        self.sales = collections.Counter()
        self.numbered = collections.defaultdict(list)
        (self.folder / "client.properties").write_text("default.api.timeout.ms=60000\n")
        for topic, partitions in {"events": 4, "products": 3, "sales": 2, "numbered": 2}.items():
            self.weir("topic", "create", topic, "--partitions", str(partitions))
        self.produce("products", [(product, category, START_MS - 1) for product, category in CATEGORIES.items()])
        for name in "abc":
            self.start(name)
        self.await_members()
        self.feed()
        self.await_exact_results()

    def weir(self, *arguments, stdin="", check=True):
        command = [BIN / "weir", "--bootstrap-server", self.cluster.bootstrap, "-o", "json",
                   "--command-config", "client.properties", *arguments]
        done = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=kafka.TIMEOUT,
                              cwd=self.folder, check=False)
        self.assertFalse(check and done.returncode, done.stderr)
        return [json.loads(line) for line in done.stdout.splitlines()]

    def produce(self, topic, records):
        lines = [json.dumps({"key": key, "value": value, "timestamp": at}) + "\n" for key, value, at in records]
        self.weir("produce", topic, "--input-format", "json", stdin="".join(lines))

    def feed(self):
        """Produces events and applies them to the serial reference."""
        events = []
        for _ in range(1000):
            user, product = f"u{self.random.randrange(50)}", self.random.choice(list(CATEGORIES))
            at = START_MS + self.random.randrange(20_000)
            number = len(self.numbered[user]) + 1
            events.append((user, f"{number} {product}", at))
            self.numbered[user].append(f"{number} {number} {product}")
            self.sales[f"{CATEGORIES[product]}@{at - at % 1000}"] += 1
        self.produce("events", events)
        time.sleep(self.random.random() / 5)  # the next failure comes at a random point of the processing

    def start(self, name):
        command = [BIN / "instance", self.cluster.bootstrap, "application.id=shop", f"state.dir={self.folder / name}",
                   "processing.guarantee=exactly_once_v2", f"session.timeout.ms={self.session_timeout_ms}",
                   "transaction.timeout.ms=10000", "num.standby.replicas=1", "statestore.cache.max.bytes=0",
                   "weir.checkpoint.interval.ms=2000"]
        with open(self.folder / f"{name}.out", "ab") as output:
            self.processes[name] = self.enterContext(subprocess.Popen(command, stderr=output))
        self.addCleanup(self.processes[name].kill)

    def logs(self):
        return "".join(f"\n== {path.name}\n{path.read_text()[-4000:]}" for path in self.folder.glob("*.out"))

    def skip_if_markers_were_lost(self):
        """A Kafka broker that restarts can take a partition without a leader for deleted. It then completes a
        transaction without writing its marker there, and no read_committed consumer can pass it."""
        for path in self.folder.glob("broker-*/broker.out"):
            if b"these partitions are likely deleted already" in path.read_bytes():
                self.skipTest(f"Kafka's {path.parent.name} did not write the markers of a transaction")

    def wait_until(self, condition):
        deadline = time.monotonic() + kafka.TIMEOUT
        while not condition():
            self.skip_if_markers_were_lost()
            if time.monotonic() > deadline or any(one.poll() is not None for one in self.processes.values()):
                self.fail("an instance exited or made no progress" + self.logs())
            time.sleep(0.5)

    def await_members(self):
        def members(group):
            return len(self.weir("group", "describe", group, "--members", check=False))

        self.wait_until(lambda: members("shop") == members("shop-number") == len(self.processes))

    def values(self, topic):
        values = collections.defaultdict(list)
        for record in self.weir("consume", topic, "--isolation-level", "read_committed"):
            values[record["key"]].append(record["value"])
        return values

    def await_exact_results(self):
        """Without a record cache, every event causes exactly one record in each output."""
        for topic in ("sales", "numbered"):
            self.wait_until(lambda topic=topic: sum(map(len, self.values(topic).values())) >= self.sales.total())
        counted = {window: [str(count + 1) for count in range(total)] for window, total in self.sales.items()}
        self.assertEqual(self.values("sales"), counted, self.logs())
        self.assertEqual(self.values("numbered"), self.numbered, self.logs())

    def fail_instances(self, added):
        killed, paused = self.random.sample(sorted(self.processes), 2)
        self.feed()
        self.processes.pop(killed).kill()
        self.start(added)
        self.feed()
        self.await_exact_results()

        self.feed()
        zombie = self.processes.pop(paused)
        zombie.send_signal(signal.SIGSTOP)
        self.await_members()
        self.feed()
        self.await_exact_results()
        zombie.send_signal(signal.SIGCONT)
        self.processes[paused] = zombie
        self.feed()
        self.await_members()
        return killed

    def finish(self):
        self.feed()
        self.await_exact_results()
        for process in self.processes.values():
            process.terminate()
        self.assertEqual([process.wait(kafka.TIMEOUT) for process in self.processes.values()], [0] * 3, self.logs())
        self.await_exact_results()
