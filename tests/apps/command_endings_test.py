"""Every weir command ends when its server is killed or paused, or says that it is waiting. Ctrl-C ends it.

WEIR_TEST_FULL=1 uses the default timeout. The longest time of each test is printed.
"""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import select
import shlex
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time

from nodes import Nodes
from support import BIN, FULL, TIMEOUT, Case, wait_until

WEIR = os.path.join(BIN, "weir")
BRIEF = 15_000 if FULL else 1000
ENDLESS = 1_800_000  # milliseconds; only a signal can end such a command within TIMEOUT
FAULTS = (signal.SIGKILL, signal.SIGSTOP)
INCOMPLETE = "may be incomplete|run the command again"

# The arguments of each command that uses a server.
REMOTE = {
    "app describe": "a", "app list": "", "app reset": "a --execute",
    "backup": "--to backups", "cluster elect": "", "cluster reassign": "t --partition 0 --replicas 1",
    "cluster rebalance": "", "cluster remove-node": "2", "cluster status": "", "console": "--listen 0",
    "consume": "t", "dlq discard": "t", "dlq list": "t", "dlq redrive": "t --execute",
    "dlq show": "t --partition 0 --offset 0", "export": "t --to-dir out", "group delete": "g", "group describe": "g",
    "group list": "", "group reset": "g --topic t --to-earliest", "mirror": "t --to-data copy",
    "import": "i --from-postgres host={data}/no-database",
    "produce": "t {lines} --config delivery.timeout.ms={timeout}",
    "replay": "--from-dir {data}/log --topic t --to t", "schema check": "s {schema}",
    "schema get": "s", "schema list": "", "schema register": "s {schema}", "session list": "", "session show": "k",
    "state get": "a s k", "state scan": "a s", "status": "", "topic alter": "t --config retention.ms=1",
    "topic create": "u", "topic delete": "t --yes", "topic delete-records": "t --partition 0 --before 1",
    "topic describe": "t", "topic grow": "t --partitions 8", "topic list": "",
}
LOCAL = {"backup list", "backup verify", "cluster recover", "completion", "config list", "help", "log dump",
         "log recover", "log seal", "log take-over", "log verify", "restore", "serve", "topic compact", "user add",
         "user delete", "user list", "version"}
TRANSFERS = [f"{name} {REMOTE[name]}" for name in ("backup", "consume", "dlq list", "dlq redrive", "export", "mirror",
                                                   "produce", "replay")]
TRANSFERS += ["consume t --group g", "mirror t --from-data {data} --to-topic u"]
FOLLOWERS = ["consume t --follow --group g", "export t --to-dir out --follow", "mirror t --to-data copy --follow",
             "backup --to backups --every 1s", "produce t {lines}"]


def commands(*words):
    """The commands below `words` that the parser can run."""
    text = subprocess.check_output([WEIR, "help", *words], text=True)
    section = text.partition("\nSubcommands:\n")[2].partition("\n\n")[0]
    children = re.findall(r"^  (\S+)", section, re.MULTILINE)
    if not children or "[SUBCOMMAND]" in text:
        yield " ".join(words)
    for child in children:
        yield from commands(*words, child)


def port_of(address):
    return int(address.rpartition(":")[2])


def refusing(address):
    """A socket that keeps the servers of other tests from taking a port that has just been closed."""
    reserved = socket.socket()
    reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    reserved.bind(("127.0.0.1", port_of(address)))
    return reserved


class Tripwire:
    """A proxy that calls `trip` in the middle of a transfer, and forwards nothing afterwards."""

    BYTES = 100_000

    def __init__(self):
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        self.peers = {}
        self.tripped = threading.Event()
        self.is_closing = False

    def forward(self, port, trip):
        left = self.BYTES
        while left > 0 and not self.is_closing:
            for ready in select.select([self.listener, *self.peers], [], [], 0.1)[0]:
                if ready is self.listener:
                    client, server = ready.accept()[0], socket.create_connection(("127.0.0.1", port))
                    self.peers |= {client: server, server: client}
                elif ready in self.peers:
                    left -= self.copy(ready)
        if left <= 0:
            trip()
            self.tripped.set()

    def copy(self, source):
        with contextlib.suppress(ConnectionError):
            if data := source.recv(16384):
                self.peers[source].sendall(data)
                return len(data)
        self.peers.pop(self.peers[source]).close()
        self.peers.pop(source).close()
        return 0

    def close(self):
        for one in (self.listener, *self.peers):
            one.close()


