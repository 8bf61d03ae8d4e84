"""Applications on a server that crash, wait or idle, and what they report. These tests run in virtual time."""

import collections
import json
import re
import shutil
import signal
import subprocess
import time
import urllib.error
import urllib.request
from pathlib import Path

from raw_client import RawClient, batch
from support import BIN, Case

SERVER = "127.0.0.1:9091"
METRICS = "127.0.0.1:9101"
SESSION_TIMEOUT = 45  # longer than the default, so that a wait for a dead member counts as a stall
GROUPS = {"pipeline": "counter", "sessions": "bots-lanes"}
INPUTS = {"pipeline": "t", "sessions": "bots.in"}


def page(address, path):
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{address}{path}") as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as refusal:
        with refusal:
            return refusal.code, refusal.read().decode()


class Deployment(Case):
    settings = ()

    def setUp(self):
        super().setUp()
        self.starts = 0
        self.spawn("weir", "serve", "--data", self.data, "--listen", SERVER, "--http", METRICS)
        time.sleep(1)
        for topic in (*INPUTS.values(), "bots.out"):
            self.weir("topic", "create", topic, "--partitions", "2")

    def command(self, program, *arguments):
        return [Path(BIN, program), "--bootstrap-server", SERVER, *arguments]

    def spawn(self, program, *arguments):
        self.starts += 1
        log = Path(self.folder, f"{self.starts}.log")
        with log.open("wb") as output:
            process = subprocess.Popen([Path(BIN, program), *arguments], stdout=output, stderr=output)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        process.log = log
        return process

    def start(self, kind, state):
        state = Path(self.folder, kind, state)
        if kind == "pipeline":
            options = [word for setting in self.settings for word in ("--config", setting)]
            process = self.spawn(
                "word_count", "--bootstrap-server", SERVER, "--application-id", GROUPS[kind], "--input", "t",
                "--state-dir", state, "--http", "0", *options,
            )  # fmt: skip
        else:
            settings = ("kind=processor", "application.id=bots", f"state.dir={state}", *self.settings)
            process = self.spawn("session_program", SERVER, self.folder, str(self.starts), *settings)
        time.sleep(2)
        announced = state / GROUPS[kind] / "http.address" if kind == "pipeline" else process.log
        process.address = re.search(r"127\.0\.0\.1:\d+", announced.read_text())[0]
        return process

    def send(self, kind):
        lines = "".join(f"k{key}=0\n" for key in range(16))
        self.weir("produce", INPUTS[kind], "--key-separator", "=", stdin=lines.encode())

    def describe(self, kind, *options):
        return list(map(json.loads, self.weir("-o", "json", "group", "describe", GROUPS[kind], *options).splitlines()))

    def assert_caught_up(self, kind):
        self.assertEqual({row["lag"] for row in self.describe(kind) if row["topic"] == INPUTS[kind]}, {0})

    def start_and_kill(self, kind):
        process = self.start(kind, "one")
        self.send(kind)
        time.sleep(8)
        self.assert_caught_up(kind)
        process.kill()
        process.wait()
        self.send(kind)

    def findings(self, *processes, code):
        options = (f"--app-address={process.address}" for process in processes)
        found = json.loads(self.weir("-o", "json", "status", *options, code=code))["findings"]
        return {(one["severity"], one["kind"]): one["text"] for one in found}


class Restarts(Deployment):
    def test_a_restarted_process_does_not_wait_for_its_predecessor(self):
        for kind in GROUPS:
            with self.subTest(kind):
                self.start_and_kill(kind)
                self.start(kind, "one")
                time.sleep(6)
                self.assert_caught_up(kind)

    def test_a_copied_state_directory_removes_no_connected_member(self):
        self.start("sessions", "one")
        time.sleep(5)
        (first,) = self.describe("sessions", "--members")
        shutil.copytree(Path(self.folder, "sessions", "one"), Path(self.folder, "sessions", "copy"))
        self.start("sessions", "copy")
        time.sleep(5)
        members = [row["memberId"] for row in self.describe("sessions", "--members")]
        self.assertEqual(len(members), 2)
        self.assertIn(first["memberId"], members)


