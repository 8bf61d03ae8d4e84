"""The example with blocking HTTP calls, against a local server that stalls and fails."""
import collections
import contextlib
import os
import pathlib
import runpy
import signal
import subprocess
import threading

from support import BIN, TIMEOUT, Case, wait_until

FLAKY = runpy.run_path(str(pathlib.Path(__file__).resolve().parents[2] / "apps/examples/flaky_server.py"))


class Handler(FLAKY["Handler"]):
    def respond(self, customer, number, event):
        calls = self.server.calls[customer]
        calls.append(event)
        if customer == "slow":
            self.server.release.wait(TIMEOUT)
        if not event:
            return super().respond(customer, number, event)
        if event == "pay" and calls.count(event) < 3:
            return 503, "overloaded"
        return 200, f"{customer} #{number} {event}"

    def log_message(self, *_):
        pass


class Webhooks(Case):
    def setUp(self):
        super().setUp()
        self.data = os.path.join(self.folder, "weir-data")
        for topic in ("events", "receipts"):
            self.weir("topic", "create", topic, "--partitions", "1")
        self.server = FLAKY["Server"](("127.0.0.1", 0), Handler)
        self.server.calls = collections.defaultdict(list)
        self.server.release = threading.Event()
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        self.addCleanup(self.server.server_close)
        self.addCleanup(self.server.shutdown)

    @contextlib.contextmanager
    def delivering(self, events):
        self.weir("produce", "events", "--parse-key", "--key-separator", "=", stdin="\n".join([*events, ""]).encode())
        self.program = subprocess.Popen([os.path.join(BIN, "webhooks"), f"127.0.0.1:{self.server.server_port}"],
                                        cwd=self.folder, stderr=subprocess.PIPE, text=True)
        try:
            yield
        finally:
            self.server.release.set()
            self.program.send_signal(signal.SIGTERM)
            _, diagnostics = self.program.communicate(timeout=TIMEOUT)
            self.assertEqual(self.program.returncode, 0, diagnostics)

    def receipts(self, count):
        def read():
            return self.weir("consume", "receipts", "--partition", "0").decode().splitlines()
        wait_until(lambda: self.program.poll() is not None or len(read()) >= count)
        return read()

    def test_a_stalled_call_delays_only_its_customer(self):
        customers = [f"c{i}" for i in range(20)]
        events = [f"{customer}={event}" for event in ("order", "pay", "", "ship") for customer in customers]
        with self.delivering(["slow=a & b", "slow=bye", *events]):
            receipts = self.receipts(60)
            for customer in customers:
                self.assertEqual([line for line in receipts if line.split()[0] == customer],
                                 [f"{customer} #1 order", f"{customer} #2 pay", f"{customer} #3 ship"])
                self.assertEqual(self.server.calls[customer], ["order", "pay", "pay", "pay", "", "ship"])
            self.assertEqual(set(self.server.calls["slow"]), {"a & b"})
            self.server.release.set()
            self.assertEqual(self.receipts(62)[60:], ["slow #1 a & b", "slow #2 bye"])
        self.assertEqual(self.weir("dlq", "list", "events.dlq").decode().count("HTTP 400"), 20)

        with self.delivering(["c7=return"]):
            self.assertEqual(self.receipts(63)[62:], ["c7 #4 return"])
        rows = self.weir("state", "scan", "webhooks", "events/delivered").decode().splitlines()
        self.assertEqual([row.split("\t")[0] for row in rows], sorted([*customers, "slow"]))
        store = ("webhooks", "events/delivered")
        self.assertEqual(self.weir("state", "get", *store, "c7"), b"0000000000000004\n")
        self.assertEqual(self.weir("state", "get", *store, "c7", "--value-format", "long"), b"4\n")
        self.assertIn(b"c7\t4\n", self.weir("state", "scan", *store, "--value-format", "long"))
        self.assertEqual(
            self.weir("state", "get", *store, "c7", "--value-format", "integer"),
            b"<invalid integer: 0x0000000000000004>\n",
        )
