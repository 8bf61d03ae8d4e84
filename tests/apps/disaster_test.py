"""The procedures of docs/tasks for lost disks, copies, new addresses and new credentials."""
import json
import os
import pathlib
import shutil
import signal
import subprocess
import unittest

from nodes import Nodes
from support import BIN, FULL, TIMEOUT, Case

WEIR = os.path.join(BIN, "weir")
full_run_only = unittest.skipUnless(FULL, "needs WEIR_TEST_FULL=1")


def numbers(first, end):
    return "".join(f"{number}\n" for number in range(first, end))


class DisasterCase(Case):
    def start(self, **settings):
        self.nodes = self.enterContext(Nodes(self.folder, WEIR, settings=settings))
        self.nodes.weir("topic", "create", "orders", "--replication-factor", "3")
        self.produce(0, 100)

    def produce(self, first, end):
        self.nodes.weir("produce", "orders", stdin=numbers(first, end))

    def assert_has(self, end):
        self.assertEqual(self.nodes.weir("consume", "orders", "--from-beginning"), numbers(0, end))

    def wait(self, *arguments):
        self.nodes.weir("cluster", "status", "--wait", "--timeout", str(TIMEOUT), *arguments)

    def offline(self, node, *arguments, code=0):
        self.data = str(self.nodes.data(node))
        return self.weir(*arguments, code=code).decode()

    def log_of(self, node):
        return (self.nodes.folder / f"node-{node}.out").read_text(errors="replace")

    def stop_all(self):
        for process in self.nodes.processes.values():
            process.terminate()
        for node in list(self.nodes.processes):
            self.assertEqual(self.nodes.processes.pop(node).wait(TIMEOUT), 0, self.nodes.logs())

    def start_all(self):
        for node in self.nodes.ids:
            self.nodes.start(node)
        self.wait()

    def wipe(self, node):
        shutil.rmtree(self.nodes.data(node))

    def copy(self, node):
        shutil.copytree(self.nodes.data(node), self.nodes.folder / f"copy-{node}",
                        ignore=shutil.ignore_patterns("socket"))

    def restore(self, node):
        self.wipe(node)
        shutil.copytree(self.nodes.folder / f"copy-{node}", self.nodes.data(node))

    def assert_exits(self, node, *parts):
        self.assertNotEqual(self.nodes.processes[node].wait(TIMEOUT), 0)
        del self.nodes.processes[node]
        for part in parts:
            self.assertIn(part, self.log_of(node).splitlines()[-1])

    def controller(self):
        return self.nodes.rows("cluster", "status")[0]["controller"]

    def move(self, offset):
        """Gives all nodes other ports."""
        self.nodes.first_port += offset
        self.nodes.voters = ",".join(f"{node}@{self.nodes.node_address(node)}" for node in self.nodes.ids)


class Replacement(DisasterCase):
    def test_a_script_can_replace_disks_right_after_a_kill(self):
        self.start()
        controller = self.controller()
        for node in [node for node in self.nodes.ids if node != controller]:
            self.nodes.kill(node)
            self.assertEqual(self.nodes.run("cluster", "status", "--check").returncode, 1)
            self.wipe(node)
            self.nodes.start(node)
            self.wait()
            stored = b"".join(path.read_bytes() for path in self.nodes.data(node).glob("log/orders-0/*.log"))
            self.assertIn(b"99", stored)
        self.nodes.kill(controller)
        self.produce(100, 200)
        self.assert_has(200)

    @full_run_only
    def test_a_dead_voter_is_replaced_under_a_new_id(self):
        self.start()
        self.nodes.kill(3)
        self.nodes.voters = ",".join(f"{node}@{self.nodes.node_address(node)}" for node in (1, 2, 4))
        self.nodes.start(4)
        self.nodes.wait_until(lambda: any(node["id"] == 4 and node["state"] == "active"
                                          for node in self.nodes.rows("cluster", "status")[0]["nodes"]))
        self.nodes.weir("cluster", "rebalance", "--exclude", "3", "--execute")
        self.wait("--exclude", "3")
        self.nodes.wait_until(lambda: self.nodes.run("cluster", "remove-node", "3").returncode == 0)
        self.wait()
        self.nodes.kill(1)
        self.produce(100, 200)
        self.assert_has(200)


