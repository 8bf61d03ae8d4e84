"""`weir serve` on loopback, and the Kafka clients that scripts/compat_clients installs."""
import collections
import os
import pathlib
import queue
import shutil
import subprocess
import tempfile
import threading
import time
import unittest

CLIENTS = pathlib.Path(os.environ.get("WEIR_KAFKA_CLIENTS") or pathlib.Path(
    os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "weir", "clients"))
DRIVERS = pathlib.Path(__file__).resolve().parent / "clients"
WEIR = os.path.join(os.environ["WEIR_BIN_DIR"], "weir")
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")  # in the order of their ids in a record batch
FULL = bool(os.environ.get("WEIR_TEST_FULL"))
TIMEOUT = 90


def skip(reason):
    """Skips the whole ctest test."""
    print(f"SKIPPED: {reason}", flush=True)
    raise unittest.SkipTest(reason)


def program(name):
    return shutil.which(name) or skip(f"there is no {name}; scripts/setup --clients installs it")


def installed(kind):
    if not (CLIENTS / kind / "installed").exists():
        skip(f"the {kind} clients are not in {CLIENTS}; scripts/compat_clients installs them")
    return CLIENTS / kind


def run(*command, stdin="", check=True):
    done = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=TIMEOUT, check=False)
    if check and done.returncode != 0:
        raise AssertionError(f"{command} exited with code {done.returncode}\n{done.stderr[-4000:]}")
    return done


class Process:
    """A child process whose output lines are read with a timeout. `with` kills it."""

    def __init__(self, *command, **options):
        self.child = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1,
                                      **options)
        self._lines = queue.SimpleQueue()
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self):
        for line in self.child.stdout:
            self._lines.put(line.rstrip("\n"))
        self._lines.put(None)

    def line(self, deadline=None):
        try:
            line = self._lines.get(timeout=max(0, deadline - time.monotonic()) if deadline else TIMEOUT)
        except queue.Empty:
            self.child.kill()  # its next response would be taken for that of another command
            raise AssertionError(f"timed out waiting for {self.child.args}") from None
        if line is None:
            self._lines.put(None)
            raise AssertionError(f"{self.child.args} exited with code {self.child.wait()}")
        return line

    def __enter__(self):
        return self

    def __exit__(self, *details):
        self.child.kill()
        self._reader.join()
        self.child.__exit__(*details)


class ClientError(Exception):
    """An error that a client library reported."""


class Driver(Process):
    """A program of clients/. Calling it executes a command and returns the results."""

    def __init__(self, *command, **options):
        super().__init__(*command, **options)
        self.assigned = collections.defaultdict(list)
        self.records = collections.defaultdict(list)

    def _next(self, deadline):
        kind, *fields = self.line(deadline).split("\t")
        if kind == "assigned":
            self.assigned[fields[0]] = sorted(map(int, fields[1:]))
        elif kind == "record":
            self.records[fields[0]].append(fields[1])
        return kind, fields

    def __call__(self, *command):
        print(*command, sep="\t", file=self.child.stdin)
        deadline = time.monotonic() + TIMEOUT
        while True:
            kind, fields = self._next(deadline)
            if kind == "ok":
                return fields
            if kind == "error":
                raise ClientError(" ".join(fields))

    def wait_until(self, condition):
        """Collects the events of background consumers until the condition holds."""
        deadline = time.monotonic() + TIMEOUT
        while not condition():
            self._next(deadline)


class Server:
    """A server on a new data directory. `addresses` has one entry for each of the `listeners` in `settings`."""

    def __init__(self, settings=None):
        self._temporary = tempfile.TemporaryDirectory(prefix="weir-test-")
        self.folder = pathlib.Path(self._temporary.name)
        self.data = self.folder / "data"
        self.settings = settings or {}
        self.address = "127.0.0.1:0"

    def start(self):
        """A restart uses the same port."""
        config = self.folder / "server.properties"
        config.write_text("".join(f"{name}={value}\n" for name, value in self.settings.items()))
        listen = () if "listeners" in self.settings else ("--listen", self.address)
        self.process = Process(WEIR, "serve", "--data", self.data, "--config", config, *listen)
        self.addresses = [self.process.line().removeprefix("listening on ")
                          for _ in self.settings.get("listeners", "").split(",")]
        self.address = self.addresses[0]

    def kill(self):
        self.process.__exit__(None, None, None)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        with self._temporary, self.process:
            self.process.child.terminate()
            if code := self.process.child.wait(TIMEOUT):
                raise AssertionError(f"weir serve exited with code {code}")

    def weir(self, *arguments, stdin=""):
        return run(WEIR, "--bootstrap-server", self.address, *arguments, stdin=stdin).stdout

    def stored_codec(self, topic):
        """The codec in the attributes of the first batch of partition 0."""
        with open(self.data / "log" / f"{topic}-0" / f"{0:020}.log", "rb") as segment:
            return CODECS[segment.read(23)[22] & 7]
