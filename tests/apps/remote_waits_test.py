"""An idle client reacts at once although it waits in long fetches, and a signal ends a wait. Needs virtual time."""
import os
import signal
import subprocess
import time

from nodes import Nodes
from support import BIN, TIMEOUT, Case

WEIR = os.path.join(BIN, "weir")
PARTITIONS = 6
# Each ends at another moment of a fetch of five seconds.
IDLE_SECONDS = (9, 11, 12.5)


class RemoteWaits(Case):
    def setUp(self):
        super().setUp()
        self.nodes = self.enterContext(Nodes(self.folder, WEIR))

    def start(self, *arguments, **streams):
        command = [WEIR, "--bootstrap-server", self.nodes.bootstrap, *arguments]
        process = self.enterContext(subprocess.Popen(command, text=True, **streams))
        self.addCleanup(process.kill)
        return process

    def seconds_to_read(self, follower, topic="t"):
        """From before a record is written to each partition."""
        lines = "".join(f"k{partition},{partition},{partition}\n" for partition in range(PARTITIONS))
        began = time.monotonic()
        self.nodes.weir("produce", topic, "--input-format", "fields", "--key-separator", ",", stdin=lines)
        self.assertCountEqual([int(follower.stdout.readline()[0]) for _ in range(PARTITIONS)], range(PARTITIONS))
        return time.monotonic() - began

    def test_an_idle_reader_follows_a_new_leader(self):
        self.nodes.weir("topic", "create", "t", "--partitions", str(PARTITIONS), "--replication-factor", "3")
        follower = self.start("consume", "t", "--follow", stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        for node, seconds in enumerate(IDLE_SECONDS, 1):
            time.sleep(seconds)
            self.assertLess(self.seconds_to_read(follower), 0.3)
            time.sleep(seconds)
            self.nodes.stop(node)
            self.assertLess(self.seconds_to_read(follower), 0.5)
            self.nodes.start(node)
            self.nodes.await_healthy()
            self.nodes.weir("cluster", "elect")

    def test_an_idle_processor_starts_the_partitions_that_it_takes_over(self):
        for topic in ("s.in", "s.out"):
            self.nodes.weir("topic", "create", topic, "--partitions", str(PARTITIONS))
        follower = self.start("consume", "s.out", "--follow", stdout=subprocess.PIPE)

        def start_processor(name):
            command = [os.path.join(BIN, "session_program"), self.nodes.bootstrap, self.folder, name, "kind=processor",
                       "application.id=s", f"state.dir={self.folder}/{name}"]
            process = self.enterContext(subprocess.Popen(command, stderr=subprocess.DEVNULL))
            self.addCleanup(process.kill)
            return process
        start_processor("first")
        for seconds in IDLE_SECONDS:
            second = start_processor("second")
            time.sleep(seconds)
            second.terminate()
            self.assertEqual(second.wait(TIMEOUT), 0)
            self.assertLess(self.seconds_to_read(follower, "s.in"), 1.5)

    def test_a_signal_ends_a_producer_whose_partition_is_offline(self):
        self.nodes.weir("topic", "create", "t", "--partitions", "1", "--replication-factor", "1")
        producer = self.start("produce", "t", stdin=subprocess.PIPE, stderr=subprocess.PIPE)
        print("one", file=producer.stdin, flush=True)
        self.nodes.wait_until(lambda: self.nodes.weir("consume", "t") == "one\n")
        self.nodes.kill(next(node for node in self.nodes.ids if any(self.nodes.data(node).glob("log/t-0"))))
        print("two\nthree", file=producer.stdin, flush=True)
        time.sleep(5)
        began = time.monotonic()
        producer.send_signal(signal.SIGTERM)
        self.assertEqual(producer.wait(5 * TIMEOUT), 1)
        self.assertLess(time.monotonic() - began, 5)
        self.assertRegex(producer.stderr.read(), "interrupted: .* Not acknowledged: 2 of 3 records")