class Stalls(Deployment):
    settings = (f"session.timeout.ms={SESSION_TIMEOUT * 1000}",)

    def test_a_wait_for_a_dead_member_fails_health_and_is_critical(self):
        for kind in GROUPS:
            with self.subTest(kind):
                self.start_and_kill(kind)
                other = self.start(kind, "two")
                time.sleep(25)
                status, problems = page(other.address, "/health")
                self.assertEqual(status, 503)
                self.assertRegex(problems, r"no progress for 2\d s: the group is rebalancing.*session.timeout.ms")
                self.assertIn("session.timeout.ms", other.log.read_text())
                self.assertIn("is rebalancing", self.findings(other, code=1)["critical", "applicationStalled"])
                time.sleep(SESSION_TIMEOUT - 20)
                self.assertEqual(page(other.address, "/health"), (200, "ok\n"))
                self.findings(other, code=0)

    def test_aborted_and_uncommitted_records_at_the_end_are_no_stall(self):
        process = self.start("pipeline", "one")
        self.send("pipeline")
        client = RawClient(SERVER)
        self.addCleanup(client.close)
        producer = client.init_producer("writer", timeout_ms=600_000)
        for sequence, commits in enumerate((True, False, None)):
            self.assertEqual(client.add_partition("writer", producer), 0)
            self.assertEqual(client.produce(batch(b"word", producer, sequence, transactional=True), "writer"), 0)
            if commits is not None:
                self.assertEqual(client.end_transaction("writer", producer, commits), 0)
            for _ in range(7):
                time.sleep(5)
                self.assertEqual(page(process.address, "/health"), (200, "ok\n"))

    def test_a_transaction_that_is_open_at_the_start_is_no_stall(self):
        client = RawClient(SERVER)
        self.addCleanup(client.close)
        self.assertEqual(client.produce(batch(b"committed")), 0)
        producer = client.init_producer("writer", timeout_ms=600_000)
        self.assertEqual(client.add_partition("writer", producer), 0)
        self.assertEqual(client.produce(batch(b"open", producer, 0, transactional=True), "writer"), 0)
        process = self.start("pipeline", "one")
        time.sleep(35)
        self.assertEqual(page(process.address, "/health"), (200, "ok\n"))
        self.assertIn("waits for an open transaction", process.log.read_text())


class GivenAddresses(Deployment):
    def test_a_refusal_is_a_notice_unless_a_member_has_recorded_the_address(self):
        staying, stopped, killed = (self.start("pipeline", name) for name in ("one", "two", "three"))
        time.sleep(10)
        stopped.terminate()
        stopped.wait()
        time.sleep(5)
        self.assertIn("refused", self.findings(staying, stopped, killed, code=0)["notice", "applicationsUnchecked"])
        for number in (signal.SIGSTOP, signal.SIGKILL):
            killed.send_signal(number)
            found = self.findings(staying, stopped, killed, code=1)
            self.assertIn(f"does not answer at {killed.address}", found["critical", "applicationUnresponsive"])


class IdleInstances(Deployment):
    def requests(self):
        rows = re.findall(r'^weir_broker_requests_total\{api="(\w+)"\} (\d+)', page(METRICS, "/metrics")[1], re.M)
        return collections.Counter({api: int(count) for api, count in rows})

    def test_checks_back_off_and_a_growth_is_still_noticed(self):
        for kind, topic in INPUTS.items():
            with self.subTest(kind):
                processes = [self.start(kind, name) for name in ("one", "two")]
                self.send(kind)
                self.weir("topic", "grow", topic, "--partitions", "4", "--key-hash", "murmur2")
                time.sleep(50)
                before = self.requests()
                time.sleep(30)
                sent = self.requests() - before
                checks = sent["DescribeConfigs"] + sent["DescribeGroups"] + sent["OffsetFetch"]
                self.assertLess(checks / 30 / len(processes), 0.75, sent)
                self.weir("topic", "grow", topic, "--partitions", "8")
                self.send(kind)
                time.sleep(3)
                self.assert_caught_up(kind)
                for process in processes:
                    process.terminate()
                    self.assertEqual(process.wait(), 0)
