"""Full disks, and compaction while a node is away, with real processes."""
import contextlib
import errno
import os
import pathlib
import subprocess
import urllib.error
import urllib.request

from nodes import Nodes
from support import BIN, TIMEOUT, Case, wait_until

WEIR = os.path.join(BIN, "weir")


def health(url):
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"{url}/health", timeout=TIMEOUT) as got:
            return f"{got.status} {got.read().decode()}"
    except urllib.error.HTTPError as error:
        with error:
            return f"{error.code} {error.read().decode()}"


def is_full(url):
    answer = health(url)
    return answer.startswith("503 ") and "is full" in answer


class FullDisk(Case):
    def setUp(self):
        super().setUp()
        self.disk = self.small_disk(64 << 20)

    @contextlib.contextmanager
    def full_disk(self):
        filler = self.disk / "filler"
        with self.assertRaises(OSError) as refused, open(filler, "wb", buffering=0) as file:
            while True:
                file.write(bytes(1 << 20))
        self.assertEqual(refused.exception.errno, errno.ENOSPC)
        yield
        filler.unlink()

    def test_a_standalone_server_is_unhealthy_until_there_is_space(self):
        server = self.enterContext(subprocess.Popen(
            [WEIR, "serve", "--data", self.disk / "data", "--listen", "0", "--http", "0"], stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE, text=True))
        self.addCleanup(server.kill)
        url = server.stderr.readline().split()[-1]
        self.assertEqual(health(url), "200 ok\n")
        with self.full_disk():
            self.assertTrue(is_full(url))
        wait_until(lambda: health(url) == "200 ok\n")

    def test_a_leader_hands_over_and_rejoins_when_there_is_space(self):
        (self.disk / "data").mkdir()
        pathlib.Path(self.folder, "node-1").symlink_to(self.disk / "data")
        nodes = self.enterContext(Nodes(self.folder, WEIR))
        url = f"http://{nodes.address(20)}"
        nodes.stop(1)
        nodes.start(1, "--http", nodes.address(20))
        nodes.weir("topic", "create", "orders", "--replication-factor", "3")
        nodes.weir("cluster", "reassign", "orders", "--partition", "0", "--replicas", "1,2,3")

        def partition():
            return nodes.rows("topic", "describe", "orders")[0]["partitions"][0]

        def node_1_leads():
            nodes.run("cluster", "elect")
            return partition()["leader"] == 1

        nodes.await_healthy()
        nodes.wait_until(node_1_leads)
        nodes.weir("produce", "orders", stdin="before\n")
        large = "x" * 100_000 + "\n"
        with self.full_disk():
            nodes.weir("produce", "orders", stdin=large)
            nodes.wait_until(lambda: 1 not in partition()["isr"])
            self.assertTrue(is_full(url))
            self.assertEqual(nodes.run("cluster", "status", "--check").returncode, 1)
            nodes.weir("topic", "create", "later", "--partitions", "3", "--replication-factor", "3")
            for index in "012":
                nodes.weir("produce", "later", "--partition", index, stdin=large)
        nodes.await_healthy()
        nodes.wait_until(lambda: health(url) == "200 ok\n")
        nodes.wait_until(node_1_leads)
        self.assertEqual(nodes.weir("consume", "orders", "--from-beginning"), "before\n" + large)


class Compaction(Case):
    def test_a_node_that_was_away_does_not_serve_a_deleted_key(self):
        nodes = self.enterContext(Nodes(self.folder, WEIR, settings={
            "log.cleaner.backoff.ms": 100, "log.initial.task.delay.ms": 0}))
        nodes.weir("topic", "create", "users", "--replication-factor", "3", "--config", "cleanup.policy=compact",
                   "--config", "delete.retention.ms=0", "--config", "segment.ms=100", "--config",
                   "min.cleanable.dirty.ratio=0.01")
        nodes.weir("cluster", "reassign", "users", "--partition", "0", "--replicas", "3,1,2")

        def put(line):
            nodes.weir("produce", "users", "--key-separator", "=", "--null-marker", "NULL", stdin=f"{line}\n")

        def users():
            return nodes.weir("consume", "users", "--print-key", "--from-beginning")

        def node_3_leads():
            nodes.run("cluster", "elect")
            return nodes.rows("topic", "describe", "users")[0]["partitions"][0]["leader"] == 3

        def tombstone_has_expired():
            put("other=1")
            return "alice" not in users()

        nodes.await_healthy()
        nodes.wait_until(node_3_leads)
        put("alice=secret")
        nodes.kill(3)
        put("alice=NULL")
        nodes.wait_until(tombstone_has_expired)
        nodes.start(3)
        nodes.await_healthy()
        nodes.wait_until(node_3_leads)
        self.assertEqual({line.split()[0] for line in users().splitlines()}, {"other"})
        self.assertIn("copying the partition again", pathlib.Path(self.folder, "node-3.out").read_text())
