"""The processes on which timers_test.py and timeouts_test.py observe a timer. Each scenario has its own."""
import concurrent.futures
import contextlib
import json
import re
import subprocess
import tempfile
import threading
import time
import unittest
from pathlib import Path

from nodes import Nodes
from raw_client import RawClient
from support import BIN, TIMEOUT

WEIR = str(Path(BIN, "weir"))
NODES_LOCK = threading.Lock()  # Nodes numbers its instances


def read(path):
    with contextlib.suppress(FileNotFoundError):
        return path.read_bytes()
    return b""


class Directory:
    """A data directory without a server: the first program holds it and uses the embedded log."""

    def __init__(self, stack, settings):
        is_for_program = isinstance(settings, str)
        self.settings = {} if is_for_program else dict(settings)
        self.program_settings = settings.split() if is_for_program else []
        self.stack = stack
        self.folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="weir-test-")))
        self.data = self.folder / "data"
        self.processes = []

    def start(self):
        pass

    def spawn(self, *command):
        with open(self.folder / f"program-{len(self.processes)}.out", "wb") as output:
            process = self.stack.enter_context(subprocess.Popen(command, stdout=output, stderr=output))
        self.stack.callback(process.kill)
        self.processes.append(process)
        return process

    def output(self):
        return "".join(path.read_text(errors="replace") for path in sorted(self.folder.glob("*.out")))

    def weir(self, *arguments, stdin=""):
        done = subprocess.run([WEIR, "--data", self.data, *arguments], input=stdin, text=True, capture_output=True,
                              timeout=TIMEOUT, check=False)
        assert done.returncode == 0, f"weir {arguments}: {done.stderr}"
        return done.stdout

    def records(self, topic):
        return [json.loads(line) for line in self.weir("consume", topic, "-o", "json").splitlines()]

    def segments(self, topic):
        return sorted(self.data.glob(f"log/{topic}-[0-9]*/*.log"))

    def stored(self, topic):
        """The bytes of a topic, read without a request that could do a timer's work."""
        return b"".join(map(read, self.segments(topic)))

    def wait_until(self, condition):
        deadline = time.monotonic() + TIMEOUT
        while not (result := condition()):
            assert time.monotonic() < deadline, "the condition was never met"
            assert all(process.poll() is None for process in self.processes), "a program exited"
            time.sleep(0.2)
        return result


class Server(Directory):
    """`weir serve` on a standalone directory."""

    def config(self):
        path = self.folder / "server.properties"
        path.write_text("".join(f"{name}={value}\n" for name, value in self.settings.items()))
        return path

    def start(self, *arguments):
        self.spawn(WEIR, "--data", self.data, "serve", "--config", self.config(), *(arguments or ("--listen", "0")))
        self.address = self.wait_until(lambda: re.search(r"listening on (\S+)\n", self.output()))[1]

    def client(self):
        return self.stack.enter_context(contextlib.closing(RawClient(self.address)))


class UnstartedServer(Server):
    """For scenarios that call serve() with arguments of their own."""

    def start(self):
        pass

    def serve(self, *arguments):
        super().start(*arguments)


class Node(Server):
    """A cluster of one node, which runs the cluster's coordinators and replicas."""

    voters = 1

    def start(self):
        with NODES_LOCK:
            self.nodes = Nodes(self.folder, WEIR, self.voters, self.settings)
        self.stack.enter_context(self.nodes)
        self.data, self.address = self.nodes.data(1), self.nodes.address(1)

    def weir(self, *arguments, stdin=""):
        return self.nodes.weir(*arguments, stdin=stdin)


class Cluster(Node):
    voters = 3


class TimerCase(unittest.TestCase):
    def run_concurrently(self, rig_class, rows):
        """Each row is a scenario and its settings: a dict for the server, or a string for the program."""
        self.run_groups_concurrently((rig_class, rows))

    def run_groups_concurrently(self, *groups):
        """Each group is a rig class and its rows."""

        def run(rig_class, scenario, settings):
            with contextlib.ExitStack() as stack:
                rig = rig_class(stack, settings)
                try:
                    rig.start()
                    scenario(rig)
                except Exception as error:
                    raise AssertionError(f"{error!r}\n{rig.output()[-4000:]}") from error

        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            results = [(row[0].__name__, pool.submit(run, rig, *row)) for rig, rows in groups for row in rows]
        for name, result in results:
            with self.subTest(name):
                result.result()
