"""A node that stops responding but keeps its connections open, as a machine without power does."""
import os
import pathlib
import signal
import subprocess
import time

from nodes import Nodes
from support import BIN, Case

WEIR = os.path.join(BIN, "weir")
WORDS = [f"word{letter}" for letter in "abcdefghijklmnopqrstuvwx"]
# With this socket timeout, a client that waits for the silent node misses every deadline of the test.
PATIENT = "socket.timeout.ms=300000\n"


class WordCountNodes(Nodes):
    arguments = ()

    def start(self, node):
        super().start(node, "--partitions", "6", *self.arguments, command=[os.path.join(BIN, "word_count"), "--quiet"])


class HungNode(Case):
    def client(self, nodes, servers, *arguments, **streams):
        process = self.enterContext(subprocess.Popen(
            [WEIR, "--bootstrap-server", servers, "--command-config", self.properties, *arguments], text=True,
            stderr=self.enterContext(open(nodes.folder / "node-clients.out", "ab")), **streams))
        self.addCleanup(process.kill)
        return process

    def counts(self):
        lines = self.output.read_text().split("\n")[:-1]
        return {word: int(count) for word, count in map(str.split, lines)}

    def count_again(self, nodes, producer):
        self.rounds += 1
        for word in WORDS:
            print(f"{word}:{word}", file=producer.stdin, flush=True)
        nodes.wait_until(lambda: self.counts() == dict.fromkeys(WORDS, self.rounds))

    def hang(self, role, guarantee, properties=PATIENT):
        self.properties = pathlib.Path(self.folder, "client.properties")
        self.properties.write_text(properties)
        self.output = pathlib.Path(self.folder, "counts")
        self.rounds = 0
        nodes = WordCountNodes(self.folder, WEIR)
        nodes.arguments = ("--command-config", self.properties, "--config", f"processing.guarantee={guarantee}")
        self.enterContext(nodes)
        nodes.wait_until(lambda: nodes.run("-o", "json", "group", "describe", "word-count", "--members")
                         .stdout.count('"memberId"') == 3)
        controller = nodes.rows("cluster", "status")[0]["controller"]
        victim = controller if role == "controller" else controller % 3 + 1
        # These clients know only the node that will hang.
        self.client(nodes, nodes.address(victim), "consume", "word-counts", "--follow", "--print-key",
                    "--value-format", "long", "--isolation-level", "read_committed",
                    stdout=self.enterContext(open(self.output, "w")))
        producer = self.client(nodes, nodes.address(victim), "produce", "lines", "--key-separator", ":",
                               stdin=subprocess.PIPE)
        self.count_again(nodes, producer)

        began = time.monotonic()
        nodes.processes[victim].send_signal(signal.SIGSTOP)
        self.count_again(nodes, producer)
        print(f"counting resumed after {time.monotonic() - began:.1f} s")
        nodes.weir("topic", "create", "later", "--replication-factor", "2")  # one bootstrap server is silent
        self.assertIn("word-count", nodes.weir("group", "list"))

        nodes.processes[victim].send_signal(signal.SIGCONT)
        nodes.await_healthy()
        self.count_again(nodes, producer)

    def test_the_controller_hangs(self):
        self.hang("controller", "exactly_once_v2")

    def test_a_follower_hangs_with_default_settings(self):
        self.hang("follower", "exactly_once_v2", properties="")
