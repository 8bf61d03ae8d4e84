"""Operating a cluster of `weir serve` processes."""
import os
import pathlib
import shutil
import subprocess
import unittest
import urllib.error
import urllib.request

from nodes import Nodes
from support import BIN, GPL, TIMEOUT, Case

WEIR = os.path.join(BIN, "weir")


def numbers(first, end):
    return "".join(f"{number}\n" for number in range(first, end))


class ClusterCase(Case):
    def start(self, **options):
        self.nodes = self.enterContext(Nodes(self.folder, WEIR, **options))

    def create(self, *arguments):
        self.nodes.weir("topic", "create", "orders", "--replication-factor", "3", *arguments)
        self.nodes.await_healthy()

    def listed(self, option):
        return [row for row in self.nodes.rows("topic", "describe", option) if row["topic"] == "orders"]

    def assert_has(self, text):
        self.assertEqual(self.nodes.weir("consume", "orders", "--from-beginning"), text)

    def stored(self, node):
        return b"".join(path.read_bytes() for path in sorted(self.nodes.data(node).glob("log/orders-0/*.log")))

    def assert_identical_copies(self):
        """Stops the cluster."""
        self.nodes.await_healthy()
        for process in self.nodes.processes.values():
            process.terminate()
        for node in self.nodes.ids:
            self.assertEqual(self.nodes.processes.pop(node).wait(TIMEOUT), 0, self.nodes.logs())
        self.assertTrue(self.stored(1) and self.stored(1) == self.stored(2) == self.stored(3))


class Failures(ClusterCase):
    def test_writes_survive_one_failure_and_are_refused_below_the_minimum(self):
        self.start()
        self.create("--config", "min.insync.replicas=2")
        self.nodes.weir("produce", "orders", stdin=numbers(0, 100))
        self.nodes.kill(1)
        self.nodes.weir("produce", "orders", stdin=numbers(100, 200))
        self.nodes.wait_until(lambda: self.listed("--at-min-isr-partitions"))
        self.assertEqual(len(self.listed("--under-replicated-partitions")), 1)
        self.assertEqual(self.nodes.run("cluster", "status", "--check").returncode, 1)

        self.nodes.weir("topic", "alter", "orders", "--config", "min.insync.replicas=3")
        self.nodes.wait_until(lambda: self.listed("--under-min-isr-partitions"))
        refused = self.nodes.run("produce", "orders", "--config", "delivery.timeout.ms=3000", stdin="refused\n")
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("in-sync replicas", refused.stderr)
        self.assert_has(numbers(0, 200))

        self.nodes.start(1)
        self.nodes.weir("produce", "orders", stdin=numbers(200, 300))
        self.assert_has(numbers(0, 300))
        self.assert_identical_copies()

    def test_the_tools_and_the_last_node_report_an_outage(self):
        self.start()
        http = self.nodes.address(20)
        self.nodes.stop(3)
        self.nodes.start(3, "--http", http)
        self.nodes.await_healthy()
        created = self.nodes.run("topic", "create", "u", "--partitions", "3", "--replication-factor", "1",
                                 "--config", "min.insync.replicas=2")
        self.assertIn("exceeds the replication factor", created.stderr)
        self.nodes.await_healthy()
        self.assertNotIn(self.nodes.rows("topic", "describe", "u")[0]["id"], (None, "A" * 22))

        def lag_of_a_fenced_node_is_unknown():
            nodes = self.nodes.rows("cluster", "status")[0]["nodes"]
            return any(node["state"] == "fenced" and node["metadataLag"] is None for node in nodes)

        def health():
            try:
                return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{http}/health").read()
            except urllib.error.HTTPError as error:
                return b"%d %s" % (error.code, error.read())

        self.nodes.kill(1)
        self.nodes.wait_until(lag_of_a_fenced_node_is_unknown)
        self.nodes.kill(2)
        self.nodes.wait_until(lambda: health().startswith(b"503 the node "))
        self.nodes.wait_until(
            lambda: "may be stale" in self.nodes.run("topic", "describe", "--under-min-isr-partitions").stderr)


