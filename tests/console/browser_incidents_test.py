"""Incidents of the log, as the API, `weir status` and the page show them."""
import os
import shutil
import signal
import subprocess
import time
import unittest
from pathlib import Path
from unittest import mock

from incidents import IncidentCase
from minio import start as start_minio
from nodes import Nodes
from support import BIN, FULL

WEIR = Path(BIN, "weir")
# With the defaults, a failure is noticed later.
QUICK = {} if FULL else {"broker.session.timeout.ms": 3000, "broker.heartbeat.interval.ms": 300,
                         "remote.log.manager.task.interval.ms": 200}
RESTART_SECONDS = 25
RESTART_KINDS = ("nodeDown", "atMinIsr", "underReplicated")


def is_fenced_with_a_controller(findings):
    return any("is fenced" in one["text"] for one in findings) and all(
        one["kind"] != "noController" for one in findings)


def now_ms():
    return int(time.time() * 1000)


class Cluster(IncidentCase):
    def start_cluster(self, voters, **settings):
        self.expected_errors = ["status of 503"]
        self.nodes = self.enterContext(Nodes(self.folder, WEIR, voters, QUICK | settings))
        location = ("--bootstrap-server", self.nodes.bootstrap)
        self.watch(self.start("weir", *location, "console", "--listen", "0"), *location)

    def follower(self):
        return self.nodes.rows("cluster", "status")[0]["controller"] % 3 + 1

    def test_a_lost_and_a_hung_node(self):
        began = now_ms()
        self.start_cluster(3)
        nodes = self.nodes
        nodes.weir("topic", "create", "orders", "--partitions", "3")
        lost = self.follower()
        nodes.kill(lost)
        self.see_finding("nodeDown", f"node {lost}", nodes.address(lost), "Start it")
        # The controller knows when it last heard from a node, unless it has just been elected.
        found = self.await_findings(self.from_api, lambda found: any(
            one["kind"] == "nodeDown" and "fenced" in one["text"] for one in found))
        for one in found:
            self.assertTrue(began - 1000 <= int(one["since"] or one["firstSeen"]) <= now_ms(), one)
        nodes.start(lost)
        self.see_no_finding()

        hung = self.follower()
        nodes.processes[hung].send_signal(signal.SIGSTOP)
        self.see_finding("nodeDown", f"node {hung}", nodes.address(hung), "it hangs")
        nodes.processes[hung].send_signal(signal.SIGCONT)
        self.see_no_finding()

    def test_idle_periods_and_a_rolling_restart_need_no_attention(self):
        self.start_cluster(3)
        nodes = self.nodes
        nodes.weir("topic", "create", "orders", "--partitions", "3")
        consumer = self.enterContext(subprocess.Popen(
            [WEIR, "--bootstrap-server", nodes.bootstrap, "consume", "orders", "--follow", "--group", "billing"],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        self.addCleanup(consumer.kill)
        for node in nodes.ids:
            nodes.weir("produce", "orders", stdin="a\nb\n")
            time.sleep(70 if FULL else 1)
            expires = time.monotonic() + RESTART_SECONDS
            nodes.stop(node)
            for read in (self.from_api, self.from_status):
                found = self.await_findings(read, is_fenced_with_a_controller)
                severe = [one for one in found if one["kind"] in RESTART_KINDS and one["severity"] != "notice"]
                self.assertTrue(not severe or time.monotonic() > expires, severe)
            self.assertEqual(nodes.run("cluster", "status", "--check").returncode, 1)
            nodes.start(node)
            nodes.weir("cluster", "status", "--wait")
            self.see_no_finding()
        self.until(lambda: [one["lag"] for one in self.watched.request("groups").json.get("groups", [])], ["0"])

    @unittest.skipUnless(FULL, "needs WEIR_TEST_FULL=1")
    def test_a_node_that_does_not_return_needs_attention(self):
        self.start_cluster(3)
        self.nodes.stop(self.follower())
        for read in (self.from_api, self.from_status):
            self.await_findings(read, lambda found: any(
                one["severity"] == "critical" and "is fenced" in one["text"] for one in found))

    def test_an_unreachable_bucket(self):
        store = start_minio(self)
        self.enterContext(mock.patch.dict(os.environ, store.env))
        self.start_cluster(3 if FULL else 1, **{"weir.remote.url": store.url("shop")})
        self.nodes.weir("topic", "create", "orders", "--config", "remote.storage.enable=true")
        self.see_no_finding()
        began = now_ms()
        store.kill()
        found = self.see_finding("tieringOutage", "node 1", str(store.port), "Check the bucket")
        self.assertTrue(began - 1000 <= int(found["since"]) <= now_ms(), found)
        self.assertRegex(self.run_status().stdout, r"warning: node 1 \(tieringOutage\), since 2\d+-.*\n.*\n  Next: ")
        self.await_findings(lambda: self.run_status("--fail-on", "critical").returncode, lambda code: code == 0)
        done = self.nodes.run("cluster", "status", "--check")
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stdout, r"(?s)The cluster is not healthy:.*On node 1, tiered storage is interrupted")
        self.nodes.weir("cluster", "status", "--wait")
        store.start()
        self.see_no_finding()
        self.nodes.await_healthy()


class Server(IncidentCase):
    def serve(self):
        server = self.start("weir", "serve", "--listen", "127.0.0.1:0", "--console", "0")
        self.address = server.find(r"listening on (\S+)\n")
        self.watch(server)
        return server

    @unittest.skipUnless(os.geteuid() == 0 and shutil.which("mount"), "a full disk needs root and mount")
    def test_a_full_disk(self):
        disk = Path(self.folder, "disk")
        disk.mkdir()
        if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64m", "tmpfs", disk], check=False).returncode != 0:
            self.skipTest("a tmpfs cannot be mounted")
        self.addCleanup(subprocess.run, ["umount", "-l", disk], check=False)
        self.data = str(disk / "data")
        self.serve()
        self.see("h2", "Nothing needs attention")
        with self.assertRaises(OSError), open(disk / "filler", "wb", buffering=0) as filler:
            while True:
                filler.write(bytes(1 << 20))
        self.see_finding("diskFull", "node 1", self.data, "Free space")
        self.status_arguments = ("--bootstrap-server", self.address)
        self.see_finding("diskFull", "node 1", self.data, "Free space")
        (disk / "filler").unlink()
        self.see_no_finding()

    def test_the_page_withdraws_its_verdict_when_the_console_does_not_answer(self):
        self.expected_errors = ["net::ERR_"]
        server = self.serve()
        self.see_stats({"Nodes": "1"})
        server.process.send_signal(signal.SIGSTOP if FULL else signal.SIGKILL)
        self.see("h2", "The state is unknown")
        self.assertEqual(self.texts("main .good, main [data-stat]"), [])
