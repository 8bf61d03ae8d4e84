"""Generated graphs give the results of a serial reference on a cluster when one of three instances is killed.

See generated.cc and tests/event_time/graphs.
"""
import os
import pathlib
import random
import subprocess
import sys
import tempfile
import time
import unittest

import kafka
from cluster import Cluster

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "apps"))
from nodes import Nodes

BIN = pathlib.Path(os.environ["WEIR_BIN_DIR"])
IS_FULL = "WEIR_TEST_FULL" in os.environ
FIRST_SEED = int(os.environ.get("WEIR_TEST_SEED", random.randrange(10**9) if IS_FULL else 1))
MIDNIGHT_MS = int(time.time()) // 86_400 * 86_400_000  # recent, so that retention deletes nothing
GUARANTEES = ("exactly_once_v2", "at_least_once")


class Run:
    """One generated graph on a cluster."""

    def __init__(self, test, bootstrap, seed, guarantee):
        self.test, self.bootstrap = test, bootstrap
        self.folder = pathlib.Path(test.enterContext(tempfile.TemporaryDirectory(prefix="weir-test-")))
        self.program = [BIN / "generated", bootstrap, str(seed), str(MIDNIGHT_MS)]
        self.settings = [f"processing.guarantee={guarantee}", "session.timeout.ms=3000", "transaction.timeout.ms=10000"]
        self.instances = {}
        self.description = ""
        self.group, self.description = self.call("create").split("\n", 1)

    def command(self, verb, instance):
        return [*self.program, verb, f"state.dir={self.folder / instance}", *self.settings]

    def context(self):
        logs = "".join(f"\n== {path.name}\n{path.read_text()[-3000:]}" for path in self.folder.glob("*.out"))
        return f"\n{self.description}{logs}"

    def call(self, verb, instance="none"):
        try:
            done = subprocess.run(self.command(verb, instance), capture_output=True, text=True, timeout=kafka.TIMEOUT,
                                  check=False)
        except subprocess.TimeoutExpired as error:
            self.test.fail(f"{verb} did not end\n{(error.stderr or b'')[-3000:].decode()}{self.context()}")
        self.test.assertEqual(done.returncode, 0, done.stderr[-3000:] + self.context())
        return done.stdout

    def start(self, name):
        with open(self.folder / f"{name}.out", "ab") as output:
            self.instances[name] = self.test.enterContext(subprocess.Popen(self.command("run", name), stderr=output))
        self.test.addCleanup(self.instances[name].kill)

    def await_members(self):
        describe = [BIN / "weir", "--bootstrap-server", self.bootstrap, "-o", "json", "group", "describe", self.group,
                    "--members"]
        deadline = time.monotonic() + kafka.TIMEOUT
        while True:
            listed = subprocess.run(describe, capture_output=True, timeout=kafka.TIMEOUT, check=False)
            if len(listed.stdout.splitlines()) == len(self.instances):
                return
            if time.monotonic() > deadline or any(one.poll() is not None for one in self.instances.values()):
                self.test.fail("an instance exited, or the group did not form" + self.context())
            time.sleep(0.2)

    def check(self):
        """The first third of the input is replayed, the second is live, and the last arrives during the outage."""
        for name in "abc":
            self.start(name)
        self.await_members()
        self.call("second")
        killed = self.instances.pop("b")
        killed.kill()
        killed.wait(kafka.TIMEOUT)
        self.call("third")
        self.call("drain", "b")
        for instance in self.instances.values():
            instance.terminate()
            self.test.assertEqual(instance.wait(kafka.TIMEOUT), 0, self.context())
        self.instances.clear()
        self.await_members()
        self.call("check", "a")


class Generated(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="weir-test-"))

    def check_graphs(self, cluster, first):
        for number in range(first, first + (12 if IS_FULL else 1)):
            with self.subTest(WEIR_TEST_SEED=FIRST_SEED, number=number):
                Run(self, cluster.bootstrap, FIRST_SEED + 1000 * number, GUARANTEES[number % 2]).check()

    def test_on_kafka(self):
        if reason := kafka.missing():
            self.skipTest(reason)
        self.check_graphs(self.enterContext(Cluster(self.folder)), 0)

    def test_on_a_weir_cluster(self):
        nodes = Nodes(self.folder, BIN / "weir", settings={"group.min.session.timeout.ms": 500})
        self.check_graphs(self.enterContext(nodes), 1)