class Run:
    """A command in a folder of its own."""

    def __init__(self, test, line, location, timeout_ms):
        folder = pathlib.Path(tempfile.mkdtemp(dir=test.folder))
        (folder / "client").write_text(f"default.api.timeout.ms={timeout_ms}\n")
        self.output = folder / "output"
        arguments = [word.format(data=test.data, lines=test.lines, schema=test.schema, timeout=timeout_ms)
                     for word in shlex.split(line)]
        with self.output.open("w") as output:
            self.process = subprocess.Popen(
                ["env", "--default-signal=INT", WEIR, *location, "--command-config", "client", *arguments], cwd=folder,
                stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=output)
        test.addCleanup(self.process.wait)
        test.addCleanup(self.process.kill)
        self.since = time.monotonic()

    def text(self):
        return self.output.read_text(errors="replace")

    def has_socket(self):
        with contextlib.suppress(OSError):
            return any("socket:" in os.readlink(one) for one in pathlib.Path(f"/proc/{self.process.pid}/fd").iterdir())
        return False

    def wait(self):
        code = self.process.wait(TIMEOUT)
        self.seconds = time.monotonic() - self.since
        return code

    def interrupt(self):
        self.since = time.monotonic()
        self.process.send_signal(signal.SIGINT)
        return self.wait()


class EndingCase(Case):
    def setUp(self):
        super().setUp()
        self.lines, self.schema = pathlib.Path(self.folder, "lines"), pathlib.Path(self.folder, "s.avsc")
        self.lines.write_text("".join(json.dumps({"n": n, "text": "x" * 1000}) + "\n" for n in range(600)))
        self.schema.write_text('"string"')
        self.weir("topic", "create", "t", "--partitions", "2")
        self.weir("produce", "t", self.lines)

    def serve(self, advertised=None):
        """Returns a server on a copy of the data, its address and its directory."""
        folder = pathlib.Path(tempfile.mkdtemp(dir=self.folder))
        shutil.copytree(self.data, folder / "data")
        (folder / "server").write_text(f"advertised.listeners=PLAINTEXT://{advertised}\n" if advertised else "")
        server = subprocess.Popen([WEIR, "--data", "data", "serve", "--listen", "0", "--config", "server"], cwd=folder,
                                  stdout=subprocess.PIPE, text=True)
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)
        with server.stdout:
            return server, server.stdout.readline().split()[-1], folder / "data"

    def each(self, cases, check, at_once):
        """Calls `check` for all cases concurrently. It returns the Run."""
        with concurrent.futures.ThreadPoolExecutor(at_once) as pool:
            futures = {case: pool.submit(check, case) for case in cases}
        times = []
        for case, future in futures.items():
            with self.subTest(case):
                times.append((round(future.result().seconds, 1), case))
        print(self.id(), "longest:", max(times, default=None))


class BeforeTheCall(EndingCase):
    LINES = tuple(f"{name} {arguments}" for name, arguments in REMOTE.items())
    # The console is a service, and waits: see follow_outage_test.py.
    FAILING = tuple(line for line in LINES if not line.startswith("console"))

    def all_fail(self, location, message, lines=FAILING):
        def check(line):
            run = Run(self, line, location, BRIEF)
            self.assertEqual(run.wait(), 4, run.text())
            self.assertRegex(run.text(), f"{message}|no bootstrap server responded")
            self.assertNotIn("broker version", run.text())
            return run
        self.each(lines, check, at_once=40)

    def test_every_command_has_a_case(self):
        self.assertEqual(set(commands()), REMOTE.keys() | LOCAL)

    def test_a_killed_server(self):
        server, address, _ = self.serve()
        server.kill()
        server.wait()
        self.enterContext(refusing(address))
        self.all_fail(("--bootstrap-server", address), address)

    def test_a_paused_server(self):
        server, address, _ = self.serve()
        server.send_signal(signal.SIGSTOP)
        self.all_fail(("--bootstrap-server", address), address)
        self.all_fail(("--bootstrap-server", f"{address},{address}"), address, ["topic list"])
        run = Run(self, "topic list", ("--bootstrap-server", address), 3000)
        self.assertEqual(run.wait(), 4)
        self.assertIn(f"the server at {address} accepted the connection but has not responded", run.text())

    def test_a_paused_holder(self):
        server, _, data = self.serve()
        server.send_signal(signal.SIGSTOP)
        writers = ("backup", "dlq redrive", "group delete", "produce", "schema register", "topic create", "topic grow")
        self.all_fail(("--data", data), "does not respond", [f"{name} {REMOTE[name]}" for name in writers])

    def test_ctrl_c(self):
        server, address, _ = self.serve()
        server.send_signal(signal.SIGSTOP)

        def check(line):
            run = Run(self, line, ("--bootstrap-server", address), ENDLESS)
            wait_until(lambda: run.has_socket() or run.process.poll() is not None)
            # A command may give up a connection attempt, or be cancelled, before its timeout.
            expected = (0,) if line.startswith("console") else (-signal.SIGINT, 130, 1, 4)
            self.assertIn(run.interrupt(), expected, run.text())
            return run
        self.each(self.LINES, check, at_once=40)


