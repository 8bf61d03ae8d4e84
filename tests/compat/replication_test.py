"""Three Weir nodes lose nothing while they are killed, paused and restarted under a foreign client and a pipeline."""
import itertools
import json
import pathlib
import signal
import sys
import time

import served
from shop import Shop

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "apps"))
from nodes import Nodes


def first_differences(actual, expected):
    """A complete difference of such long lists would take minutes."""
    return [pair for pair in itertools.zip_longest(actual, expected) if pair[0] != pair[1]][:10]


class Replication(Shop):
    session_timeout_ms = 6000

    def setUp(self):
        python = served.installed("python") / "bin/python"
        self.prepare(self.make_cluster)
        for topic in ("plain", "atomic"):
            self.weir("topic", "create", topic, "--partitions", "3", "--replication-factor", "3")
        self.ledger = self.enterContext(served.Process(python, served.DRIVERS / "ledger.py", self.cluster.bootstrap))
        self.await_writes()

    def make_cluster(self, folder):
        return Nodes(folder, served.WEIR)

    def await_writes(self):
        print(file=self.ledger.child.stdin)
        try:
            self.ledger.line()
        except AssertionError as error:
            self.fail(f"{error}{self.logs()}")

    def kill(self, node):
        """Some outages end before the other nodes notice them."""
        self.cluster.kill(node)
        if self.random.random() < 0.3:
            time.sleep(self.random.random())
        else:
            time.sleep(2.5)
            self.await_writes()
        self.cluster.start(node)

    def pause(self, node):
        """Clients may wait for the paused node until their requests time out, so progress is checked afterwards."""
        self.cluster.processes[node].send_signal(signal.SIGSTOP)
        time.sleep(self.random.uniform(0.5, 4))
        self.cluster.processes[node].send_signal(signal.SIGCONT)

    def kill_all(self, _):
        for node in self.cluster.ids:
            self.cluster.kill(node)
        for node in self.cluster.ids:
            self.cluster.start(node)

    def check_ledger(self):
        self.ledger.child.stdin.close()
        result = json.loads(self.ledger.line())
        self.assertEqual(result["failures"], [])
        count = len(result["acknowledged"])
        # Number n is the only record at offset n // 3 of partition n % 3.
        expected = [[number, number // 3] for number in range(count)]
        for partition in range(3):
            self.assertEqual(first_differences(result["plain"][partition], expected[partition::3]), [], "the log")
            self.assertEqual([number for number, _ in result["atomic"][partition]], result["committed"])
        # librdkafka reports no offset for a batch that timed out and was acknowledged by the success of a later one.
        acknowledged = sorted([number, number // 3 if offset is None else offset]
                              for number, offset in result["acknowledged"])
        self.assertEqual(first_differences(acknowledged, expected), [], "the acknowledgements")

    def test_kills_pauses_and_a_rolling_restart(self):
        faults = [self.kill, self.pause, self.kill_all]
        if served.FULL:
            faults += self.random.choices(faults, weights=(10, 9, 1), k=100)
        for fault in faults:
            self.feed()
            fault(self.random.choice(self.cluster.ids))
            self.await_writes()
            self.cluster.await_healthy()
        for node in self.cluster.ids:
            self.feed()
            self.cluster.stop(node)
            self.await_writes()
            self.cluster.start(node)
            self.cluster.await_healthy()
        self.check_ledger()
        self.finish()