class Disks(ClusterCase):
    def test_every_disk_can_be_replaced_in_turn(self):
        self.start()
        self.create()
        for node in self.nodes.ids:
            self.nodes.weir("produce", "orders", stdin=numbers(node * 100, node * 100 + 100))
            self.nodes.stop(node)
            shutil.rmtree(self.nodes.data(node))
            self.nodes.start(node)
            self.nodes.await_healthy()
        self.assert_has(numbers(100, 400))
        self.assert_identical_copies()

    def test_a_damaged_range_is_repaired_from_another_replica(self):
        self.start()
        self.create()
        self.nodes.weir("cluster", "reassign", "orders", "--partition", "0", "--replicas", "1,2,3")
        self.nodes.weir("produce", "orders", stdin=numbers(0, 50_000))
        self.nodes.await_healthy()
        self.nodes.stop(1)
        (segment,) = self.nodes.data(1).glob("log/orders-0/*.log")
        damaged = bytearray(segment.read_bytes())
        damaged[len(damaged) // 2] ^= 1
        segment.write_bytes(damaged)
        self.nodes.start(1)
        self.nodes.await_healthy()
        self.nodes.weir("cluster", "elect")
        self.nodes.wait_until(lambda: self.nodes.run("consume", "orders", "--from-beginning").returncode == 0)
        self.assert_has(numbers(0, 50_000))
        self.assert_identical_copies()


class Membership(ClusterCase):
    def test_a_directory_grows_into_a_cluster(self):
        self.data = os.path.join(self.folder, "node-1")
        self.weir("topic", "create", "orders")
        self.weir("produce", "orders", stdin=numbers(0, 100).encode())
        self.weir("consume", "orders", "--group", "readers", "--from-beginning", "--max-messages", "60")
        self.start()
        self.nodes.weir("cluster", "rebalance", "--replication-factor", "3", "--execute")
        self.nodes.weir("cluster", "status", "--wait")
        self.nodes.kill(1)
        self.assertEqual(self.nodes.weir("consume", "orders", "--group", "readers"), numbers(60, 100))
        self.assert_fails(2, "--cluster-id", arguments=("produce", "orders"), stdin=b"alone\n")

    def test_a_node_is_added_and_drained(self):
        self.start()
        self.create()
        self.nodes.weir("produce", "orders", stdin=numbers(0, 100))
        http = self.nodes.address(20)
        self.nodes.start(4, "--node-address", self.nodes.node_address(4), "--http", http)
        move = ("cluster", "reassign", "orders", "--partition", "0", "--replicas", "4")
        self.nodes.wait_until(lambda: self.nodes.run(*move).returncode == 0)
        self.nodes.wait_until(lambda: not list(pathlib.Path(self.folder).glob("node-[123]/log/orders-0")))
        self.assert_has(numbers(0, 100))
        get = urllib.request.build_opener(urllib.request.ProxyHandler({})).open
        self.nodes.wait_until(lambda: b"\nweir_replica_leader_count 1\n" in get(f"http://{http}/metrics").read())

        self.nodes.weir("cluster", "rebalance", "--exclude", "4", "--execute")
        self.nodes.weir("cluster", "status", "--wait")
        self.nodes.stop(4)
        self.nodes.wait_until(lambda: self.nodes.run("cluster", "remove-node", "4").returncode == 0)
        self.nodes.await_healthy()
        self.assert_has(numbers(0, 100))

    def test_a_wrong_cluster_id_and_a_duplicate_node_id_are_refused(self):
        self.start()
        self.create()
        voters = self.nodes.voters
        for cluster, node, cause in (("other", 4, "cluster id"), ("test", 2, "node id 2")):
            self.data = os.path.join(self.folder, f"stranger-{node}")
            done = subprocess.run(
                self.command("weir", "serve", "--cluster-id", cluster, "--node-id", str(node), "--voters", voters,
                             "--node-address", self.nodes.node_address(9)),
                capture_output=True, text=True, timeout=TIMEOUT, check=False)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(cause, done.stderr.splitlines()[-1])
        self.nodes.weir("produce", "orders", stdin=numbers(0, 10))
        self.assert_identical_copies()


class Formations(ClusterCase):
    def assert_node_3_is_refused_until_it_is_empty(self):
        self.nodes.start(3)
        self.assertNotEqual(self.nodes.processes[3].wait(TIMEOUT), 0)
        del self.nodes.processes[3]
        message = (self.nodes.folder / "node-3.out").read_text().splitlines()[-1]
        self.assertIn(f"{self.nodes.data(3)} belongs to another cluster", message)
        self.assertIn("empty directory", message)
        self.nodes.weir("produce", "orders", stdin=numbers(0, 10))
        for node in (1, 2):
            self.assertEqual((self.nodes.folder / f"node-{node}.out").read_text().count("another cluster"), 1)
        shutil.rmtree(self.nodes.data(3))
        self.nodes.start(3)
        self.assert_has(numbers(0, 10))
        self.assert_identical_copies()

    def test_a_directory_of_an_earlier_cluster_with_the_same_name_is_refused(self):
        self.start()
        self.create()
        for node in self.nodes.ids:
            self.nodes.kill(node)
        earlier = self.nodes.data(3).rename(self.nodes.folder / "earlier")
        for node in self.nodes.ids:
            shutil.rmtree(self.nodes.data(node), ignore_errors=True)
            self.nodes.start(node)
        self.nodes.await_healthy()
        self.create()
        self.nodes.stop(3)
        shutil.rmtree(self.nodes.data(3))
        earlier.rename(self.nodes.data(3))
        self.assert_node_3_is_refused_until_it_is_empty()

    def test_a_node_that_formed_a_cluster_alone_is_refused(self):
        self.start()
        self.create()
        self.nodes.stop(3)
        shutil.rmtree(self.nodes.data(3))
        voters, self.nodes.voters = self.nodes.voters, f"3@{self.nodes.node_address(3)}"
        self.nodes.start(3)
        alone = [WEIR, "--bootstrap-server", self.nodes.address(3), "topic", "create", "stray"]
        self.nodes.wait_until(lambda: subprocess.run(alone, capture_output=True, check=False).returncode == 0)
        self.nodes.stop(3)
        self.nodes.voters = voters
        self.assert_node_3_is_refused_until_it_is_empty()

    def test_a_refused_first_start_does_not_claim_the_directory(self):
        self.start()
        self.create()
        self.nodes.stop(3)
        shutil.rmtree(self.nodes.data(3))
        self.data = str(self.nodes.data(3))
        done = subprocess.run(
            self.command("weir", "serve", "--cluster-id", "tset", "--node-id", "4", "--voters", self.nodes.voters,
                         "--node-address", self.nodes.node_address(4)),
            capture_output=True, text=True, timeout=TIMEOUT, check=False)
        self.assertIn("cluster id", done.stderr.splitlines()[-1])
        self.nodes.start(3)
        self.nodes.await_healthy()


class Demo(unittest.TestCase):
    def test_three_programs_count_exactly_while_one_is_killed(self):
        script = pathlib.Path(__file__).resolve().parents[2] / "scripts/demo-cluster"
        done = subprocess.run([script, BIN, GPL], capture_output=True, text=True, timeout=4 * TIMEOUT, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("345\tthe\n", done.stdout)
