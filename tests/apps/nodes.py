"""A Weir cluster of real processes on loopback."""
import json
import os
import pathlib
import signal
import subprocess
import time

TIMEOUT = 120


class Nodes:
    """Nodes 1 to `voters` form the quorum. `with` starts them and finally kills all processes."""

    created = 0

    def __init__(self, folder, weir, voters=3, settings=None):
        self.folder, self.program = pathlib.Path(folder), weir
        self.ids = range(1, voters + 1)
        self.processes = {}
        # Voter addresses must be known in advance, so each cluster has a loopback address of its own.
        pid = os.getpid()
        self.host = f"127.{64 + (pid >> 16)}.{pid >> 8 & 255}.{pid & 255}"
        self.first_port = 19000 + 100 * Nodes.created
        Nodes.created += 1
        self.voters = ",".join(f"{node}@{self.node_address(node)}" for node in self.ids)
        self.bootstrap = ",".join(map(self.address, self.ids))
        self.config = self.folder / "server.properties"
        self.config.write_text("".join(f"{name}={value}\n" for name, value in (settings or {}).items()))

    def __enter__(self):
        try:
            for node in self.ids:
                self.start(node)
            self.await_healthy()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for node in list(self.processes):
            self.kill(node)

    def address(self, node):
        return f"{self.host}:{self.first_port + node}"

    def node_address(self, node):
        return f"{self.host}:{self.first_port + 50 + node}"

    def data(self, node):
        return self.folder / f"node-{node}"

    def options(self, node):
        return ["--data", self.data(node), "--cluster-id", "test", "--node-id", str(node), "--voters", self.voters,
                "--listen", self.address(node)]

    def start(self, node, *arguments, command=None):
        command = command or [self.program, "serve", "--config", self.config]
        with open(self.folder / f"node-{node}.out", "ab") as output:
            self.processes[node] = subprocess.Popen([*command, *self.options(node), *arguments], stdout=output,
                                                    stderr=output)

    def kill(self, node, signal_number=signal.SIGKILL):
        """Returns the exit code."""
        process = self.processes.pop(node)
        process.send_signal(signal_number)
        return process.wait(TIMEOUT)

    def stop(self, node):
        if code := self.kill(node, signal.SIGTERM):
            raise AssertionError(f"node {node} exited with code {code}{self.logs()}")

    def logs(self):
        paths = sorted(self.folder.glob("node-*.out"))
        return "".join(f"\n== {path.name}\n{path.read_text(errors='replace')[-4000:]}" for path in paths)

    def run(self, *arguments, stdin=""):
        running = ",".join(map(self.address, self.processes))
        return subprocess.run([self.program, "--bootstrap-server", running, *arguments], input=stdin, text=True,
                              capture_output=True, timeout=2 * TIMEOUT, check=False)

    def weir(self, *arguments, stdin=""):
        done = self.run(*arguments, stdin=stdin)
        if done.returncode != 0:
            raise AssertionError(f"weir {arguments} exited with code {done.returncode}\n{done.stderr}{self.logs()}")
        return done.stdout

    def rows(self, *arguments):
        return [json.loads(line) for line in self.weir("-o", "json", *arguments).splitlines()]

    def wait_until(self, condition):
        deadline = time.monotonic() + TIMEOUT
        while not condition():
            if time.monotonic() > deadline or any(one.poll() is not None for one in self.processes.values()):
                raise AssertionError("a node exited, or the condition was never met" + self.logs())
            time.sleep(0.1)

    def await_healthy(self):
        self.wait_until(lambda: self.run("cluster", "status", "--check").returncode == 0)