class DuringTheCall(EndingCase):
    def break_transfer(self, line, fault, timeout_ms):
        """Returns a Run whose server has received the signal `fault` in the middle of the transfer."""
        proxy = Tripwire()
        self.addCleanup(proxy.close)
        server, address, _ = self.serve(proxy.address)

        def trip():
            server.send_signal(fault)
            if fault == signal.SIGKILL:
                proxy.close()
                proxy.listener = refusing(proxy.address)
        forwarding = threading.Thread(target=proxy.forward, args=(port_of(address), trip), daemon=True)
        forwarding.start()
        run = Run(self, line, ("--bootstrap-server", proxy.address), timeout_ms)
        wait_until(lambda: proxy.tripped.wait(0.1) or run.process.poll() is not None)
        run.since = time.monotonic()
        proxy.is_closing = True
        forwarding.join()
        if proxy.tripped.is_set():
            return run
        # On a busy machine, a healthy server can miss a brief timeout.
        self.assertTrue(run.wait() == 4 and timeout_ms < 30_000, run.text())
        return self.break_transfer(line, fault, 4 * timeout_ms)

    def test_a_transfer_ends_and_says_that_it_is_incomplete(self):
        def check(case):
            run = self.break_transfer(*case, BRIEF)
            self.assertEqual(run.wait(), 4, run.text())
            self.assertRegex(run.text(), INCOMPLETE)
            return run
        self.each([(line, fault) for line in TRANSFERS for fault in FAULTS], check, at_once=10)

    def test_a_follower_says_that_it_is_waiting(self):
        def check(case):
            run = self.break_transfer(*case, BRIEF)
            wait_until(lambda: "still waiting for the server" in run.text() or run.process.poll() is not None)
            self.assertIsNone(run.process.poll(), run.text())
            self.assertIn(run.interrupt(), (0, 1, 4, 130), run.text())
            return run
        self.each([(line, fault) for line in FOLLOWERS for fault in FAULTS], check, at_once=8)

    def test_ctrl_c(self):
        def check(line):
            run = self.break_transfer(line, signal.SIGSTOP, ENDLESS)
            code = run.interrupt()
            # Only a consumer loses nothing by stopping where it is.
            self.assertIn(code, (-signal.SIGINT, 130, 1, *([0] if line.startswith("consume") else [])), run.text())
            return run
        self.each(TRANSFERS, check, at_once=10)


class OneNodeIsLost(Case):
    def test_an_idle_producer_continues_with_the_other_nodes(self):
        nodes = self.enterContext(Nodes(self.folder, WEIR))
        nodes.weir("topic", "create", "t", "--replication-factor", "3")
        victim = nodes.rows("cluster", "status")[0]["controller"] % 3 + 1
        properties = pathlib.Path(self.folder, "client")
        properties.write_text("default.api.timeout.ms=8000\n")
        producer = self.enterContext(subprocess.Popen(
            [WEIR, "--bootstrap-server", nodes.address(victim), "--command-config", properties, "produce", "t"],
            stdin=subprocess.PIPE, text=True))
        self.addCleanup(producer.kill)
        print("before", file=producer.stdin, flush=True)
        nodes.wait_until(lambda: nodes.weir("consume", "t") == "before\n")

        nodes.kill(victim)
        time.sleep(12)  # longer than the producer would wait for its only bootstrap server
        producer.communicate("after\n", timeout=TIMEOUT)
        self.assertEqual(producer.returncode, 0)
        self.assertEqual(nodes.weir("consume", "t"), "before\nafter\n")