class TieredRecovery(DisasterCase):
    def tiered_end(self):
        manifests = [json.loads(path.read_text()) for path in self.bucket.glob("topics/*/0/manifest.json")]
        return max((segment["nextOffset"] for one in manifests for segment in one["segments"]), default=0)

    def tier(self, first, end):
        self.nodes.weir("produce", "orders", "--config", "batch.size=2000", stdin=numbers(first, end))
        self.nodes.wait_until(lambda: self.tiered_end() > end - 1000)

    def test_an_old_copy_continues_at_the_tiered_end_and_uploads_after_a_takeover(self):
        self.bucket = pathlib.Path(self.folder, "bucket")
        self.start(**{"weir.remote.url": f"file://{self.bucket}", "remote.log.manager.task.interval.ms": 100})
        self.nodes.weir("topic", "alter", "orders", "--config", "remote.storage.enable=true",
                        "--config", "segment.bytes=4096")
        self.tier(100, 2000)
        self.nodes.stop(1)
        self.copy(1)
        self.nodes.start(1)
        self.wait()
        self.tier(2000, 6000)
        self.stop_all()
        end = self.tiered_end()
        self.restore(1)
        for node in (2, 3):
            self.wipe(node)
        self.offline(1, "cluster", "recover", "--execute")
        self.start_all()
        self.produce(end, end + 1)
        self.assert_has(end + 1)
        self.nodes.wait_until(lambda: all("weir log take-over" in self.log_of(node) for node in self.nodes.ids))
        self.assertEqual(self.tiered_end(), end)
        self.offline(1, "log", "take-over")
        self.tier(end + 1, end + 3000)
        self.assert_has(end + 3000)


class Recovery(DisasterCase):
    def test_one_directory_becomes_a_cluster_and_refuses_the_old_ones(self):
        self.start()
        self.nodes.weir("consume", "orders", "--group", "readers", "--from-beginning", "--max-messages", "60")
        self.wait()
        self.offline(1, "cluster", "recover", "--execute", code=1)
        for node in self.nodes.ids:
            self.nodes.kill(node)
        for node in (2, 3):
            self.copy(node)
            self.wipe(node)
        for node in self.nodes.ids:
            self.nodes.start(node)
        self.nodes.wait_until(lambda: "nodes [2,3] run on new or restored directories" in self.log_of(1)
                              and "nodes [1] belong to an existing cluster" in self.log_of(2))
        self.assertIn("weir cluster recover", self.log_of(1))
        for node in self.nodes.ids:
            self.nodes.kill(node)
        self.offline(2, "cluster", "recover", "--execute", code=2)
        self.assertIn("never joined", self.stderr)

        plan = json.loads(self.offline(1, "cluster", "recover", "-o", "json"))
        self.assertFalse(plan["recovered"])
        self.assertIn({"topic": "orders", "partition": 0, "copy": "in-sync", "endOffset": 100}, plan["partitions"])
        self.offline(1, "cluster", "recover", "--execute")
        self.assertIn("loses all records", self.stderr)
        self.nodes.start(1)
        self.nodes.wait_until(lambda: self.nodes.run("consume", "orders").returncode == 0)
        self.assert_has(100)

        for node in (2, 3):
            self.restore(node)
            self.nodes.start(node)
        for node in (2, 3):
            self.assert_exits(node, "was recovered without", "empty directory")
            self.wipe(node)
        for node in (2, 3):
            self.nodes.start(node)
        self.wait()
        self.produce(100, 200)
        self.nodes.kill(1)
        self.assertEqual(self.nodes.weir("consume", "orders", "--group", "readers"), numbers(60, 200))

    @full_run_only
    def test_a_survivor_reports_what_it_lacks_and_can_continue_alone(self):
        self.start()
        self.nodes.weir("topic", "create", "elsewhere", "--replication-factor", "1")
        self.nodes.weir("cluster", "reassign", "elsewhere", "--partition", "0", "--replicas", "2")
        self.nodes.weir("consume", "orders", "--group", "readers", "--from-beginning", "--max-messages", "60")
        self.wait()
        self.nodes.stop(1)
        self.produce(100, 200)
        self.stop_all()
        plan = json.loads(self.offline(1, "cluster", "recover", "--execute", "-o", "json"))
        self.assertIn({"topic": "orders", "partition": 0, "copy": "behind", "endOffset": 100}, plan["partitions"])
        self.assertIn({"topic": "elsewhere", "partition": 0, "copy": "missing", "endOffset": None}, plan["partitions"])
        self.assertIn("no copy of 1 partition", self.stderr)

        self.move(10)
        self.nodes.voters = f"1@{self.nodes.node_address(1)}"
        self.nodes.start(1)
        shrink = ("cluster", "rebalance", "--replication-factor", "1", "--exclude", "2", "--exclude", "3", "--execute")
        self.nodes.wait_until(lambda: self.nodes.run(*shrink).returncode == 0)
        self.assertEqual([row["topic"] for row in self.nodes.rows("topic", "describe", "--unavailable-partitions")],
                         ["elsewhere"])
        self.nodes.weir("cluster", "elect", "--unclean")
        self.wait("--exclude", "2", "--exclude", "3")
        for node in ("2", "3"):
            self.nodes.weir("cluster", "remove-node", node)
        self.wait()
        self.produce(100, 150)
        self.assertEqual(self.nodes.weir("consume", "orders", "--group", "readers"), numbers(60, 150))


class Addresses(DisasterCase):
    def test_a_cluster_restarts_at_new_addresses(self):
        self.start()
        observer = ("--node-address", self.nodes.node_address(4))
        if FULL:  # it finds the voters only after some seconds
            self.nodes.start(4, *observer)
            self.nodes.wait_until(lambda: len(self.nodes.rows("cluster", "status")[0]["nodes"]) == 4)
        former = [self.nodes.node_address(node) for node in self.nodes.ids]
        self.stop_all()
        self.move(10)
        for _ in range(2):
            for node in self.nodes.ids:
                (self.nodes.folder / f"node-{node}.out").unlink()
            if FULL:
                self.nodes.start(4, *observer)
            self.start_all()
            self.assert_has(100)
            self.stop_all()
            for node in self.nodes.ids:
                for address in former:
                    self.assertNotIn(f"at {address}", self.log_of(node))
        self.assertFalse([node for node in self.nodes.ids if "has moved" in self.log_of(node)])


class Copies(DisasterCase):
    def assert_rejoins_after_detection(self, node):
        self.nodes.start(node)
        self.assert_exits(node, "is an outdated copy", "start this node again")
        self.nodes.start(node)
        self.wait()

    @full_run_only
    def test_a_node_from_an_old_copy_is_detected_and_rejoins(self):
        self.start()
        self.nodes.kill(3)
        self.copy(3)
        self.nodes.start(3)
        self.wait()
        self.produce(100, 200)
        self.stop_all()  # the next controller has never heard from the node
        self.restore(3)
        self.nodes.start(1)
        self.nodes.start(2)
        self.assert_rejoins_after_detection(3)
        self.nodes.kill(1)
        self.produce(200, 300)
        self.assert_has(300)

    @full_run_only
    def test_a_copy_of_a_running_node_is_detected(self):
        self.start()
        node = self.controller() % 3 + 1
        self.nodes.processes[node].send_signal(signal.SIGSTOP)
        os.waitpid(self.nodes.processes[node].pid, os.WUNTRACED)
        self.copy(node)
        self.nodes.processes[node].send_signal(signal.SIGCONT)
        self.nodes.kill(node)
        self.nodes.start(node)
        self.wait()
        self.nodes.kill(node)
        self.restore(node)
        self.assert_rejoins_after_detection(node)
        self.assert_has(100)

    def test_the_oldest_of_three_copies_does_not_win(self):
        self.start()
        for node in self.nodes.ids:
            self.produce(node * 100, node * 100 + 100)
            self.nodes.stop(node)
            self.offline(node, "log", "seal")
            self.copy(node)
            if node < 3:
                self.nodes.start(node)
                self.wait()
        self.stop_all()
        for node in self.nodes.ids:
            self.restore(node)
            self.nodes.start(node)
        self.assert_exits(1, "is an outdated copy", "weir cluster recover")
        for node in list(self.nodes.processes):
            self.nodes.kill(node)
        plan = json.loads(self.offline(3, "cluster", "recover", "--execute", "-o", "json"))
        self.assertEqual([one["endOffset"] for one in plan["partitions"] if one["topic"] == "orders"], [400])
        self.wipe(1)
        self.wipe(2)
        self.start_all()
        self.assert_has(400)


class Repairs(DisasterCase):
    def test_a_stopped_node_is_sealed_and_repaired(self):
        self.start()
        self.nodes.weir("topic", "create", "single", "--replication-factor", "1")
        self.nodes.weir("cluster", "reassign", "single", "--partition", "0", "--replicas", "1")
        self.wait()
        self.nodes.weir("produce", "single", stdin="lost\n")
        self.offline(1, "log", "seal", code=1)
        self.nodes.kill(1)
        self.produce(100, 200)
        log = self.nodes.data(1) / "log"
        self.assertIn("after a recovery", self.offline(1, "log", "seal"))
        # The controller must still learn that the node has crashed.
        self.assertEqual(json.loads((log / ".kafka_cleanshutdown").read_text())["brokerEpoch"], -1)
        (log / "orders-0/leader-epoch-checkpoint").write_text("damaged")
        self.assertIn("leader-epoch-checkpoint: rebuilt", self.offline(1, "log", "recover"))

        for segment in [*log.glob("orders-0/*.log"), *log.glob("single-0/*.log")]:
            segment.unlink()
        report = self.offline(1, "log", "recover", "--accept-loss", code=6)
        self.assertIn("single-0: offsets 0 to 0 marked as lost", report)
        self.assertNotIn("orders-0: offsets 0 to 99 marked as lost", report)
        self.assertIn("copies the records from another replica", report)

        self.nodes.start(1)
        self.nodes.weir("produce", "single", stdin="kept\n")
        self.assertEqual(self.nodes.weir("consume", "single"), "kept\n")
        self.wait()
        self.nodes.wait_until(lambda: self.offline_is_sound(1))
        self.nodes.weir("cluster", "reassign", "orders", "--partition", "0", "--replicas", "1")
        self.wait()
        self.assert_has(200)

    def offline_is_sound(self, node):
        verify = [WEIR, "log", "verify", self.nodes.data(node)]
        return subprocess.run(verify, capture_output=True, check=False).returncode == 0


class CutOff(DisasterCase):
    @full_run_only
    def test_commands_avoid_a_node_without_a_controller(self):
        self.start()
        self.nodes.stop(1)
        # It looks for the other nodes at ports of this cluster's host on which nothing listens.
        self.nodes.voters = ",".join(f"{node}@{self.nodes.node_address(20 + node)}" for node in self.nodes.ids)
        self.nodes.start(1)
        self.nodes.wait_until(lambda: "is unreachable" in self.log_of(1).split("has moved")[-1])
        self.nodes.processes = dict(sorted(self.nodes.processes.items()))  # it comes first in the list
        self.nodes.weir("topic", "create", "new", "--replication-factor", "2")
        self.assertRegex(self.nodes.weir("topic", "describe", "orders"), r"Leader: [23]\t.*Isr: [23],[23]\s")
        status = self.nodes.rows("cluster", "status")[0]
        self.assertIn(status["controller"], (2, 3))
        self.assertRegex("\n".join(status["problems"]), "Node 1 .*is fenced")


class Credentials(DisasterCase):
    def configure(self, **settings):
        self.nodes.config.write_text("".join(f"{name}={value}\n" for name, value in settings.items()))

    def roll(self, **settings):
        self.configure(**settings)
        for node in self.nodes.ids:
            self.nodes.stop(node)
            self.nodes.start(node)
            self.wait()

    @full_run_only
    def test_the_protocol_and_the_password_between_nodes_are_changed(self):
        self.start()
        users = os.path.join(self.folder, "users")
        self.weir("user", "add", "old", "--file", users, stdin=b"first\n")
        sasl = {"security.inter.broker.protocol": "SASL_PLAINTEXT", "weir.sasl.users.file": users}
        old = {**sasl, "weir.inter.broker.username": "old", "weir.inter.broker.password": "first"}
        new = {**sasl, "weir.inter.broker.username": "new", "weir.inter.broker.password": "second"}
        both = {"super.users": "User:old;User:new"}
        self.stop_all()
        self.configure(**old, **both)
        self.start_all()

        self.weir("user", "add", "new", "--file", users, stdin=b"second\n")
        self.roll(**new, **both)
        self.weir("user", "delete", "old", "--file", users)
        self.nodes.stop(1)
        self.nodes.start(1)
        self.wait()
        self.produce(100, 200)
        self.assert_has(200)
